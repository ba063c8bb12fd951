/** Finds production code that uses time, randomness or I/O directly. drill/, bench/ and test/ are exempt. */
import { allowances, randomOfCrypto, type Effect, effects, pureNames, serverNames } from './effects.ts';
import { isIn, lineAt, productFiles, type Repository, type SourceFile } from './repository.ts';
import type { Finding, Rule } from './rule.ts';
import { dottedName, globalsRead, importsOf, type Node, nodesOf } from './syntax.ts';

interface Use {
  readonly effect: Effect;
  readonly line: number;
  readonly name: string;
}

const doorOfModule = new Map<string, Effect>();
const doorOfCall = new Map<string, Effect>();
for (const [effect, { modules, calls }] of Object.entries(effects) as [Effect, (typeof effects)[Effect]][]) {
  for (const name of modules) doorOfModule.set(name, effect);
  for (const name of calls) doorOfCall.set(name, effect);
}

export const bannedCalls: Rule = {
  claim: 'time, randomness and I/O are injected',
  fix: 'use what the finding names; for a new wrapper, add a row with its reason to test/tidy/effects.ts',
  find(repository) {
    return productFiles(repository).flatMap((file) =>
      usesOf(file)
        .filter((use) => !isAllowed(file.path, use.effect))
        .map(({ effect, line, name }): Finding => {
          return { path: file.path, line, what: `uses ${name}; instead: ${effects[effect].instead}` };
        }),
    );
  },
};

export const neededAllowances: Rule = {
  claim: 'every allowance is used',
  fix: 'remove the row (or the unused effect) from test/tidy/effects.ts',
  find(repository) {
    return allowances.flatMap(({ place, effects: allowed }) =>
      allowed
        .filter((effect) => !isUsed(repository, place, effect))
        .map((effect): Finding => ({ path: place, line: 1, what: `is allowed '${effect}' but does not use it` })),
    );
  },
};

function isUsed(repository: Repository, place: string, effect: Effect): boolean {
  const there = productFiles(repository).filter((file) => isIn(file.path, place));
  return there.some((file) => usesOf(file).some((use) => use.effect === effect));
}

function isAllowed(path: string, effect: Effect): boolean {
  return allowances.some((row) => isIn(path, row.place) && row.effects.includes(effect));
}

function usesOf(file: SourceFile): Use[] {
  return [...importedUses(file), ...calledUses(file)];
}

function importedUses(file: SourceFile): Use[] {
  return importsOf(file).flatMap(({ specifier, line, names, isTypeOnly }): Use[] => {
    if (isTypeOnly) return [];
    const module = specifier.replace(/^node:/, '');
    const onlyListens = doorOfModule.get(module) === 'http' && names.every((name) => serverNames.includes(name));
    const effect = onlyListens ? 'network' : doorOfModule.get(module);
    const isPure = names.length > 0 && names.every((name) => pureNames[module]?.includes(name));
    if (effect !== undefined) return isPure ? [] : [{ effect, line, name: specifier }];
    if (module !== 'crypto') return [];
    const randomness = names.filter((name) => randomOfCrypto.includes(name));
    return randomness.map((name) => ({ effect: 'randomness', line, name: `${name} of ${specifier}` }));
  });
}

function calledUses(file: SourceFile): Use[] {
  const members = nodesOf(file).flatMap((node) => {
    const name = dottedName(node)?.replace(/^globalThis\./, '') ?? (readsDate(node) ? 'new Date' : null);
    return name === null ? [] : [{ name, line: lineAt(file.text, node.start) }];
  });
  return [...globalsRead(file), ...members].flatMap(({ name, line }): Use[] => {
    const effect = doorOfCall.get(name);
    return effect === undefined ? [] : [{ effect, line, name }];
  });
}

/** `new Date(ms)` only writes a time differently; without arguments it reads the clock, and `Date()` always does. */
function readsDate(node: Node): boolean {
  if (node.type !== 'NewExpression' && node.type !== 'CallExpression') return false;
  if (node.callee.type !== 'Identifier' || node.callee.name !== 'Date') return false;
  return node.type === 'CallExpression' || node.arguments.length === 0;
}

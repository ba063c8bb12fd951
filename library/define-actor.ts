/** Checks the definition of an actor kind, so that a mistake is reported before a node starts. */
import { isAsyncFunction, isGeneratorFunction } from 'node:util/types';
import { cutActors } from '../runtime/actor/cut/protocol.ts';
import { metadataKind } from '../runtime/actor/shard.ts';
import { dayMs, hourMs } from '../runtime/base/durations.ts';
import { tieringKind } from '../runtime/store/keys.ts';
import { asyncHandler, badDefinition, shown } from './codes.ts';
import { actorErrorOf } from './errors.ts';
import type { ActorKind, DefineActor, DefineEffect, Effect, EffectLimit } from './actor-types.ts';
import { isPlainObject } from './values.ts';

/** A new built-in kind must have a name that this does not match, such as one with a dot. */
const namePattern = /^[a-z][\w-]{0,63}$/i;
const nameFix = 'use 1 to 64 letters, digits, "_" and "-", starting with a letter.';
const builtInKinds: readonly string[] = [metadataKind, cutActors.kind, tieringKind];
const properties = [
  'name',
  'commands',
  'queries',
  'notices',
  'timer',
  'effects',
  'results',
  'failures',
  'rowVersion',
  'upgradeRow',
];
const handlerNameLengthMax = 64;
const effectOptionsMax = {
  timeoutMs: hourMs,
  attemptsMax: 1e9,
  backoffMs: dayMs,
  backoffMsMax: dayMs,
  concurrency: 1_000,
};

export const isApplicationKind = (name: string): boolean => namePattern.test(name) && !builtInKinds.includes(name);

/** Defines a kind of actor. Throws an `ActorError` if the definition is invalid. */
export const defineActor: DefineActor = (definition) => {
  try {
    return checked(definition as never) as never;
  } catch (error) {
    throw actorErrorOf(error);
  }
};

/** Infers the types of an effect, so that the handlers beside it can use them. `defineActor` checks it. */
export const defineEffect: DefineEffect = (effect) => effect;

/** Returns a frozen copy. */
function checked(kind: ActorKind): ActorKind {
  if (!isPlainObject(kind)) {
    throw badDefinition(`${shown(kind)} is not an actor kind.`, 'use defineActor({ name, commands, queries }).');
  }
  const { name, rowVersion = 1, timer, upgradeRow } = kind;
  if (typeof name !== 'string' || !namePattern.test(name)) {
    throw badDefinition(`Invalid name of an actor kind: ${shown(name)}.`, nameFix);
  }
  if (builtInKinds.includes(name)) throw badDefinition(`The actor kind "${name}" is built in.`, 'use another name.');
  const unknown = Object.keys(kind).find((property) => !properties.includes(property));
  if (unknown !== undefined) {
    throw badDefinition(`"${name}" has the unknown property ${shown(unknown)}.`, `use ${properties.join(', ')}.`);
  }
  if (!Number.isInteger(rowVersion) || rowVersion < 1 || rowVersion > 255) {
    throw badDefinition(`Invalid rowVersion of "${name}": ${shown(rowVersion)}.`, 'use an integer from 1 to 255.');
  }
  if (rowVersion > 1 && upgradeRow === undefined) {
    const fix = 'add upgradeRow(value, fromVersion, key).';
    throw badDefinition(`"${name}" has rowVersion ${rowVersion}, but cannot read older rows.`, fix);
  }
  if (timer !== undefined) requireSynchronous(timer, `timer handler of "${name}"`);
  if (upgradeRow !== undefined) requireSynchronous(upgradeRow, `upgradeRow of "${name}"`);
  return Object.freeze({
    ...kind,
    commands: checkedHandlers(name, 'command', kind.commands),
    queries: checkedHandlers(name, 'query', kind.queries),
    notices: checkedHandlers(name, 'notice', kind.notices),
    ...checkedEffects(kind),
  });
}

function checkedEffects(kind: ActorKind): Pick<ActorKind, 'effects' | 'results' | 'failures'> {
  const { name, effects = {} } = kind;
  if (!isPlainObject(effects)) {
    throw badDefinition(`Invalid effects of "${name}": ${shown(effects)}.`, 'use { name: defineEffect({ run }) }.');
  }

  const results = checkedHandlers(name, 'result', kind.results);
  const failures = checkedHandlers(name, 'failure', kind.failures);
  const stray = Object.keys({ ...results, ...failures }).find((effect) => !Object.hasOwn(effects, effect));
  if (stray !== undefined) {
    const fix = 'give each handler in results and failures the name of its effect.';
    throw badDefinition(`"${name}" has no effect ${shown(stray)}.`, fix);
  }

  const entries = Object.entries(effects).map(([key, effect]) => [key, checkedEffect(name, key, effect)] as const);
  return kind.effects === undefined ? {} : { effects: Object.freeze(Object.fromEntries(entries)), results, failures };
}

function checkedEffect(kind: string, name: string, effect: Effect): Effect {
  const what = `effect ${shown(name)} of "${kind}"`;
  if (!namePattern.test(name)) throw badDefinition(`The ${what} has an invalid name.`, nameFix);
  if (!isPlainObject(effect) || typeof effect.run !== 'function') {
    throw badDefinition(`The ${what} is ${shown(effect)}.`, 'use defineEffect({ async run(input, context) {} }).');
  }

  for (const [option, value] of Object.entries(effect) as [string, number | undefined][]) {
    if (option === 'run' || option === 'limit') continue;
    if (!Object.hasOwn(effectOptionsMax, option)) {
      const fix = `use run, limit, ${Object.keys(effectOptionsMax).join(', ')}.`;
      throw badDefinition(`The ${what} has the unknown property ${shown(option)}.`, fix);
    }

    const max = effectOptionsMax[option as keyof typeof effectOptionsMax];
    if (value !== undefined && !(Number.isInteger(value) && value >= 1 && value <= max)) {
      throw badDefinition(`Invalid ${option} of the ${what}: ${shown(value)}.`, `use an integer from 1 to ${max}.`);
    }
  }
  return Object.freeze({ ...effect, ...(effect.limit !== undefined && { limit: checkedLimit(what, effect.limit) }) });
}

function checkedLimit(what: string, limit: EffectLimit): EffectLimit {
  const isValid = ([name, value]: [string, unknown]): boolean =>
    ['running', 'perSecond'].includes(name) &&
    (value === undefined || (Number.isSafeInteger(value) && (value as number) >= 1));
  if (isPlainObject(limit) && Object.entries(limit).every(isValid)) return Object.freeze({ ...limit });

  const fix = 'use { running, perSecond }, with an integer of at least 1 for one or both.';
  throw badDefinition(`Invalid limit of the ${what}: ${shown(limit)}.`, fix);
}

function checkedHandlers<Table extends object>(kind: string, role: string, table: Table = {} as Table): Table {
  if (!isPlainObject(table)) {
    throw badDefinition(`Invalid ${role} handlers of "${kind}": ${shown(table)}.`, 'use a plain object of functions.');
  }
  for (const [name, handler] of Object.entries(table)) {
    const what = `${role} ${shown(name)} of "${kind}"`;
    if (name === '' || name.length > handlerNameLengthMax || !name.isWellFormed()) {
      throw badDefinition(`The ${what} has an invalid name.`, `use 1 to ${handlerNameLengthMax} characters.`);
    }
    requireSynchronous(handler, what);
  }
  return Object.freeze({ ...table });
}

function requireSynchronous(handler: unknown, what: string): void {
  if (typeof handler !== 'function') throw badDefinition(`The ${what} is ${shown(handler)}.`, 'use a function.');
  if (isAsyncFunction(handler) || isGeneratorFunction(handler)) throw asyncHandler(what);
}

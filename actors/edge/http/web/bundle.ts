/**
 * Joins modules into one script, without comments and most spaces. `web/common/module-loader.ts` runs the result.
 *
 * Each module becomes a function that returns its exports. No name changes and no line is joined to another. This is not a parser:
 * it knows the forms of `import` and `export` that our files and libraries use, and a test compares its output with a real parser's.
 */
import { posix } from 'node:path';
import { invariant } from '../../../../runtime/base/invariant.ts';

export interface Module {
  /** The text of a function. */
  readonly code: string;
  readonly imports: readonly string[];
  readonly lazyImports: readonly string[];
}

const plainToken = /\s+|\/\/.*|\/\*[^]*?\*\/|'(?:\\[^]|[^'\\])*'|"(?:\\[^]|[^"\\])*"|[\w$]+|\+\+|--|[^]/y;
const regExpToken = /\/(?![/*])(?:\\.|\[(?:\\.|[^\]\\])*\]|[^/\\[\n])+\//y;
/** From the start of a template, or from the end of a substitution, to the next substitution or the end. */
const templateToken = /[`}](?:\\[^]|\$(?!\{)|[^`\\$])*(?:`|\$\{)/y;
/** A slash after such a token is a division. */
const endsValue = /^(?!(?:return|typeof|case|in|of|void|else|await|yield)$|\/$)[^]*(?:[\w$)\]'"`/]|\+\+|--)$/;

/** Drops the comments, and moves each literal into `literals`, so that patterns match only code. `@7@` stands for the eighth. */
function mask(source: string, literals: string[]): string {
  /** For each open brace, whether it began a substitution. */
  const braces: boolean[] = [];
  let [code, previous, at] = ['', '', 0];
  const read = (pattern: RegExp): string | undefined => {
    pattern.lastIndex = at;
    return pattern.exec(source)?.[0];
  };
  while (at < source.length) {
    const char = source[at];
    const isTemplate = char === '`' || (char === '}' && braces.pop() === true);
    const regExp = char === '/' && !endsValue.test(previous) ? read(regExpToken) : undefined;
    const token = regExp ?? read(isTemplate ? templateToken : plainToken)!;
    at += token.length;
    if (char === '{' || (isTemplate && token.endsWith('{'))) braces.push(isTemplate);
    const isBlank = /^(?:\s|\/[/*])/.test(token);
    if (!isBlank) previous = token;
    // A comment that starts with an exclamation mark names a licence.
    if (isTemplate || regExp !== undefined || /^(?:['"]|\/\*!)/.test(token)) code += `@${literals.push(token) - 1}@`;
    else code += isBlank ? (token.includes('\n') ? '\n' : ' ') : token;
  }
  return code.replaceAll(/\s+/g, (space) => (space.includes('\n') ? '\n' : ' '));
}

/** Reads `a, b as c`. */
const pairsOf = (list: string): (readonly [string, string])[] =>
  [...list.matchAll(/([\w$]+)(?:\s+as\s+([\w$]+))?/g)].map(([, name = '', alias = name]) => [name, alias]);

const property = (key: string, value: string): string => (key === value ? key : `${key}:${value}`);

/** @param id a path below `web/` without its extension, or `lib/` and the specifier of a library */
export function moduleOf(id: string, source: string): Module {
  const literals: string[] = [];
  const [imports, lazyImports, bindings, exported]: [string[], string[], string[], string[]] = [[], [], [], []];
  const target = (literal: string, list: string[]): string => {
    const specifier = literals[Number(literal)]!.slice(1, -1);
    const isOwn = specifier.startsWith('.');
    list.push(isOwn ? posix.join(id, '..', specifier).replace(/\.[jt]s$/, '') : `lib/${specifier}`);
    return JSON.stringify(list.at(-1));
  };
  const body = mask(source, literals)
    .replaceAll(/(?<![\w$.])import\(\s*@(\d+)@\s*\)/g, (_, from: string) => `$import(${target(from, lazyImports)})`)
    .replaceAll(
      /(?<![\w$.])import\b\s*(?:([\w$]+)?[\s,]*(?:\{([^}]*)\})?\s*from\s*)?@(\d+)@;?/g,
      (_, byDefault: string | undefined, list: string | undefined, from: string) => {
        const pairs = pairsOf(`${byDefault === undefined ? '' : `default as ${byDefault}`},${list ?? ''}`);
        if (pairs.length > 0) bindings.push(`let ${pairs.map(([, local]) => local).join()};`);
        bindings.push(`$use(${target(from, imports)},$m=>({${pairs.map((pair) => property(...pair)).join()}}=$m));`);
        return '';
      },
    )
    .replaceAll(/(?<![\w$.])export\s*\{([^}]*)\}(?:\s*from\s*@(\d+)@)?;?/g, (_, list: string, from?: string) => {
      const holder = `$from${bindings.length}`;
      if (from !== undefined) bindings.push(`let ${holder};$use(${target(from, imports)},$m=>${holder}=$m);`);
      for (const [local, name] of pairsOf(list))
        exported.push(property(name, from === undefined ? local : `${holder}.${local}`));
      return ';';
    })
    .replaceAll(/(?<![\w$.])export (?=(?:const|class|(?:async )?function\*?) ([\w$]+))/g, (_, name: string) => {
      exported.push(name);
      return '';
    });
  const left = /(?<![\w$.])(?:import|export)(?:\s+[\w$]|\s*[*{]|\.meta).*/.exec(body);
  invariant(left === null, `${id} has only imports and exports that can be joined, unlike "${left?.[0]}"`);
  const code = body
    .replaceAll(/ ?(=>|&&|\|\||[(){}[\],;:=]) ?/g, '$1')
    .replaceAll(/@(\d+)@/g, (_, index: string) => literals[Number(index)]!)
    .trim();
  return { code: `($use,$import)=>{${bindings.join('')}\n${code}\nreturn{${exported.join()}}}`, imports, lazyImports };
}

export interface Bundle {
  /** Returns the script that runs the entry. It has all that the entry imports statically. */
  readonly start: (restUrl: string | null) => string;
  /** A module with everything else. */
  readonly rest: string;
}

/** @param read returns the JavaScript of a module */
export async function bundle(entry: string, read: (id: string) => Promise<string | null>): Promise<Bundle> {
  const modules = new Map<string, Module>();
  const collect = async (ids: Set<string>, followsLazy: boolean): Promise<string> => {
    const added: string[] = [];
    for (const id of ids) {
      let module = modules.get(id);
      if (module === undefined) {
        const source = await read(id);
        // The import of a missing module fails in the browser, as it would without joining.
        if (source === null) continue;
        modules.set(id, (module = moduleOf(id, source)));
        added.push(`${JSON.stringify(id)}:${module.code}`);
      }
      for (const next of [...module.imports, ...(followsLazy ? module.lazyImports : [])]) ids.add(next);
    }
    return `{\n${added.join(',\n')}}`;
  };
  const first = await collect(new Set([entry]), false);
  const rest = await collect(new Set([entry]), true);
  const loader = moduleOf('loader', (await read('common/module-loader'))!).code;
  return {
    start: (restUrl) => `'use strict';(${loader})().runModules(${first},"${entry}",${JSON.stringify(restUrl)});\n`,
    rest: `export default ${rest};\n`,
  };
}

/**
 * Writes the values of CSS variables into the text that uses them. This happens before the CSS is parsed and cleaned, so a variable
 * can do nothing that its value could not do in its place. A use that stays unresolved is dropped by the cleaning.
 */

export type Variables = ReadonlyMap<string, string>;

const depthMax = 8;
/** For a whole message, because variables that use each other grow exponentially. */
const charactersMax = 1_000_000;
/** A string or a URL in a value can contain ";" and "!". */
const definition = /(?:^|;|\*\/)\s*(--[\w-]{1,100})\s*:((?:[^;!"'(]+|"[^"]*"|'[^']*'|\([^()]*\)|["'(]){0,1000})/g;

export const variablesIn = (declarations: string): Variables =>
  new Map(Array.from(declarations.matchAll(definition), ([, name, value]) => [name!, value!.trim()]));

/** The index of the bracket that closes the one before `start`, or -1. */
function closingAt(text: string, start: number): number {
  for (let at = start, depth = 1; at < text.length; at++) {
    if (text[at] === '(') depth++;
    else if (text[at] === ')' && --depth === 0) return at;
  }
  return -1;
}

export class VariableResolver {
  readonly #ofPage = new Map<string, string>();
  /** Which elements these apply to is not known, so they are the last choice. */
  readonly #ofOthers = new Map<string, string>();
  #charactersLeft = charactersMax;

  define(selector: string, declarations: string): void {
    const isPage = /(?:^|, )(?::root|html|body|\*)(?:,|$)/.test(selector);
    for (const [name, value] of variablesIn(declarations)) {
      if (isPage) this.#ofPage.set(name, value);
      else if (!this.#ofOthers.has(name)) this.#ofOthers.set(name, value);
    }
  }

  /** @param scopes the variables of the rule, or of the element and its ancestors, nearest first */
  resolve(text: string, scopes: readonly Variables[], depth = 0): string {
    if (depth >= depthMax) return text;

    const uses = /\bvar\(\s*(--[\w-]{1,100})\s*(,?)/gi;
    let resolved = '';
    let at = 0;
    for (let use = uses.exec(text); use !== null; use = uses.exec(text)) {
      const name = use[1]!;
      const end = closingAt(text, uses.lastIndex);
      const known = (scopes.find((scope) => scope.has(name)) ?? this.#ofPage).get(name);
      const value = known ?? (use[2] ? text.slice(uses.lastIndex, end) : this.#ofOthers.get(name));
      this.#charactersLeft -= (value?.length ?? 0) + scopes.length;
      if (end < 0 || this.#charactersLeft < 0) break;

      uses.lastIndex = end + 1;
      if (value === undefined) continue;
      resolved += `${text.slice(at, use.index)} ${this.resolve(value, scopes, depth + 1)} `;
      at = end + 1;
    }
    return resolved + text.slice(at);
  }
}

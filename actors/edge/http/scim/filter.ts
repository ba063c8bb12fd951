/** Parses and evaluates filters (RFC 7644 §3.4.2.2) and attribute paths (§3.5.2, §3.10), within limits on length and nesting. */
import type { OperationError } from '../../../../runtime/base/errors.ts';
import { invalidFilter, invalidPath } from './codes.ts';
import { coreUrn, enterpriseUrn, isObject, isSameName, listOf, valueIn } from './schema.ts';

const charactersMax = 2_048;
const depthMax = 10;
const termsMax = 50;

const comparisons = {
  eq: (a, b) => a === b,
  co: (a, b) => String(a).includes(String(b)),
  sw: (a, b) => String(a).startsWith(String(b)),
  ew: (a, b) => String(a).endsWith(String(b)),
  gt: (a, b) => a > b,
  ge: (a, b) => a >= b,
  lt: (a, b) => a < b,
  le: (a, b) => a <= b,
} satisfies Record<string, (a: string | number, b: string | number) => boolean>;

type Literal = string | number | boolean;

/** The way from a resource to an attribute. The URN of an extension is the first name. */
export type Names = readonly string[];

export type Filter =
  | { readonly op: 'and' | 'or'; readonly left: Filter; readonly right: Filter }
  | { readonly op: 'not'; readonly filter: Filter }
  | { readonly op: 'some'; readonly names: Names; readonly filter: Filter }
  | { readonly op: 'pr'; readonly names: Names }
  | { readonly op: keyof typeof comparisons; readonly names: Names; readonly value: Literal };

export interface Path {
  readonly names: Names;
  /** Selects among the values of the attribute. */
  readonly filter?: Filter;
  /** The sub-attribute after the filter. */
  readonly part?: string;
}

const namePattern = /^(?:[a-z][\w-]*|\$ref)$/i;

class Parser {
  readonly #tokens: string[];
  readonly #error: (problem: string) => OperationError;
  #at = 0;
  #terms = 0;

  constructor(text: string, error: (problem: string) => OperationError) {
    if (text.length > charactersMax) throw error(`A filter or path can have at most ${charactersMax} characters.`);
    this.#tokens = text.match(/"(?:[^"\\]|\\.)*"|[^\s()[\]"]+|\S/g) ?? [];
    this.#error = error;
  }

  complete<Result>(result: Result): Result {
    if (this.#at < this.#tokens.length) throw this.#expected('the end');
    return result;
  }

  filter(depth: number): Filter {
    if (depth > depthMax) throw this.#error(`A filter can be nested at most ${depthMax} levels deep.`);
    return this.#joined('or', () => this.#joined('and', () => this.#term(depth)));
  }

  path(depth: number): Path {
    const names = namesOf(this.#next);
    if (names === null) throw this.#expected('an attribute');
    this.#at++;
    if (!this.#take('[')) return { names };
    const filter = this.#closed(depth, ']');
    if (!this.#next.startsWith('.')) return { names, filter };
    const part = this.#next.slice(1);
    if (!namePattern.test(part)) throw this.#expected('a sub-attribute');
    this.#at++;
    return { names, filter, part };
  }

  get #next(): string {
    return this.#tokens[this.#at] ?? '';
  }

  #take(token: string): boolean {
    if (!isSameName(this.#next, token)) return false;
    this.#at++;
    return true;
  }

  #expected(what: string): OperationError {
    const found = this.#next === '' ? 'the end' : JSON.stringify(this.#next.slice(0, 60));
    return this.#error(`Expected ${what}, but found ${found}.`);
  }

  #joined(op: 'and' | 'or', operand: () => Filter): Filter {
    let left = operand();
    while (this.#take(op)) left = { op, left, right: operand() };
    return left;
  }

  #closed(depth: number, bracket: string): Filter {
    const filter = this.filter(depth + 1);
    if (!this.#take(bracket)) throw this.#expected(`"${bracket}"`);
    return filter;
  }

  #term(depth: number): Filter {
    if (++this.#terms > termsMax) throw this.#error(`A filter can have at most ${termsMax} terms.`);
    const isNegated = this.#tokens[this.#at + 1] === '(' && this.#take('not');
    if (this.#take('(')) {
      const filter = this.#closed(depth, ')');
      return isNegated ? { op: 'not', filter } : filter;
    }
    const { names, filter, part } = this.path(depth);
    if (filter === undefined) return this.#comparison(names);
    // Entra ID sends emails[type eq "work"].value eq "…", which the grammar allows only in a path.
    const inner: Filter = part === undefined ? filter : { op: 'and', left: filter, right: this.#comparison([part]) };
    return { op: 'some', names, filter: inner };
  }

  #comparison(names: Names): Filter {
    if (this.#take('pr')) return { op: 'pr', names };
    const word = this.#next.toLowerCase();
    const op = (word === 'ne' ? 'eq' : word) as keyof typeof comparisons;
    if (!Object.hasOwn(comparisons, op)) throw this.#expected('an operator');
    this.#at++;
    const value = literalOf(this.#next);
    if (value === undefined || (op !== 'eq' && (value === null || typeof value === 'boolean')))
      throw this.#expected('a string in double quotes');
    this.#at++;
    const filter: Filter = value === null ? { op: 'not', filter: { op: 'pr', names } } : { op, names, value };
    return word === 'ne' ? { op: 'not', filter } : filter;
  }
}

function literalOf(token: string): Literal | null | undefined {
  try {
    const value: unknown = JSON.parse(token.startsWith('"') ? token : token.toLowerCase());
    return isObject(value) ? undefined : (value as Literal | null);
  } catch {
    // Some versions of authentik send a userName without quotes.
    return /^[\p{L}\p{N}_]/u.test(token) ? token : undefined;
  }
}

function namesOf(token: string): Names | null {
  if (/^urn:[\w:.-]+:(?:User|Group)$/i.test(token) && !/:(?:User|Group):/i.test(token))
    return isCore(token) ? [] : [token];
  const [, urn, rest = ''] = /^(?:(urn:[\w:.-]+):)?([^:]*)$/i.exec(token) ?? [];
  const names = rest.split('.');
  if (names.length > 2 || !names.every((name) => namePattern.test(name))) return null;
  if (urn !== undefined && !isCore(urn)) return [urn, ...names];
  // Entra ID leaves out the URN of this one attribute.
  return isSameName(names[0]!, 'manager') ? [enterpriseUrn, ...names] : names;
}

const isCore = (urn: string): boolean => isSameName(urn, coreUrn('User')) || isSameName(urn, coreUrn('Group'));

/** @throws {OperationError} `scimInvalidFilter` */
export function parseFilter(text: string): Filter {
  const parser = new Parser(text, invalidFilter);
  return parser.complete(parser.filter(0));
}

/** @throws {OperationError} `scimInvalidPath` */
export function parsePath(text: string): Path {
  const parser = new Parser(text, invalidPath);
  return parser.complete(parser.path(0));
}

export const valuesAt = (root: unknown, names: Names): unknown[] =>
  names.reduce<unknown[]>((values, name) => values.flatMap((value) => listOf(valueIn(value, name))), [root]);

export function matches(filter: Filter, root: unknown): boolean {
  switch (filter.op) {
    case 'and':
      return matches(filter.left, root) && matches(filter.right, root);
    case 'or':
      return matches(filter.left, root) || matches(filter.right, root);
    case 'not':
      return !matches(filter.filter, root);
    case 'some':
      return valuesAt(root, filter.names).some((value) => matches(filter.filter, value));
    case 'pr':
      return valuesAt(root, filter.names).some((value) => value !== '');
    default: {
      const name = filter.names.join('.').toLowerCase();
      const isTime = /^meta\.(?:created|lastmodified)$/.test(name) && !['co', 'sw', 'ew'].includes(filter.op);
      const comparable = (value: unknown): string | number => {
        if (isTime) return Date.parse(String(value));
        if (typeof value === 'number' && typeof filter.value === 'number') return value;
        return name === 'id' || name === 'externalid' ? String(value) : String(value).toLowerCase();
      };
      return valuesAt(root, filter.names)
        .map((value) => (isObject(value) ? valueIn(value, 'value') : value))
        .some(
          (value) =>
            value !== undefined &&
            typeof value !== 'object' &&
            comparisons[filter.op](comparable(value), comparable(filter.value)),
        );
    }
  }
}

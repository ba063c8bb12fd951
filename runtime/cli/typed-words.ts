/**
 * Tidies the words of a command line according to the placeholder that help shows for them (`<domain>`, `<targets...>`).
 *
 * Pasted names carry stray blanks, a byte order mark, the final dot of a zone file, or angle brackets. Paths, folder names, free text
 * and secrets are never changed.
 */
import { type Quantity, unitWarning } from '../base/quantities.ts';
import { wrongUsage } from './codes.ts';

type Tidy = (word: string) => string;

/** `trim` also removes a byte order mark and non-breaking spaces. */
const trimmed: Tidy = (word) => word.trim();
const domain: Tidy = (word) => word.trim().replace(/([^.])\.$/, '$1');
const address: Tidy = (word) => domain(word.trim().replace(/^<(.+)>$/, '$1'));

const tidyByPlaceholder: ReadonlyMap<string, Tidy> = new Map([
  ['domain', domain],
  ...['address', 'addresses', 'account', 'targets', 'you@domain'].map((name) => [name, address] as const),
  ...[
    'count',
    'dead',
    'host:port',
    'id',
    'id-or-address',
    'key',
    'n',
    'node',
    'scope',
    'selector',
    'shard',
    'state',
    'token',
    'uid',
  ].map((name) => [name, trimmed] as const),
]);

/**
 * Tidies the value of one argument or option. A word of a list may hold several items, separated by commas or semicolons.
 * @param usage as in help: `<domain>` or `--to <targets...>`
 */
export function tidyTyped(usage: string, value: unknown): unknown {
  const [, placeholder = '', dots] = /[<[]([^>\].]+)(\.\.\.)?[>\]]/.exec(usage) ?? [];
  const tidy = tidyByPlaceholder.get(placeholder);
  if (tidy === undefined) return value;
  if (typeof value === 'string') return tidy(value);
  if (!Array.isArray(value)) return value;
  const words = value as readonly string[];
  return (dots === undefined ? words : words.flatMap(listItems)).map(tidy);
}

/** A separator inside double quotes belongs to the item. */
const listItems = (word: string): string[] =>
  (word.match(/(?:"(?:[^"\\]|\\.)*"|[^,;])+/g) ?? []).filter((item) => item.trim() !== '');

export interface TypedQuantity {
  /** The argument or option, for messages: `--quota`. */
  readonly name: string;
  readonly text: string;
  /** Valid values, for the error message: `500MB, 2GB or none`. */
  readonly examples: string;
}

/**
 * Parses a duration or a size, and warns when a bare number was probably meant in another unit.
 * @throws {OperationError} `wrongUsage`
 */
export function readQuantity(quantity: Quantity, typed: TypedQuantity, note: (text: string) => void): number {
  const { name, text, examples } = typed;
  const value = quantity.parse(text);
  if (value === null)
    throw wrongUsage({
      problem: `${name} cannot be ${JSON.stringify(text)}.`,
      fix: `use a value such as ${examples}.`,
    });
  const warning = unitWarning(quantity, text);
  if (warning !== null) note(`warning: ${name}: ${warning}`);
  return value;
}

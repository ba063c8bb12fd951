/**
 * Parses what a user types into a search box. The syntax follows Gmail, where OR binds more tightly than the implicit AND.
 *
 *     all  = { any [ "AND" ] }
 *     any  = term { "OR" term }
 *     term = [ "-" | "NOT" ] [ "+" ] [ operator ":" ] ( word | phrase | "(" all ")" )
 *
 * Pasted text is a valid query: an unknown operator is a word, and quotes and parentheses close at the end. An error can quote the
 * query, so only its code may be logged.
 */
import { type Explanation, type OperationError, refused } from '../../../runtime/base/errors.ts';
import { parseSize } from '../../../runtime/base/sizes.ts';
import { formatIn, instantOf } from '../../../runtime/base/time-zones.ts';
import type { Folder } from '../mailbox/protocol.ts';
import { addressFields, anywhere, flag, header, not, range, soughtTexts } from './conditions.ts';
import { searchForm } from './fold.ts';
import type { Condition } from './index-types.ts';

export interface QueryContext {
  /** The folders that `in:` can name. */
  readonly folders: readonly Pick<Folder, 'folderId' | 'name' | 'specialUse'>[];
  /** Makes `in:` with an unknown folder match nothing. In a search of many mailboxes, only some have the folder. */
  readonly allowsUnknownFolders?: boolean;
  /** An IANA name or an offset, for the dates in the query. The default is UTC. */
  readonly timeZone?: string | undefined;
  /** The meaning of `me` in `from:me` and `to:me`. */
  readonly ownAddresses: readonly string[];
  readonly nowMs: number;
}

interface Query {
  readonly condition: Condition;
  /** The words and phrases to highlight in a snippet. */
  readonly terms: readonly string[];
}

const charactersMax = 2_000;
const termsMax = 50;
const depthMax = 10;
/** Each `me` costs one comparison per address, and an account can have 500. */
const comparisonsMax = 2_500;

/** @throws {OperationError} `badQuery`, `badTimeZone` */
export function parseQuery(text: string, context: QueryContext): Query {
  checkTimeZone(context.timeZone);
  if (text.length > charactersMax) throw tooLarge(`${charactersMax} characters`);
  const condition = new QueryParser(text.toWellFormed(), context).all(anywhere, 0);
  if (condition === null)
    throw badQuery({
      problem: 'The query is empty.',
      fix: 'give a word to search for, or in:anywhere for all messages.',
    });
  return { condition, terms: soughtTexts(condition) };
}

/** Includes the invisible direction marks that surround copied addresses and numbers. */
const blank = String.raw`\s\p{Cc}\u200b\u200e\u200f\u202a-\u202e\u2066-\u2069`;
const blanks = new RegExp(`[${blank}]+`, 'uy');
const nonBlanks = new RegExp(`[^${blank}]*`, 'uy');
/** A keyword needs a term after it. Otherwise it is a word, as in `Portland OR`. */
const keyword = (name: string): RegExp => new RegExp(`${name}(?:[${blank}]+(?=[^${blank})])|(?=[("“]))`, 'uy');
const [orKeyword, andKeyword, notKeyword] = [keyword('OR'), keyword('AND'), keyword('NOT')];
/** Every term is required anyway. Before a digit, the sign is part of a phone number. */
const plus = /\+(?=[\p{L}("“])/uy;
const minus = new RegExp(`[-−－](?=[^${blank})-])`, 'uy');
const phrase = /["“”„‟＂]([^"“”„‟＂]*)["“”„‟＂]?|[«»]([^«»]*)[«»]?|[「『｢]([^」』｣]*)[」』｣]?/y;
const operatorName = /([a-z_]+)[:：]/iy;
/** A blank may follow these operators. After the others, it shows that the text is prose: `your code is: 1234`. */
const spacedOperator = /(from|to|cc|bcc|subject)[:：]\s+|(before|after|larger|smaller)[:：]\s+(?=\d)/iy;

/** Its methods return null for a part that has nothing to search for, such as `""`. */
class QueryParser {
  readonly #text: string;
  readonly #context: QueryContext;
  #at = 0;
  #terms = 0;
  #comparisons = 0;

  constructor(text: string, context: QueryContext) {
    this.#text = text;
    this.#context = context;
  }

  /** @param operator applies to the terms that have none of their own, as in `from:(ann OR bob)` */
  all(operator: Operator, depth: number): Condition | null {
    if (depth > depthMax) throw tooLarge(`${depthMax} levels of parentheses`);
    const parts: (Condition | null)[] = [];
    this.#take(blanks);
    while (this.#at < this.#text.length) {
      if (depth > 0 && this.#take(/\)/y) !== null) break;
      parts.push(this.#any(operator, depth));
      this.#take(andKeyword);
    }
    return joined('and', parts);
  }

  #any(operator: Operator, depth: number): Condition | null {
    const parts: (Condition | null)[] = [];
    do {
      const isNegated = (this.#take(minus) ?? this.#take(notKeyword)) !== null;
      this.#take(plus);
      const term = this.#term(operator, depth);
      parts.push(isNegated && term !== null ? not(term) : term);
      this.#take(blanks);
    } while (this.#take(orKeyword) !== null);
    return joined('or', parts);
  }

  #term(inherited: Operator, depth: number): Condition | null {
    const start = this.#at;
    const name = (this.#take(spacedOperator) ?? this.#take(operatorName) ?? '').toLowerCase();
    const operator = operators.get(name);
    if (operator === undefined || this.#take(blanks) !== null) {
      this.#at = start;
      return this.#value(inherited, depth);
    }
    const condition = this.#value(operator, depth);
    if (condition !== null) return condition;
    throw badQuery({
      problem: `${name}: has no value.`,
      fix: `add one, or write "${name}:" in quotes to search for that text.`,
    });
  }

  #value(operator: Operator, depth: number): Condition | null {
    if (this.#take(/\(/y) !== null) return this.all(operator, depth + 1);
    const quoted = this.#take(phrase);
    const value = quoted?.trim() ?? withoutWildcards(this.#word(depth));
    if (searchForm(value).trim() === '' || (quoted === null && /^[-–—)]$/.test(value))) return null;
    if (++this.#terms > termsMax) throw tooLarge(`${termsMax} terms`);
    const condition = operator(value, this.#context, quoted !== null);
    this.#comparisons += 'conditions' in condition ? condition.conditions.length : 1;
    if (this.#comparisons > comparisonsMax) throw tooLarge(`${comparisonsMax} addresses and terms`);
    return condition;
  }

  /** A word keeps its own pairs of parentheses, which URLs often have. */
  #word(depth: number): string {
    const word = this.#take(nonBlanks)!;
    if (depth === 0) return word;
    for (let [end, open] = [0, 0]; end < word.length; end++) {
      if (word[end] === '(') open++;
      if (word[end] !== ')' || open-- > 0) continue;
      this.#at -= word.length - end;
      return word.slice(0, end);
    }
    return word;
  }

  /** Moves past a match, and returns the group that matched or else all of it. */
  #take(pattern: RegExp): string | null {
    pattern.lastIndex = this.#at;
    const match = pattern.exec(this.#text);
    if (match === null) return null;
    this.#at = pattern.lastIndex;
    return match[1] ?? match[2] ?? match[3] ?? match[0];
  }
}

/** A term matches substrings, so an asterisk at either end adds nothing. */
export const withoutWildcards = (word: string): string => word.replace(/^\*|\*$/g, '') || word;

function joined(kind: 'and' | 'or', parts: readonly (Condition | null)[]): Condition | null {
  const conditions = parts.filter((part) => part !== null);
  return conditions.length > 1 ? { kind, conditions } : (conditions[0] ?? null);
}

type Operator = (value: string, context: QueryContext, isQuoted: boolean) => Condition;

const states: Readonly<Record<string, Condition>> = {
  read: flag('\\Seen'),
  seen: flag('\\Seen'),
  unread: not(flag('\\Seen')),
  unseen: not(flag('\\Seen')),
  starred: flag('\\Flagged'),
  flagged: flag('\\Flagged'),
  unstarred: not(flag('\\Flagged')),
  unflagged: not(flag('\\Flagged')),
  answered: flag('\\Answered'),
  replied: flag('\\Answered'),
  unanswered: not(flag('\\Answered')),
  forwarded: flag('$Forwarded'),
  important: flag('$Important'),
  draft: flag('\\Draft'),
  deleted: flag('\\Deleted'),
};

const operators: ReadonlyMap<string, Operator> = new Map<string, Operator>([
  ...addressFields.map((field): [string, Operator] => [
    field,
    (text, { ownAddresses }, isQuoted) =>
      !isQuoted && /^me$/i.test(text)
        ? { kind: 'or', conditions: ownAddresses.map((address) => header(field, `<${address}>`)) }
        : header(field, text),
  ]),
  ['subject', (text) => header('subject', text)],
  ['body', (text) => ({ kind: 'text', fields: ['content'], text })],
  ['filename', refuseFilename],
  ['has', hasAttachment],
  ['is', inState],
  ['in', inFolder],
  ['label', inFolder],
  ['before', (date, context) => range('arrival', -Infinity, startSeconds(date, context) - 1)],
  ['after', (date, context) => range('arrival', startSeconds(date, context), Infinity)],
  ['since', (date, context) => range('arrival', startSeconds(date, context), Infinity)],
  ['older_than', (age, context) => range('arrival', -Infinity, agoSeconds(age, context) - 1)],
  ['newer_than', (age, context) => range('arrival', agoSeconds(age, context), Infinity)],
  ['larger', (size) => range('size', sizeBytes(size) + 1, Infinity)],
  ['smaller', (size) => range('size', 0, sizeBytes(size) - 1)],
]);

/** The index has the names and the text of attached files in one field. */
function refuseFilename(name: string): never {
  throw badQuery({
    problem: 'filename: is not supported.',
    fix: `use has:attachment ${shown(name)}, which also searches the names of files.`,
  });
}

function hasAttachment(value: string): Condition {
  if (/^attachments?$/i.test(value)) return range('hasAttachment', 1, 1);
  throw badQuery({ problem: `has: does not take ${shown(value)}.`, fix: 'use has:attachment.' });
}

function inState(value: string): Condition {
  const key = value.toLowerCase();
  if (Object.hasOwn(states, key)) return states[key]!;
  throw badQuery({
    problem: `is: does not take ${shown(value)}.`,
    fix: `use one of ${Object.keys(states).join(', ')}.`,
  });
}

const specialUseAliases: ReadonlyMap<string, string> = new Map(
  Object.entries({ spam: 'junk', bin: 'trash', draft: 'drafts' }),
);

/** Matches the folder of that name and those with that special use, without their subfolders. */
function inFolder(value: string, { folders, allowsUnknownFolders }: QueryContext): Condition {
  const lower = (text: string): string => text.normalize('NFC').toLowerCase().replace(/\s/g, ' ');
  const sought = lower(value).replace(/\/$/, '');
  const use = `\\${specialUseAliases.get(sought) ?? sought.replace(/^\\/, '')}`;
  const named = folders.filter(({ name, specialUse }) => lower(name) === sought || specialUse?.toLowerCase() === use);
  if (named.length > 0) return { kind: 'folder', folderIds: named.map(({ folderId }) => folderId) };
  if (sought === 'anywhere' || sought === 'all') return { kind: 'and', conditions: [] };
  if (allowsUnknownFolders === true) return { kind: 'folder', folderIds: [] };
  throw badQuery({
    problem: `There is no folder ${shown(value)}.`,
    fix: 'give its full name, in quotes if it has spaces, such as in:"Work/Old projects".',
  });
}

/** Returns the start of a day in seconds since 1970. Such a number is also accepted in place of the date. */
function startSeconds(text: string, { timeZone }: QueryContext): number {
  if (/^\d{9,10}$/.test(text)) return Number(text);
  const parts = /^([1-9]\d{3})[/.-](\d\d?)[/.-](\d\d?)$/.exec(text.normalize('NFKC')) ?? [];
  const [, year = Number.NaN, month = 0, day = 0] = parts.map(Number);
  const localMs = Date.UTC(year, month - 1, day);
  if (new Date(localMs).getUTCMonth() === month - 1)
    return instantOf(localMs, timeZone === undefined ? null : formatIn(timeZone)) / 1_000;
  throw badQuery({
    problem: /^\d\d?[/.-]\d\d?[/.-]\d+$/.test(text)
      ? `The form of the date ${shown(text)} is ambiguous, because countries order its parts differently.`
      : `${shown(text)} is not a valid date.`,
    fix: 'write year/month/day, such as 2026/1/5 for 5 January 2026.',
  });
}

const unitHours: Readonly<Record<string, number>> = { h: 1, d: 24, w: 7 * 24, m: 30 * 24, y: 365 * 24 };

function agoSeconds(age: string, { nowMs }: QueryContext): number {
  const match = /^(\d{1,5})([hdwmy])$/.exec(age.toLowerCase());
  if (match !== null) return Math.floor(nowMs / 1_000) - Number(match[1]) * unitHours[match[2]!]! * 3_600;
  throw badQuery({
    problem: `${shown(age)} is not a valid age.`,
    fix: 'use a value such as 12h, 7d, 2w, 3m (months) or 1y.',
  });
}

function checkTimeZone(zone: string | undefined): void {
  // Abbreviations are ambiguous: Intl takes BST for Bangladesh.
  if (zone === undefined || (/^(?:UTC$|GMT$|[+-]|\w+\/)/i.test(zone) && formatIn(zone) !== null)) return;
  throw refused('badTimeZone', {
    problem: `${shown(zone)} is not a known time zone.`,
    fix: 'use a name such as Europe/Berlin, an offset such as -05:00, or UTC.',
  });
}

function sizeBytes(text: string): number {
  const bytes = /^\d/.test(text) ? parseSize(text) : null;
  if (bytes !== null) return bytes;
  throw badQuery({
    problem: `${shown(text)} is not a valid size.`,
    fix: 'use bytes, or a value such as 500K or 2.5M.',
  });
}

const shown = (value: string): string => JSON.stringify(value.slice(0, 80));

const badQuery = (explanation: Explanation): OperationError => refused('badQuery', explanation);

const tooLarge = (limit: string): OperationError =>
  badQuery({ problem: `The query has more than ${limit}.`, fix: 'shorten it, or split it into several searches.' });

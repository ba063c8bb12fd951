/** The arguments of LIST (RFC 9051 §6.3.9, RFC 5258, RFC 5819, RFC 6154) and the items of STATUS (RFC 9051 §6.3.11). */
import type { ArgumentReader } from './argument-reader.ts';
import { BadSyntax, shown } from '../../../mail/bad-syntax.ts';

const statusItems = [
  'MESSAGES',
  'RECENT',
  'UIDNEXT',
  'UIDVALIDITY',
  'UNSEEN',
  'DELETED',
  'SIZE',
  'HIGHESTMODSEQ',
  'MAILBOXID',
  'APPENDLIMIT',
] as const;

export type StatusItem = (typeof statusItems)[number];

export interface ListRequest {
  /** Any option or list of patterns was given: then children of patterns are told as RFC 5258 wants. */
  readonly isExtended: boolean;
  readonly select: { readonly subscribed: boolean; readonly specialUse: boolean; readonly recursiveMatch: boolean };
  readonly reference: string;
  /** UTF-8, with `*` and `%`. */
  readonly patterns: readonly string[];
  readonly returns: {
    readonly subscribed: boolean;
    readonly children: boolean;
    readonly specialUse: boolean;
    /** Of RETURN (STATUS (…)); null when not asked. */
    readonly status: readonly StatusItem[] | null;
  };
}

/** Each pattern is matched with each folder. */
const patternsMax = 100;

/** Reads the arguments of LIST to the end. @throws {BadSyntax} */
export function parseList(reader: ArgumentReader): ListRequest {
  const hasSelection = reader.isNext('(');
  const select = readSelection(reader, hasSelection);
  const reference = reader.mailboxName();
  reader.space();
  const hasPatterns = reader.isNext('(');
  const patterns = hasPatterns ? reader.listOf(() => reader.mailboxPattern()) : [reader.mailboxPattern()];
  if (patterns.length > patternsMax) throw new BadSyntax(`LIST is limited to ${patternsMax} patterns`);
  const hasReturns = reader.take(' ');
  const returns = readReturns(reader, hasReturns);
  reader.end();
  return { isExtended: hasSelection || hasPatterns || hasReturns, select, reference, patterns, returns };
}

/** `(MESSAGES UIDNEXT)`. @throws {BadSyntax} */
export function parseStatusItems(reader: ArgumentReader): readonly StatusItem[] {
  const items = reader.listOf(() => {
    const name = reader.keyword();
    const item = statusItems.find((known) => known === name);
    if (item === undefined) throw new BadSyntax(`Unknown STATUS item ${shown(name)}`);
    return item;
  });
  return [...new Set(items)];
}

function readSelection(reader: ArgumentReader, isGiven: boolean): ListRequest['select'] {
  const names = isGiven ? readNames(reader, ['SUBSCRIBED', 'SPECIAL-USE', 'RECURSIVEMATCH', 'REMOTE']) : new Set();
  if (isGiven) reader.space();
  const subscribed = names.has('SUBSCRIBED');
  const specialUse = names.has('SPECIAL-USE');
  const recursiveMatch = names.has('RECURSIVEMATCH');
  // RFC 5258 §3.1.
  if (recursiveMatch && !subscribed && !specialUse)
    throw new BadSyntax('RECURSIVEMATCH requires SUBSCRIBED or SPECIAL-USE');
  return { subscribed, specialUse, recursiveMatch };
}

function readReturns(reader: ArgumentReader, isGiven: boolean): ListRequest['returns'] {
  let status: readonly StatusItem[] | null = null;
  let names: ReadonlySet<string> = new Set();
  if (isGiven) {
    if (reader.keyword() !== 'RETURN') throw new BadSyntax('Expected RETURN after the LIST patterns');
    reader.space();
    names = readNames(reader, ['SUBSCRIBED', 'CHILDREN', 'SPECIAL-USE', 'STATUS'], (name) => {
      if (name !== 'STATUS') return;
      reader.space();
      status = parseStatusItems(reader);
    });
  }
  return {
    subscribed: names.has('SUBSCRIBED'),
    children: names.has('CHILDREN'),
    specialUse: names.has('SPECIAL-USE'),
    status,
  };
}

function readNames(
  reader: ArgumentReader,
  known: readonly string[],
  readArguments?: (name: string) => void,
): ReadonlySet<string> {
  const names = reader.listOf(() => {
    const name = reader.keyword();
    if (!known.includes(name))
      throw new BadSyntax(`Unknown LIST option ${shown(name)}; expected one of ${known.join(', ')}`);
    readArguments?.(name);
    return name;
  }, true);
  return new Set(names);
}

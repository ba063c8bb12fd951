/** Parses the keys of SEARCH into a tree (RFC 9051 §6.4.4, RFC 7162 §3.1.5, RFC 8474 §5.4, RFC 5032, RFC 8514). */
import { decoderFor } from '../../../mail/charsets.ts';
import type { ArgumentReader } from './argument-reader.ts';
import { BadCharset, BadSyntax, shown } from '../../../mail/bad-syntax.ts';
import type { SequenceSet } from './sequence-set.ts';

export type SearchKey =
  | { readonly kind: 'all' }
  /** \Recent in this session (RFC 3501 §2.3.2). */
  | { readonly kind: 'recent' }
  | { readonly kind: 'and' | 'or'; readonly keys: readonly SearchKey[] }
  | { readonly kind: 'not'; readonly key: SearchKey }
  | { readonly kind: 'sequence' | 'uid'; readonly set: SequenceSet }
  /** `\Seen`, or a keyword, in any case of letters. */
  | { readonly kind: 'flag'; readonly flag: string }
  /** A field whose decoded value contains the text in any case of letters; every message that has the field for ''. */
  | { readonly kind: 'header'; readonly field: string; readonly text: string }
  /** `body`: the texts of the parts; `text`: the header too. */
  | { readonly kind: 'body' | 'text'; readonly text: string }
  /** `sent`: the Date field without regard to its zone; `internal`: when the message came. `day`: days since 1970-01-01. */
  | {
      readonly kind: 'date';
      readonly of: 'internal' | 'sent' | 'saved';
      readonly is: 'before' | 'on' | 'since';
      readonly day: number;
    }
  /** By the time since the message arrived. */
  | { readonly kind: 'older' | 'younger'; readonly seconds: number }
  | { readonly kind: 'larger' | 'smaller'; readonly sizeBytes: number }
  /** This mod-sequence or a later one. */
  | { readonly kind: 'modSeq'; readonly modSeq: number }
  | { readonly kind: 'emailId' | 'threadId'; readonly id: string };

export type SearchReturn = 'min' | 'max' | 'all' | 'count' | 'save' | 'partial';

export interface ReturnOptions {
  /** RFC 9051 §6.4.4 RETURN; null when it is the SEARCH of old, which answers `* SEARCH`. */
  readonly returns: readonly SearchReturn[] | null;
  /** The range of PARTIAL as the client wrote it. Negative numbers count from the last result (RFC 9394 §3.1). */
  readonly partial: readonly [number, number] | null;
}

export const noReturns: ReturnOptions = { returns: null, partial: null };

export interface SearchRequest extends ReturnOptions {
  readonly key: SearchKey;
  /** A key names a mod-sequence: then the answer has the highest one of what was found (RFC 7162 §3.1.5). */
  readonly hasModSeq: boolean;
}

/** NOT, OR and parentheses within one another. */
const depthMax = 100;
const returnOptions: ReadonlySet<string> = new Set(['MIN', 'MAX', 'ALL', 'COUNT', 'SAVE', 'PARTIAL']);

/** Reads the arguments of SEARCH to the end. @throws {BadSyntax} also {BadCharset} */
export function parseSearch(reader: ArgumentReader): SearchRequest {
  let options = noReturns;
  let first = isSet(reader) || reader.isNext('(') ? null : reader.keyword();
  if (first === 'RETURN') {
    reader.space();
    options = readReturns(reader);
    reader.space();
    first = isSet(reader) || reader.isNext('(') ? null : reader.keyword();
  }
  if (first === 'CHARSET') {
    readCharset(reader);
    first = null;
  }
  return { ...options, ...readSearchKeys(reader, first) };
}

/** Reads the name of a charset with the spaces around it. The strings after it are in that charset. @throws {BadCharset} */
export function readCharset(reader: ArgumentReader): void {
  reader.space();
  const charset = reader.astring();
  const decode = decoderFor(charset);
  if (decode === null) throw new BadCharset(`Unknown charset ${shown(charset)}; search in UTF-8`);
  reader.useCharset((bytes) => decode(Buffer.from(bytes, 'latin1')));
  reader.space();
}

/** Reads keys to the end. @param first name of the first key, if the caller has read it already */
export function readSearchKeys(
  reader: ArgumentReader,
  first: string | null = null,
): Omit<SearchRequest, keyof ReturnOptions> {
  const state: ReadState = { reader, depth: 0, hasModSeq: false };
  const keys = [first === null ? readKey(state) : readNamed(state, first)];
  while (reader.take(' ')) keys.push(readKey(state));
  reader.end();
  return { key: all(keys), hasModSeq: state.hasModSeq };
}

/** Whether a key names messages by sequence number. */
export function hasSequenceNumbers(key: SearchKey): boolean {
  if (key.kind === 'and' || key.kind === 'or') return key.keys.some(hasSequenceNumbers);
  return key.kind === 'not' ? hasSequenceNumbers(key.key) : key.kind === 'sequence' && !key.set.isSaved;
}

interface ReadState {
  readonly reader: ArgumentReader;
  depth: number;
  hasModSeq: boolean;
}

const all = (keys: readonly SearchKey[]): SearchKey => (keys.length === 1 ? keys[0]! : { kind: 'and', keys });

const isSet = (reader: ArgumentReader): boolean => reader.isNextOf('0123456789*$');

export function readReturns(reader: ArgumentReader): ReturnOptions {
  let partial: ReturnOptions['partial'] = null;
  const names = reader.listOf(() => {
    const name = reader.keyword();
    if (!returnOptions.has(name))
      throw new BadSyntax(`Unknown RETURN option ${shown(name)}; expected MIN, MAX, ALL, COUNT, SAVE or PARTIAL`);
    if (name === 'PARTIAL') {
      reader.space();
      partial = readPartialRange(reader);
    }
    return name.toLowerCase() as SearchReturn;
  }, true);
  if (partial !== null && names.filter((name) => name === 'all' || name === 'partial').length > 1)
    throw new BadSyntax('RETURN takes either ALL or one PARTIAL');
  // RFC 9051 §6.4.4: () is the same as (ALL).
  return { returns: names.length === 0 ? ['all'] : [...new Set(names)], partial };
}

export function readPartialRange(reader: ArgumentReader): readonly [number, number] {
  const read = (): number => (reader.take('-') ? -1 : 1) * reader.number();
  const from = read();
  reader.expect(':');
  const to = read();
  if (from * to <= 0)
    throw new BadSyntax('A PARTIAL range needs two positive or two negative numbers, such as 1:50 or -1:-50');
  return [from, to];
}

function readKey(state: ReadState): SearchKey {
  const { reader } = state;
  if (isSet(reader)) return { kind: 'sequence', set: reader.sequenceSet() };
  if (!reader.isNext('(')) return readNamed(state, reader.keyword());
  return deeper(state, () => all(reader.listOf(() => readKey(state))));
}

function deeper(state: ReadState, read: () => SearchKey): SearchKey {
  state.depth += 1;
  if (state.depth > depthMax) throw new BadSyntax(`SEARCH keys are nested more than ${depthMax} levels deep`);
  const key = read();
  state.depth -= 1;
  return key;
}

function readNamed(state: ReadState, name: string): SearchKey {
  const simple = simpleKeys.get(name);
  if (simple !== undefined) return simple;
  const read = keysWithArguments.get(name);
  if (read === undefined) throw new BadSyntax(`Unknown SEARCH key ${shown(name)}`);
  state.reader.space();
  return read(state);
}

const flag = (flag: string): SearchKey => ({ kind: 'flag', flag });
const not = (key: SearchKey): SearchKey => ({ kind: 'not', key });

const simpleKeys: ReadonlyMap<string, SearchKey> = new Map([
  ['ALL', { kind: 'all' }],
  ['SAVEDATESUPPORTED', { kind: 'all' }],
  ['RECENT', { kind: 'recent' }],
  ['NEW', all([{ kind: 'recent' }, not(flag('\\Seen'))])],
  ['OLD', not({ kind: 'recent' })],
  ...['Answered', 'Deleted', 'Draft', 'Flagged', 'Seen'].flatMap((name): [string, SearchKey][] => [
    [name.toUpperCase(), flag(`\\${name}`)],
    [`UN${name.toUpperCase()}`, not(flag(`\\${name}`))],
  ]),
]);

type ReadArguments = (state: ReadState) => SearchKey;

const dateKeys = (['before', 'on', 'since'] as const).flatMap((is): [string, ReadArguments][] => [
  [is.toUpperCase(), ({ reader }) => ({ kind: 'date', of: 'internal', is, day: reader.date() })],
  [`SAVED${is.toUpperCase()}`, ({ reader }) => ({ kind: 'date', of: 'saved', is, day: reader.date() })],
  [`SENT${is.toUpperCase()}`, ({ reader }) => ({ kind: 'date', of: 'sent', is, day: reader.date() })],
]);

const headerKeys = ['Bcc', 'Cc', 'From', 'Subject', 'To'].map((field): [string, ReadArguments] => [
  field.toUpperCase(),
  ({ reader }) => ({ kind: 'header', field, text: reader.astring() }),
]);

const keysWithArguments: ReadonlyMap<string, ReadArguments> = new Map<string, ReadArguments>([
  ...dateKeys,
  ...headerKeys,
  ['HEADER', readHeaderKey],
  ['BODY', ({ reader }) => ({ kind: 'body', text: reader.astring() })],
  ['TEXT', ({ reader }) => ({ kind: 'text', text: reader.astring() })],
  ['KEYWORD', ({ reader }) => flag(reader.atom())],
  ['UNKEYWORD', ({ reader }) => not(flag(reader.atom()))],
  ['LARGER', ({ reader }) => ({ kind: 'larger', sizeBytes: reader.number() })],
  ['SMALLER', ({ reader }) => ({ kind: 'smaller', sizeBytes: reader.number() })],
  ['OLDER', ({ reader }) => ({ kind: 'older', seconds: readInterval(reader) })],
  ['YOUNGER', ({ reader }) => ({ kind: 'younger', seconds: readInterval(reader) })],
  ['UID', ({ reader }) => ({ kind: 'uid', set: reader.sequenceSet() })],
  ['EMAILID', ({ reader }) => ({ kind: 'emailId', id: reader.atom() })],
  ['THREADID', ({ reader }) => ({ kind: 'threadId', id: reader.atom() })],
  ['MODSEQ', readModSeqKey],
  ['NOT', (state) => deeper(state, () => not(readKey(state)))],
  ['OR', (state) => deeper(state, () => readOr(state))],
]);

function readInterval(reader: ArgumentReader): number {
  const seconds = reader.number();
  if (seconds === 0) throw new BadSyntax('OLDER and YOUNGER require at least 1 second');
  return seconds;
}

function readHeaderKey({ reader }: ReadState): SearchKey {
  const field = reader.astring();
  reader.space();
  return { kind: 'header', field, text: reader.astring() };
}

function readOr(state: ReadState): SearchKey {
  const first = readKey(state);
  state.reader.space();
  return { kind: 'or', keys: [first, readKey(state)] };
}

function readModSeqKey(state: ReadState): SearchKey {
  const { reader } = state;
  state.hasModSeq = true;
  if (reader.isNext('"')) {
    // RFC 7162 §3.1.5: the mod-sequence of one flag may be asked; a server that keeps one a message takes it for all.
    reader.string();
    reader.space();
    reader.keyword();
    reader.space();
  }
  return { kind: 'modSeq', modSeq: reader.modSeq() };
}

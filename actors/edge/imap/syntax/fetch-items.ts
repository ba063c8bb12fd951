/** The arguments of FETCH (RFC 9051 §6.4.5, RFC 7162 §3.1.4, RFC 8474 §5.3, RFC 8514, RFC 8970, RFC 9394). */
import type { ArgumentReader } from './argument-reader.ts';
import { BadSyntax, shown } from '../../../mail/bad-syntax.ts';
import { readPartialRange } from './search-keys.ts';
import { type PartNumbers, readSection, type Section, wholeMessage } from './section.ts';

/** `<offset.length>`, in bytes. */
export interface Partial {
  readonly offset: number;
  readonly length: number;
}

type FactKind =
  | 'flags'
  | 'uid'
  | 'internalDate'
  | 'saveDate'
  | 'size'
  | 'envelope'
  | 'body'
  | 'bodyStructure'
  | 'modSeq'
  | 'emailId'
  | 'threadId'
  | 'preview';

/** `label` is the name in the response, e.g. `BODY[1.MIME]<0>`, as a byte string (`response.ts`). */
export type FetchItem =
  | { readonly kind: FactKind; readonly label: string }
  | {
      readonly kind: 'section';
      readonly section: Section;
      readonly partial: Partial | null;
      /** False: \Seen is set by reading. */
      readonly isPeek: boolean;
      readonly label: string;
    }
  /** RFC 3516: the content without its transfer encoding. */
  | {
      readonly kind: 'binary';
      readonly part: PartNumbers;
      readonly partial: Partial | null;
      readonly isPeek: boolean;
      readonly label: string;
    }
  | { readonly kind: 'binarySize'; readonly part: PartNumbers; readonly label: string };

export interface FetchRequest {
  /** Each once. UID FETCH answers UID also where it is not among them. */
  readonly items: readonly FetchItem[];
  /** RFC 7162 §3.1.4.1 CHANGEDSINCE, which also puts MODSEQ among the items; null when not asked. */
  readonly changedSince: number | null;
  /** RFC 7162 §3.2.6: also tell what is gone. */
  readonly isVanishedWanted: boolean;
  /** RFC 9394 §3.3 PARTIAL: positions among the messages of the set. Negative ones count from the last. */
  readonly page: readonly [number, number] | null;
}

/** A body may be asked for in as many ways as fit on a line; nobody needs more than a few. */
const itemsMax = 200;

const facts: ReadonlyMap<string, FactKind> = new Map([
  ['FLAGS', 'flags'],
  ['UID', 'uid'],
  ['INTERNALDATE', 'internalDate'],
  ['SAVEDATE', 'saveDate'],
  ['RFC822.SIZE', 'size'],
  ['ENVELOPE', 'envelope'],
  ['BODY', 'body'],
  ['BODYSTRUCTURE', 'bodyStructure'],
  ['MODSEQ', 'modSeq'],
  ['EMAILID', 'emailId'],
  ['THREADID', 'threadId'],
  ['PREVIEW', 'preview'],
]);

const macros: ReadonlyMap<string, readonly string[]> = new Map([
  ['ALL', ['FLAGS', 'INTERNALDATE', 'RFC822.SIZE', 'ENVELOPE']],
  ['FAST', ['FLAGS', 'INTERNALDATE', 'RFC822.SIZE']],
  ['FULL', ['FLAGS', 'INTERNALDATE', 'RFC822.SIZE', 'ENVELOPE', 'BODY']],
]);

/** Reads what stands behind the sequence set and its space, to the end. @throws {BadSyntax} */
export function parseFetch(reader: ArgumentReader): FetchRequest {
  const items = new Map<string, FetchItem>();
  const add = (item: FetchItem): void => void items.set(item.label, item);
  if (reader.isNext('(')) for (const item of readItems(reader)) add(item);
  else {
    const name = reader.keyword();
    const macro = macros.get(name);
    if (macro === undefined) add(readItem(reader, name));
    else for (const fact of macro) add(factItem(fact));
  }
  const modifiers = reader.take(' ') ? readModifiers(reader, items.has('PREVIEW')) : noModifiers;
  reader.end();
  if (modifiers.changedSince !== null) add(factItem('MODSEQ'));
  if (items.size > itemsMax) throw new BadSyntax(`FETCH is limited to ${itemsMax} items`);
  return { items: [...items.values()], ...modifiers };
}

/** Reads the attributes of a MessageNew event (RFC 5465 §5.2). UID is always among them. @throws {BadSyntax} */
export function parseFetchList(reader: ArgumentReader): readonly FetchItem[] {
  const items = new Map([factItem('UID'), ...readItems(reader)].map((item) => [item.label, item]));
  if (items.size > itemsMax) throw new BadSyntax(`FETCH is limited to ${itemsMax} items`);
  return [...items.values()];
}

const factItem = (name: string): FetchItem => ({ kind: facts.get(name)!, label: name });

function readItems(reader: ArgumentReader): readonly FetchItem[] {
  let last: FetchItem | undefined;
  return reader.listOf(() => {
    if (last?.kind === 'preview' && reader.isNext('(')) reader.listOf(() => checkPreviewModifier(reader.keyword()));
    else last = readItem(reader, reader.keyword());
    return last;
  });
}

/** RFC 8970 §4.1: LAZY allows NIL for a preview that is slow to make. Here a preview is always made. */
function checkPreviewModifier(name: string): void {
  if (name !== 'LAZY') throw new BadSyntax(`Unknown PREVIEW modifier ${shown(name)}; expected LAZY`);
}

function readItem(reader: ArgumentReader, name: string): FetchItem {
  if (reader.isNext('[')) return readBracketed(reader, name);
  if (facts.has(name)) return factItem(name);
  // RFC 3501 §6.4.5: the names of before there were sections.
  const old = (text: Section['text'], isPeek: boolean): FetchItem => ({
    kind: 'section',
    section: { ...wholeMessage, text },
    partial: null,
    isPeek,
    label: name,
  });
  if (name === 'RFC822') return old(null, false);
  if (name === 'RFC822.HEADER') return old('HEADER', true);
  if (name === 'RFC822.TEXT') return old('TEXT', false);
  throw new BadSyntax(`Unknown FETCH item ${shown(name)}`);
}

function readBracketed(reader: ArgumentReader, name: string): FetchItem {
  const isPeek = name.endsWith('.PEEK');
  const base = isPeek ? name.slice(0, -5) : name;
  if (base !== 'BODY' && base !== 'BINARY' && name !== 'BINARY.SIZE')
    throw new BadSyntax(`Unknown FETCH item ${shown(`${name}[`)}`);
  const { section, label: sectionLabel } = readSection(reader);
  if (base !== 'BODY' && section.text !== null) throw new BadSyntax(`${name} accepts only a part number`);
  const label = `${base}${sectionLabel}`;
  if (base === 'BINARY.SIZE') return { kind: 'binarySize', part: section.part, label };
  const partial = reader.isNext('<') ? readPartial(reader) : null;
  const rest = { partial, isPeek, label: partial === null ? label : `${label}<${partial.offset}>` };
  return base === 'BODY' ? { kind: 'section', section, ...rest } : { kind: 'binary', part: section.part, ...rest };
}

function readPartial(reader: ArgumentReader): Partial {
  reader.expect('<');
  const offset = reader.number();
  // A missing length means the rest.
  const length = reader.take('.') ? reader.number() : 0xffff_ffff;
  reader.expect('>');
  if (length === 0) throw new BadSyntax('The length of a partial FETCH must be at least 1');
  return { offset, length };
}

const noModifiers = { changedSince: null, isVanishedWanted: false, page: null };

/** @param hasPreview the list may be that of a PREVIEW without parentheses around it; then another may follow */
function readModifiers(reader: ArgumentReader, hasPreview: boolean): Omit<FetchRequest, 'items'> {
  let changedSince: number | null = null;
  let isVanishedWanted = false;
  let page: FetchRequest['page'] = null;
  reader.listOf(() => {
    const name = reader.keyword();
    if (name === 'VANISHED') isVanishedWanted = true;
    else if (name === 'CHANGEDSINCE') {
      reader.space();
      changedSince = reader.modSeq();
    } else if (name === 'PARTIAL') {
      reader.space();
      page = readPartialRange(reader);
    } else if (!hasPreview || name !== 'LAZY')
      throw new BadSyntax(`Unknown FETCH modifier ${shown(name)}; expected CHANGEDSINCE, VANISHED or PARTIAL`);
  }, true);
  if (hasPreview && changedSince === null && page === null && !isVanishedWanted && reader.take(' '))
    return readModifiers(reader, false);
  // RFC 7162 §3.2.6.
  if (isVanishedWanted && changedSince === null) throw new BadSyntax('VANISHED requires CHANGEDSINCE');
  return { changedSince, isVanishedWanted, page };
}

/**
 * A structure as it lies in a message's row: text that answers FETCH as it is.
 *
 *     1 <copies> <from> <behind from> <envelope's end> <parts' end> <revision>\n<ENVELOPE><BODYSTRUCTURE><places of the parts>
 *
 * It is a string, since that costs a quarter of what bytes do on the way to the core; one character is one byte. The core
 * never looks into it. Most mails have neither Sender nor Reply-To, for which IMAP repeats From: that list stands there once.
 */
import { structureOf } from './read-structure.ts';
import type { Part, Structure } from './structure.ts';
import { envelopeTexts, formatPart } from './structure-text.ts';
import { readEnvelope, readPart, StructureTextReader } from './structure-text-reader.ts';

/** `IncomingMessage.structure`, `Message.structure`. */
export type PackedStructure = string;

const version = '1';
/** Of the parser that made the text. Earlier releases write none, and ignore it. */
const revision = 1;
const radix = 36;
/**
 * A row is written anew whenever a flag changes. What is longer (a mail to hundreds, hundreds of parts) is not kept: it is
 * computed when somebody asks.
 */
export const packedLengthMax = 16 * 1024;

/** For whoever takes a mail in; null when it is not to be kept. @param raw the body, without anybody's prefix */
export function packedStructureOf(raw: Uint8Array): PackedStructure | null {
  const packed = packStructure(structureOf(raw));
  return packed.length > packedLengthMax ? null : packed;
}

export function packStructure({ envelope, root }: Structure): PackedStructure {
  const { before, from, sender, replyTo, after } = envelopeTexts(envelope);
  const copies = sender !== from ? 1 : replyTo !== from ? 2 : 3;
  const others = copies === 3 ? '' : copies === 2 ? ` ${replyTo}` : ` ${sender} ${replyTo}`;
  const parts = formatPart(root, true);
  const fromEnd = before.length + from.length;
  const envelopeEnd = fromEnd + others.length + after.length;
  const ends = `${format(fromEnd)} ${format(envelopeEnd)} ${format(envelopeEnd + parts.length)}`;
  const head = `${version} ${copies} ${format(before.length)} ${ends} ${format(revision)}\n`;
  return `${head}${before}${from}${others}${after}${parts}${placesOf(root, 0)}`;
}

/** Null for what a later version wrote: compute it anew from the body. */
export function unpackStructure(packed: PackedStructure): Structure | null {
  const layout = layoutOf(packed);
  if (layout === null) return null;
  const places = packed.slice(layout.partsEnd).split(' ').map(parse);
  const envelope = readEnvelope(new StructureTextReader(envelopeOf(packed, layout)));
  const root = readPart(new StructureTextReader(packed.slice(layout.envelopeEnd, layout.partsEnd)), places.values());
  return { envelope, root };
}

/**
 * False if the structure must be computed from the body again: a later release wrote it, or an earlier one that may have
 * misread its envelope. That parser left comments in addresses, and cut UTF-8 characters that end in the byte 0xA0.
 */
export function isUsable(packed: PackedStructure): boolean {
  const [written, ...numbers] = packed.slice(0, packed.indexOf('\n')).split(' ');
  if (written !== version) return false;
  if (numbers.length > numbersWithoutRevision) return true;
  const addresses = packed.matchAll(/ NIL "([^"]*)" "([^"]*)"\)/g);
  const isMisread = ([, mailbox = '', host = '']: RegExpExecArray): boolean =>
    mailbox === '' || /[\s(]|=\?/.test(mailbox + host);
  return ![...addresses].some(isMisread) && !cutCharacter.test(packed);
}

const numbersWithoutRevision = 5;
/** The first bytes of a UTF-8 character, then a space or the end of a literal. */
const cutCharacter = /(?:[\xc2-\xdf]|[\xe0-\xef][\x80-\xbf]?|[\xf0-\xf4][\x80-\xbf]{0,2})[ )]/;

/**
 * What stands behind `ENVELOPE ` in a FETCH response, literals included; one character a byte (send as latin1).
 * Null as for `unpackStructure`.
 */
export function envelopeText(packed: PackedStructure): string | null {
  const layout = layoutOf(packed);
  return layout === null ? null : envelopeOf(packed, layout);
}

/** The same behind `BODYSTRUCTURE `, and without extension data behind `BODY `. */
export function bodyStructureText(packed: PackedStructure, isExtensible: boolean): string | null {
  if (!isExtensible) {
    const structure = unpackStructure(packed);
    return structure === null ? null : formatPart(structure.root, false);
  }
  const layout = layoutOf(packed);
  return layout === null ? null : packed.slice(layout.envelopeEnd, layout.partsEnd);
}

interface Layout {
  readonly copies: number;
  readonly from: number;
  readonly fromEnd: number;
  readonly envelopeEnd: number;
  readonly partsEnd: number;
}

const format = (number: number): string => number.toString(radix);
const parse = (digits: string): number => Number.parseInt(digits, radix);

function layoutOf(packed: PackedStructure): Layout | null {
  const start = packed.indexOf('\n') + 1;
  const [written, copies = '', ...ends] = packed.slice(0, start - 1).split(' ');
  if (written !== version) return null;
  const [from = 0, fromEnd = 0, envelopeEnd = 0, partsEnd = 0] = ends.map((each) => start + parse(each));
  return { copies: parse(copies), from, fromEnd, envelopeEnd, partsEnd };
}

function envelopeOf(packed: PackedStructure, { copies, from, fromEnd, envelopeEnd }: Layout): string {
  const start = packed.indexOf('\n') + 1;
  const again = copies === 1 ? '' : ` ${packed.slice(from, fromEnd)}`.repeat(copies - 1);
  return packed.slice(start, fromEnd) + again + packed.slice(fromEnd, envelopeEnd);
}

/** Three numbers a part, each counted from the one before; a part comes before those in it. */
function placesOf(part: Part, before: number): string {
  const { headerFrom, contentFrom, contentTo, parts, message } = part;
  let places = `${format(headerFrom - before)} ${format(contentFrom - headerFrom)} ${format(contentTo - contentFrom)}`;
  if (message !== null) places += ` ${placesOf(message.root, headerFrom)}`;
  for (const each of parts) places += ` ${placesOf(each, headerFrom)}`;
  return places;
}

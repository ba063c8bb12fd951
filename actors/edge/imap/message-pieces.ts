/**
 * Reads the content items of FETCH: BODY[…], BINARY[…] and their sizes (RFC 9051 §6.4.5).
 *
 * Only the requested bytes are read: at once if they are few, and otherwise at the client's pace. Content that cannot be
 * served is detected before the response starts. `mail/mime/sections.ts` locates the parts.
 */
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { type ContentDecoder, contentDecoder } from '../../mail/mime/content-decoder.ts';
import { type PackedStructure, unpackStructure } from '../../mail/mime/packed.ts';
import { type ByteRange, chosenFields, partAt, partOfRange, sectionRange } from '../../mail/mime/sections.ts';
import type { Structure } from '../../mail/mime/structure.ts';
import { Refusal } from './dialogue.ts';
import type { MessageFacts } from './mirror/selected-folder.ts';
import type { FetchItem } from './syntax/fetch-items.ts';

export type ContentItem = Extract<FetchItem, { readonly kind: 'section' | 'binary' | 'binarySize' }>;

/** What stands behind the name of an item: text, bytes, or bytes that are read while they are sent. */
export type Piece = string | Uint8Array | AsyncIterable<Uint8Array>;

const sliceBytes = 256 * 1024;
/** Up to here a piece is read at once, and several messages ahead. */
const readWholeBytesMax = sliceBytes;

export function isContent(item: FetchItem): item is ContentItem {
  return item.kind === 'section' || item.kind === 'binary' || item.kind === 'binarySize';
}

/** The message itself: no structure is needed to know where it is. */
export function needsStructure(item: ContentItem): boolean {
  return item.kind !== 'section' || item.section.part.length > 0 || item.section.text !== null;
}

/**
 * An ordinary literal must not contain NUL (RFC 9051 §9 CHAR8). Each becomes 0x80, which keeps sizes and offsets. The stored
 * message is unchanged, and BINARY returns its real bytes.
 */
function withoutNul(bytes: Uint8Array): Uint8Array {
  const hasNul = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).includes(0);
  return hasNul ? bytes.map((byte) => (byte === 0 ? 0x80 : byte)) : bytes;
}

export class PieceReader {
  readonly #core: Pick<CoreApi, 'readBody'>;
  readonly #user: string | undefined;

  /** @param user has one share of the disk, however many connections it opens */
  constructor(core: Pick<CoreApi, 'readBody'>, user?: string) {
    this.#user = user;
    this.#core = core;
  }

  /** @param packed null where `needsStructure` says that it is not needed */
  async read(message: MessageFacts, item: ContentItem, packed: PackedStructure | null): Promise<readonly Piece[]> {
    const structure = packed === null ? null : unpackStructure(packed);
    if (item.kind !== 'section') return await this.#readBinary(message, item, structure);
    const range = rangeOf(message, item, structure);
    if (range === null) return ['NIL'];
    const { text, fields } = item.section;
    if (text !== 'HEADER.FIELDS' && text !== 'HEADER.FIELDS.NOT') {
      const part = item.partial === null ? range : partOfRange(range, item.partial.offset, item.partial.length);
      return [`{${part.to - part.from}}\r\n`, ...(await this.#bytes(message, part))];
    }
    const header = Buffer.concat(await this.#whole(message, range));
    return literal(withoutNul(cut(chosenFields(header, fields, text === 'HEADER.FIELDS.NOT'), item.partial)));
  }

  /** A piece of a long message, slice by slice. */
  async *slices(message: MessageFacts, { from, to }: ByteRange): AsyncIterable<Uint8Array> {
    for (let at = from; at < to; at += sliceBytes) {
      yield* await this.#whole(message, { from: at, to: Math.min(to, at + sliceBytes) });
    }
  }

  async #bytes(message: MessageFacts, range: ByteRange): Promise<readonly Piece[]> {
    if (range.to - range.from <= readWholeBytesMax) return (await this.#whole(message, range)).map(withoutNul);
    // A damaged or missing body is found out here, in front of the answer. Its last byte is never one of the prefix.
    await this.#whole(message, { from: range.to - 1, to: range.to });
    return [this.#slicesWithoutNul(message, range)];
  }

  async *#slicesWithoutNul(message: MessageFacts, range: ByteRange): AsyncIterable<Uint8Array> {
    for await (const slice of this.slices(message, range)) yield withoutNul(slice);
  }

  async #whole({ prefix, body }: MessageFacts, { from, to }: ByteRange): Promise<readonly Uint8Array[]> {
    const before = prefix.length;
    const own = from < before ? [prefix.subarray(from, to)] : [];
    if (to <= before) return own;
    const offset = Math.max(0, from - before);
    const length = to - before - offset;
    if (length === 0) return own;
    const isAll = offset === 0 && length === body.sizeBytes;
    const bytes = await this.#core.readBody(body.hash, isAll ? undefined : { offset, length }, this.#user);
    return [...own, bytes];
  }

  async #readBinary(
    message: MessageFacts,
    item: Extract<ContentItem, { readonly kind: 'binary' | 'binarySize' }>,
    structure: Structure | null,
  ): Promise<readonly Piece[]> {
    const range =
      structure === null ? null : sectionRange(structure, message.prefix.length, { path: item.part, what: 'all' });
    if (structure === null || range === null) return [item.kind === 'binarySize' ? '0' : 'NIL'];
    // RFC 3516 §4.3: without a part it is the message itself, in which nothing is decoded.
    const encoding = item.part.length === 0 ? 'binary' : (partAt(structure, item.part)?.encoding ?? '7bit');
    const content = (): AsyncIterable<Uint8Array> => {
      const decoder = contentDecoder(encoding);
      if (decoder === null) throw new Refusal('UNKNOWN-CTE', `Cannot decode ${item.label}: unknown transfer encoding`);
      return decoded(this.slices(message, range), decoder, item.kind === 'binary' ? item.partial : null);
    };
    // The size precedes the content, so long content is decoded twice instead of being held.
    const kept: Uint8Array[] = [];
    let sizeBytes = 0;
    let hasNul = false;
    for await (const slice of content()) {
      sizeBytes += slice.length;
      hasNul ||= slice.includes(0);
      // A copy, because a short slice can be a view of a large buffer.
      if (sizeBytes <= readWholeBytesMax) kept.push(Buffer.from(slice));
    }
    if (item.kind === 'binarySize') return [`${sizeBytes}`];
    // RFC 3516 §4.2: a literal8 where there may be NULs.
    return [`${hasNul ? '~' : ''}{${sizeBytes}}\r\n`, ...(sizeBytes <= readWholeBytesMax ? kept : [content()])];
  }
}

/** Yields the requested part of the decoded content, and reads no further. */
async function* decoded(
  slices: AsyncIterable<Uint8Array>,
  decoder: ContentDecoder,
  part: Partial,
): AsyncIterable<Uint8Array> {
  const { offset, length } = part ?? { offset: 0, length: Number.POSITIVE_INFINITY };
  let at = 0;
  const requested = (bytes: Uint8Array): readonly Uint8Array[] => {
    const inside = bytes.subarray(Math.max(0, offset - at), offset + length - at);
    at += bytes.length;
    return inside.length === 0 ? [] : [inside];
  };
  for await (const slice of slices) {
    yield* requested(decoder.write(slice));
    if (at >= offset + length) return;
  }
  yield* requested(decoder.end());
}

type Partial = { readonly offset: number; readonly length: number } | null;

const literal = (bytes: Uint8Array): readonly Piece[] => [`{${bytes.length}}\r\n`, bytes];

const cut = (bytes: Uint8Array, part: Partial): Uint8Array =>
  part === null ? bytes : bytes.subarray(part.offset, part.offset + part.length);

function rangeOf(
  { prefix, sizeBytes }: MessageFacts,
  { section }: Extract<ContentItem, { readonly kind: 'section' }>,
  structure: Structure | null,
): ByteRange | null {
  if (structure === null) return { from: 0, to: sizeBytes };
  return sectionRange(structure, prefix.length, { path: section.part, what: whatOf(section.text) });
}

function whatOf(text: string | null): 'all' | 'header' | 'text' | 'mime' {
  if (text === null) return 'all';
  if (text === 'TEXT') return 'text';
  return text === 'MIME' ? 'mime' : 'header';
}

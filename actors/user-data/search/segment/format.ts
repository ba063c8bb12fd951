/**
 * The stored format of a segment, version 1. Integers are little-endian. A document's position is its rank by id, from 0.
 *
 *   header   u8 version, u32 CRC-32 of the remaining header and the table, u32 size of the segment, u32 number of parts
 *   table    for each part: u8 kind, u32 stored size, u32 plain size, u32 CRC-32 of the stored bytes, u32 `wordsAt`
 *   parts    in the order of the table; each is a zstd frame, or plain if its two sizes are equal
 *   padding  zeros, so that the plain sizes add up to at most 8 times the size of the segment
 *
 * The padding lets a caller bound the memory of a merge or a search by stored sizes alone. The kinds of parts are:
 *
 *   ids, number column  an f64 for each document
 *   string column       a u32 for each document (0 for null, or else 1 + its bytes), then all values in UTF-8
 *   words of a field    a line feed, then each distinct word (`words.ts`) in UTF-8 with a line feed, in no defined order
 *   postings of a field one part for each run of words, which starts at byte `wordsAt` of the words. For each word: the gaps
 *                       between the positions of its documents, starting from -1, in LEB128, then a zero byte
 *
 * Every byte is checked before it is used. Any damage, and an unknown version, is the error `segmentDamaged`.
 */
import { constants, zstdDecompressSync } from 'node:zlib';
import { OperationError, refused } from '../../../../runtime/base/errors.ts';
import { crc32 } from '../../../../runtime/codec/checksum.ts';
import { zstdCompressor } from '../../../../runtime/codec/zstd.ts';
import type { NumberColumn, StringColumn, TextField } from '../index-types.ts';

const version = 1;
const checkedFrom = 5;
const headerBytes = 13;
const entryBytes = 17;
const expansionMax = 8;
/** A smaller part would gain too little from zstd. */
const compressedBytesMin = 128;
const compress = zstdCompressor({ params: { [constants.ZSTD_c_compressionLevel]: 3 } });

export const numberColumns = ['arrival', 'date', 'sentDay', 'size', 'isReply', 'hasAttachment'] as const;
export const stringColumns = [
  'from',
  'to',
  'cc',
  'bcc',
  'subject',
  'message-id',
  'in-reply-to',
  'emailId',
  'threadId',
  'order.subject',
  'order.from',
  'order.to',
  'order.cc',
  'order.displayFrom',
  'order.displayTo',
  'order.id',
  'order.references',
] as const;
export const textFields = ['content', 'header', 'attachment'] as const;

export type PartKind = 'ids' | NumberColumn | StringColumn | `${TextField}.${'words' | 'postings'}`;

/** The index of a kind is stored, so a change to these lists needs a new version. */
const kinds = [
  'ids',
  ...numberColumns,
  ...stringColumns,
  ...textFields.flatMap((field) => [`${field}.words`, `${field}.postings`] as const),
] as const;

export interface Part {
  readonly kind: PartKind;
  readonly offset: number;
  readonly storedBytes: number;
  readonly plainBytes: number;
  readonly checksum: number;
  readonly wordsAt: number;
}

export const isSegmentDamaged = (error: unknown): boolean =>
  error instanceof OperationError && error.code === 'segmentDamaged';

const damaged = (reason: string): OperationError =>
  refused('segmentDamaged', {
    problem: `A segment of the search index cannot be read: ${reason}.`,
    fix: 'wait until the index is rebuilt from the messages.',
  });

export const bufferOf = (view: ArrayBufferView): Buffer => Buffer.from(view.buffer, view.byteOffset, view.byteLength);

/** Compresses each part as it is added, so that only one is held in plain form. */
export class SegmentWriter {
  readonly #entries: Buffer[] = [];
  readonly #parts: Buffer[] = [];
  #plainBytes = 0;
  #sizeBytes = headerBytes;

  add(kind: PartKind, plain: Buffer, wordsAt = 0): void {
    const packed = plain.length < compressedBytesMin ? plain : compress(plain);
    // A copy, because the frame is a view of a buffer of the plain size.
    const stored = packed.length < plain.length ? Buffer.from(packed) : plain;
    const entry = Buffer.alloc(entryBytes);
    entry[0] = kinds.indexOf(kind);
    entry.writeUInt32LE(stored.length, 1);
    entry.writeUInt32LE(plain.length, 5);
    entry.writeUInt32LE(crc32(stored), 9);
    entry.writeUInt32LE(wordsAt, 13);
    this.#entries.push(entry);
    this.#parts.push(stored);
    this.#plainBytes += plain.length;
    this.#sizeBytes += entryBytes + stored.length;
  }

  finish(): Uint8Array {
    const sizeBytes = Math.max(this.#sizeBytes, Math.ceil(this.#plainBytes / expansionMax));
    const segment = Buffer.concat([Buffer.alloc(headerBytes), ...this.#entries, ...this.#parts], sizeBytes);
    segment[0] = version;
    segment.writeUInt32LE(sizeBytes, 5);
    segment.writeUInt32LE(this.#entries.length, 9);
    segment.writeUInt32LE(crc32(segment.subarray(checkedFrom, tableEndOf(segment, sizeBytes))), 1);
    return segment;
  }
}

/** @param head the first bytes of a segment */
export function tableEndOf(head: Buffer, sizeBytes: number): number {
  if (head.length < headerBytes) throw damaged('its header is incomplete');
  if (head[0] !== version) throw damaged(`its version ${head[0]} is unknown`);
  const end = headerBytes + head.readUInt32LE(9) * entryBytes;
  if (head.readUInt32LE(5) !== sizeBytes || end > sizeBytes) throw damaged('its size is wrong');
  return end;
}

export function decodeTable(head: Buffer, sizeBytes: number): Part[] {
  const end = tableEndOf(head, sizeBytes);
  if (head.length < end || crc32(head.subarray(checkedFrom, end)) !== head.readUInt32LE(1))
    throw damaged('the checksum of its table is wrong');
  const view = new DataView(head.buffer, head.byteOffset, end);
  const table: Part[] = [];
  for (let at = headerBytes, offset = end; at < end; at += entryBytes) {
    const storedBytes = view.getUint32(at + 1, true);
    table.push({
      kind: kinds[head[at]!]!,
      offset,
      storedBytes,
      plainBytes: view.getUint32(at + 5, true),
      checksum: view.getUint32(at + 9, true),
      wordsAt: view.getUint32(at + 13, true),
    });
    offset += storedBytes;
  }
  return table;
}

export const partOf = (table: readonly Part[], kind: PartKind): Part => table.find((part) => part.kind === kind)!;

export const postingsOf = (table: readonly Part[], field: TextField): Part[] => {
  const kind = `${field}.postings` as const;
  return table.filter((part) => part.kind === kind);
};

/**
 * Returns the plain bytes in memory of their own, so that they are aligned and a cache holds nothing else alive.
 * @param range bytes of the segment from `rangeOffset` on
 */
export function decodePart(part: Part, range: Uint8Array, rangeOffset = 0): Buffer {
  const { offset, storedBytes, plainBytes } = part;
  const stored = range.subarray(offset - rangeOffset, offset - rangeOffset + storedBytes);
  if (stored.length !== storedBytes || crc32(stored) !== part.checksum)
    throw damaged(`the checksum of its part "${part.kind}" is wrong`);
  if (storedBytes === plainBytes) return bufferOf(new Uint8Array(stored));
  // With a spare byte, zlib needs only one output buffer.
  const chunkSize = plainBytes + 1;
  const plain = zstdDecompressSync(stored, { chunkSize, maxOutputLength: plainBytes });
  return plain.buffer.byteLength > chunkSize ? bufferOf(new Uint8Array(plain)) : plain;
}

export const encodeNumbers = (values: readonly number[]): Buffer => bufferOf(new Float64Array(values));

export const decodeNumbers = (plain: Buffer): Float64Array =>
  new Float64Array(plain.buffer, plain.byteOffset, plain.length / 8);

export function encodeStrings(values: readonly (string | null)[]): Buffer {
  const sizes = new Uint32Array(values.map((value) => (value === null ? 0 : 1 + Buffer.byteLength(value))));
  return Buffer.concat([bufferOf(sizes), Buffer.from(values.map((value) => value?.toWellFormed()).join(''))]);
}

export function decodeStrings(plain: Buffer, count: number, positions?: Uint32Array): (string | null)[] {
  const sizes = new Uint32Array(plain.buffer, plain.byteOffset, count);
  const starts = new Uint32Array(count + 1).fill(sizes.byteLength, 0, 1);
  for (let at = 0; at < count; at++) starts[at + 1] = starts[at]! + Math.max(0, sizes[at]! - 1);
  const values: (string | null)[] = [];
  for (const at of positions ?? sizes.keys())
    values.push(sizes[at] === 0 ? null : plain.toString('utf8', starts[at], starts[at + 1]));
  return values;
}

/** Returns the positions of the values of a string column that contain `needle`, without decoding them. */
export function searchStrings(plain: Buffer, count: number, needle: Buffer): Uint32Array {
  const sizes = new Uint32Array(plain.buffer, plain.byteOffset, count);
  const positions: number[] = [];
  for (let position = 0, at = sizes.byteLength, hit = -1; position < count; position++) {
    if (sizes[position] === 0) continue;
    if (hit < at) hit = plain.indexOf(needle, at);
    if (hit < 0) break;
    at += sizes[position]! - 1;
    if (hit + needle.length <= at) positions.push(position);
  }
  return new Uint32Array(positions);
}

/** Visits the positions of the word whose postings start at `at`, and returns the start of the next word's. */
export function readPostings(plain: Buffer, at: number, visit: (position: number) => void): number {
  let position = -1;
  for (let byte = plain[at++], shift = 0; byte; byte = plain[at++]) {
    position += (byte & 0x7f) << shift;
    shift = byte < 0x80 ? 0 : shift + 7;
    if (shift === 0) visit(position);
  }
  return at;
}

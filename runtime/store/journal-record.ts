/**
 * The format of a journal file. The header holds the last acknowledged sequence number. Records start at `firstRecordAt`, and
 * each holds the ops of one durable write.
 *
 *     record:  magic 4 | crc32 of the rest 4 | journal id 8 | sequence 8 | payload bytes 4 | ops 4 | payload | zeros to 512
 *     op:      key bytes 2 | value bytes + 1, or 0 for a deletion 4 | key | value
 *
 * Numbers are little-endian. Records start at multiples of `alignBytes`, so that a record after a damaged one can be found.
 * The journal ID is random and never disclosed, so the content of a message cannot pass for a record.
 *
 * A record decodes only if it is intact and belongs to this journal. File I/O is in `journal-file.ts`; gaps are handled by
 * `journal-recovery.ts`.
 */
import { crc32 } from '../codec/checksum.ts';
import type { RowKey } from './keys.ts';
import type { StoreOp } from './store.ts';

export const alignBytes = 512;
/** The header has its own page, because it is rewritten often and a torn write must not damage a record. */
export const firstRecordAt = 4096;
const magic = 0x31_4a_50_52;
const acknowledgedMagic = 0x32_4a_50_52;
const acknowledgedBytes = 24;
const headerBytes = 32;
const summedFrom = 8;
const opHeaderBytes = 6;
const wordBits = 2 ** 32;

export interface JournalRecord {
  readonly sequence: number;
  /** Values are views of the source buffer. Decoded on access, because most records are already in the tree. */
  readonly ops: readonly StoreOp[];
  /** The size including padding. */
  readonly bytes: number;
}

/** Returns the size of a record with these ops, including padding. */
export function recordBytes(ops: readonly StoreOp[]): number {
  let bytes = headerBytes;
  for (const { key, value } of ops) bytes += opHeaderBytes + key.length + (value?.byteLength ?? 0);
  return Math.ceil(bytes / alignBytes) * alignBytes;
}

/**
 * Fills `target`, which has `recordBytes(ops)` bytes.
 * @param id 8 bytes
 * @returns the same ops with values that are views of `target`
 */
export function encodeRecord(target: Buffer, id: Uint8Array, sequence: number, ops: readonly StoreOp[]): StoreOp[] {
  const kept: StoreOp[] = [];
  let at = headerBytes;
  for (const { key, value } of ops) {
    target.writeUInt16LE(key.length, at);
    target.writeUInt32LE(value === null ? 0 : value.byteLength + 1, at + 2);
    at += opHeaderBytes;
    at += target.write(key, at, 'latin1');
    if (value === null) {
      kept.push({ key, value });
      continue;
    }
    target.set(value, at);
    kept.push({ key, value: target.subarray(at, at + value.byteLength) });
    at += value.byteLength;
  }
  target.writeUInt32LE(magic, 0);
  target.set(id, 8);
  writeSequence(target, sequence, 16);
  target.writeUInt32LE(at - headerBytes, 24);
  target.writeUInt32LE(ops.length, 28);
  target.writeUInt32LE(crc32(target.subarray(summedFrom, at)), 4);
  target.fill(0, at);
  return kept;
}

/**
 * Returns the first offset from `at` that has the header of a record after `applied`, or `source.length` if there is none. The
 * record may be damaged. Startup tests thousands of offsets before V8 has optimized anything, so one byte is compared first.
 * @param at a multiple of `alignBytes`
 */
export function nextRecordAt(source: Buffer, at: number, id: Uint8Array, applied: number): number {
  const firstByte = magic & 0xff;
  for (let place = at; place + headerBytes <= source.length; place += alignBytes) {
    if (source[place] !== firstByte || !isRecordOf(source, place, id)) continue;
    if (readSequence(source, place + 16) > applied) return place;
  }
  return source.length;
}

/** Returns the record at `at`, or null if no intact record of this journal starts there. */
export function decodeRecord(source: Buffer, at: number, id: Uint8Array): JournalRecord | null {
  if (at + headerBytes > source.length || !isRecordOf(source, at, id)) return null;
  const payloadBytes = source.readUInt32LE(at + 24);
  const end = at + headerBytes + payloadBytes;
  if (end > source.length || crc32(source.subarray(at + summedFrom, end)) !== source.readUInt32LE(at + 4)) return null;
  return {
    sequence: readSequence(source, at + 16),
    bytes: Math.ceil((end - at) / alignBytes) * alignBytes,
    get ops() {
      return decodeOps(source, at + headerBytes, source.readUInt32LE(at + 28));
    },
  };
}

const isRecordOf = (source: Buffer, at: number, id: Uint8Array): boolean =>
  source.readUInt32LE(at) === magic && source.compare(id, 0, id.length, at + 8, at + 16) === 0;

/** Encodes the file header, which states that all records up to `sequence` are durable and acknowledged. */
export function encodeAcknowledged(target: Buffer, id: Uint8Array, sequence: number): Buffer {
  target.writeUInt32LE(acknowledgedMagic, 0);
  target.set(id, 8);
  writeSequence(target, sequence, 16);
  target.writeUInt32LE(crc32(target.subarray(summedFrom, acknowledgedBytes)), 4);
  return target.subarray(0, acknowledgedBytes);
}

/** Returns 0 if there is no valid header. The header is not flushed, so a power loss may leave an older one or none. */
export function decodeAcknowledged(source: Buffer, id: Uint8Array): number {
  if (source.length < acknowledgedBytes || source.readUInt32LE(0) !== acknowledgedMagic) return 0;
  if (source.compare(id, 0, id.length, 8, 16) !== 0) return 0;
  if (crc32(source.subarray(summedFrom, acknowledgedBytes)) !== source.readUInt32LE(4)) return 0;
  return readSequence(source, 16);
}

function writeSequence(target: Buffer, sequence: number, at: number): void {
  target.writeUInt32LE(sequence % wordBits, at);
  target.writeUInt32LE(Math.floor(sequence / wordBits), at + 4);
}

function readSequence(source: Buffer, at: number): number {
  return source.readUInt32LE(at) + source.readUInt32LE(at + 4) * wordBits;
}

function decodeOps(source: Buffer, from: number, count: number): StoreOp[] {
  const ops: StoreOp[] = [];
  let at = from;
  for (let i = 0; i < count; i++) {
    const keyEnd = at + opHeaderBytes + source.readUInt16LE(at);
    const marked = source.readUInt32LE(at + 2);
    const key = source.toString('latin1', at + opHeaderBytes, keyEnd) as RowKey;
    at = marked === 0 ? keyEnd : keyEnd + marked - 1;
    ops.push({ key, value: marked === 0 ? null : source.subarray(keyEnd, at) });
  }
  return ops;
}

/**
 * The format of a journal file. The header holds the last acknowledged sequence number. Records start at `firstRecordAt`, and
 * each holds the ops of one durable write.
 *
 *     record:  magic 4 | crc32 of the rest 4 | journal id 8 | sequence 8 | payload bytes 4 | ops 4 | payload | zeros to 512
 *     op:      key bytes 2 | value bytes + 1, or 0 for a deletion 4 | key | value
 *
 * From data format 4, the high 4 bits of the key's length hold the op's `codec` + 1, or 0 if it has none.
 *
 * An encrypted record has another magic number, and its payload is one frame (`sealing/frame.ts`) around all ops, bound to the
 * journal ID, the sequence number and the op count.
 *
 * Numbers are little-endian. Records start at multiples of `alignBytes`, so that a record after a damaged one can be found.
 * The journal ID is random and never disclosed, so the content of a message cannot pass for a record.
 *
 * A record decodes only if it is intact and belongs to this journal. File I/O is in `journal-file.ts`; gaps are handled by
 * `journal-recovery.ts`.
 */
import { crc32, crc32OfAll } from '../codec/checksum.ts';
import type { RowKey } from './keys.ts';
import { clearKeyId, type DataKeys, decodeFrame, encodeFrame, keyIdOf } from './sealing/frame.ts';
import type { StoreOp } from './store.ts';

export const alignBytes = 512;
/** The header has its own page, because it is rewritten often and a torn write must not damage a record. */
export const firstRecordAt = 4096;
const magic = 0x31_4a_50_52;
const acknowledgedMagic = 0x32_4a_50_52;
const sealedMagic = 0x33_4a_50_52;
const acknowledgedBytes = 24;
const headerBytes = 32;
const summedFrom = 8;
const opHeaderBytes = 6;
const keyLengthBits = 12;
/** Smaller values cost less to copy than to write separately. */
const outlinedValueBytesMin = 16 * 1024;
const wordBits = 2 ** 32;

export interface JournalRecord {
  readonly sequence: number;
  /** Values are views of the source buffer. Decoded on access, because most records are already in the tree. */
  readonly ops: readonly StoreOp[];
  readonly isSealed: boolean;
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
  const kept = layOut(target, id, sequence, ops, (value, at) => target.set(value, at));
  target.writeUInt32LE(crc32(target.subarray(summedFrom, payloadEnd(target))), 4);
  return kept;
}

export interface OutlinedRecord {
  /** As the result of `encodeRecord`. The large values are undefined until `fill` has run. */
  readonly ops: readonly StoreOp[];
  /** The bytes of the record, as views of the target and of the caller's large values. */
  readonly pieces: readonly Uint8Array[];
  /** Copies the large values, after which the target is the record. It changes none of the pieces. */
  fill(): void;
}

/** Like `encodeRecord`, but the record can be written before its large values are copied. */
export function outlineRecord(
  target: Buffer,
  id: Uint8Array,
  sequence: number,
  ops: readonly StoreOp[],
): OutlinedRecord {
  const large: (readonly [value: Uint8Array, at: number])[] = [];
  const summed: Uint8Array[] = [];
  let from = summedFrom;
  const kept = layOut(target, id, sequence, ops, (value, at) => {
    if (value.byteLength < outlinedValueBytesMin) return target.set(value, at);
    large.push([value, at]);
    summed.push(target.subarray(from, at), value);
    from = at + value.byteLength;
  });

  const end = payloadEnd(target);
  summed.push(target.subarray(from, end));
  target.writeUInt32LE(crc32OfAll(summed), 4);
  return {
    ops: kept,
    pieces: [target.subarray(0, summedFrom), ...summed, target.subarray(end)],
    fill: () => large.forEach(([value, at]) => target.set(value, at)),
  };
}

const payloadEnd = (record: Buffer): number => headerBytes + record.readUInt32LE(24);

/** Writes all of a record but its checksum and its values. */
function layOut(
  target: Buffer,
  id: Uint8Array,
  sequence: number,
  ops: readonly StoreOp[],
  place: (value: Uint8Array, at: number) => void,
): StoreOp[] {
  const kept: StoreOp[] = [];
  let at = headerBytes;
  for (const { key, value, codec } of ops) {
    target.writeUInt16LE(key.length | (((codec ?? -1) + 1) << keyLengthBits), at);
    target.writeUInt32LE(value === null ? 0 : value.byteLength + 1, at + 2);
    at += opHeaderBytes;
    at += target.write(key, at, 'latin1');
    if (value === null) {
      kept.push({ key, value });
      continue;
    }
    place(value, at);
    const placed = target.subarray(at, at + value.byteLength);
    kept.push(codec === undefined ? { key, value: placed } : { key, value: placed, codec });
    at += value.byteLength;
  }
  target.writeUInt32LE(magic, 0);
  target.set(id, 8);
  writeSequence(target, sequence, 16);
  target.writeUInt32LE(at - headerBytes, 24);
  target.writeUInt32LE(ops.length, 28);
  target.fill(0, at);
  return kept;
}

/** Returns the encrypted form of a record that `encodeRecord` has filled. */
export function sealRecord(record: Buffer, keyId: number, keys: DataKeys): Buffer {
  const bytes = record.subarray(headerBytes, payloadEnd(record));
  const frame = encodeFrame(contextOf(record, 0), { codec: 0, bytes }, keyId, keys);
  const end = headerBytes + frame.byteLength;
  const sealed = Buffer.allocUnsafe(Math.ceil(end / alignBytes) * alignBytes);
  record.copy(sealed, 0, 0, headerBytes);
  sealed.set(frame, headerBytes);
  sealed.writeUInt32LE(sealedMagic, 0);
  sealed.writeUInt32LE(frame.byteLength, 24);
  sealed.writeUInt32LE(crc32(sealed.subarray(summedFrom, end)), 4);
  return sealed.fill(0, end);
}

/** The associated data of a record. No row key starts with U+0000, so a record never passes for a row. */
const contextOf = (source: Buffer, at: number): string =>
  `\0${source.toString('latin1', at + 8, at + 24)}${source.readUInt32LE(at + 28)}`;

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
export function decodeRecord(source: Buffer, at: number, id: Uint8Array, keys?: DataKeys): JournalRecord | null {
  if (at + headerBytes > source.length || !isRecordOf(source, at, id)) return null;
  const payloadBytes = source.readUInt32LE(at + 24);
  const end = at + headerBytes + payloadBytes;
  if (end > source.length || crc32(source.subarray(at + summedFrom, end)) !== source.readUInt32LE(at + 4)) return null;
  const isSealed = source.readUInt32LE(at) === sealedMagic;
  const stored = source.subarray(at + headerBytes, end);
  const payload = isSealed ? keys && openPayload(contextOf(source, at), stored, keys) : stored;
  if (payload === undefined) return null;
  return {
    sequence: readSequence(source, at + 16),
    isSealed,
    bytes: Math.ceil((end - at) / alignBytes) * alignBytes,
    get ops() {
      return decodeOps(payload, source.readUInt32LE(at + 28));
    },
  };
}

function openPayload(context: string, frame: Buffer, keys: DataKeys): Buffer | undefined {
  const bytes = keyIdOf(frame) === clearKeyId ? undefined : decodeFrame(context, frame, keys)?.bytes;
  return bytes && Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function isRecordOf(source: Buffer, at: number, id: Uint8Array): boolean {
  const found = source.readUInt32LE(at);
  return (found === magic || found === sealedMagic) && source.compare(id, 0, id.length, at + 8, at + 16) === 0;
}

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

function decodeOps(source: Buffer, count: number): StoreOp[] {
  const ops: StoreOp[] = [];
  let at = 0;
  for (let i = 0; i < count; i++) {
    const keyField = source.readUInt16LE(at);
    const codec = (keyField >> keyLengthBits) - 1;
    const keyEnd = at + opHeaderBytes + (keyField % (1 << keyLengthBits));
    const marked = source.readUInt32LE(at + 2);
    const key = source.toString('latin1', at + opHeaderBytes, keyEnd) as RowKey;
    at = marked === 0 ? keyEnd : keyEnd + marked - 1;
    const value = marked === 0 ? null : source.subarray(keyEnd, at);
    ops.push(codec < 0 ? { key, value } : { key, value, codec });
  }
  return ops;
}

/**
 * Rows in the form in which the tree stores them. The leader of a delivery compresses its rows once, so the entry is smaller and no
 * replica compresses them again at its checkpoint.
 */
import { keyspace, type RowKey } from '../keys.ts';
import { damagedValue } from '../sealing/frame.ts';
import type { StoreOp } from '../store.ts';
import { compressRow, decompressRow } from './row-codec.ts';

/** Codec IDs are stored in frames, and never change their meaning. */
export const rowCodec = 4;
/** Shorter rows consist mostly of a checksum, IDs and numbers, and would shrink by a few bytes. */
const rowBytesMin = 80;

/** Log and dedup rows are soon deleted or overwritten, so compressing them would cost CPU and save nothing that lasts. */
export function isCompressibleRow({ key, value, codec }: StoreOp): boolean {
  if (value === null || value.byteLength < rowBytesMin || codec !== undefined) return false;
  return !key.startsWith(keyspace.body) && !key.startsWith(keyspace.log) && !key.startsWith(keyspace.dedup);
}

/** @param isChanging true for a row that is likely to be overwritten before a checkpoint, and therefore stays as it is */
export function compressedRows(ops: readonly StoreOp[], isChanging: (key: RowKey) => boolean): StoreOp[] {
  return ops.map((op) => {
    const value = isCompressibleRow(op) && !isChanging(op.key) ? compressRow(op.key, op.value!) : undefined;
    return value === undefined ? op : { key: op.key, value, codec: rowCodec };
  });
}

/** Bytes that do not decompress yield a value that fails every checksum. */
export const originalRow = (key: RowKey, compressed: Uint8Array): Uint8Array =>
  decompressRow(key, compressed) ?? damagedValue;

/** Undoes `compressedRows`. */
export const originalRows = (ops: readonly StoreOp[]): StoreOp[] =>
  ops.map((op) => (op.codec === rowCodec ? { key: op.key, value: originalRow(op.key, op.value!) } : op));

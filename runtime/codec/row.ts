/**
 * A stored row: `[crc32 of the rest, 4 bytes big-endian][version, 1 byte][msgpack]`.
 *
 * LMDB has no checksums, so each row carries one; a version lets an old row be upgraded when it is read.
 */
import { crc32From } from './checksum.ts';
import { type PackBuffer, packAgain, packBehind, unpackBehind } from './codec.ts';

export const rowHeaderBytes = 5;

/** A row differs from what was written, because of disk corruption or a bug. The caller decides what that affects. */
export class CorruptRowError extends Error {
  override readonly name = 'CorruptRowError';
}

export interface Row {
  readonly version: number;
  readonly value: unknown;
}

/** @param version 0 … 255 */
export function encodeRow(version: number, value: unknown): Uint8Array {
  return sealRow(version, packBehind(rowHeaderBytes, value));
}

/** As `encodeRow`, for large rows made one after another: the bytes are overwritten by the next call with that buffer. */
export function encodeRowAgain(version: number, value: unknown, into?: PackBuffer): Uint8Array {
  return sealRow(version, packAgain(rowHeaderBytes, value, into));
}

/** Fills the header in front of what was packed. */
export function sealRow(version: number, row: Uint8Array): Uint8Array {
  row[4] = version;
  const sum = crc32From(row, 4);
  row[0] = sum >>> 24;
  row[1] = sum >>> 16;
  row[2] = sum >>> 8;
  row[3] = sum;
  return row;
}

/** @throws {CorruptRowError} */
export function decodeRow(row: Uint8Array): Row {
  requireIntact(row);
  try {
    return { version: row[4] as number, value: unpackBehind(rowHeaderBytes, row) };
  } catch (cause) {
    throw new CorruptRowError('a row with a valid checksum cannot be decoded', { cause });
  }
}

/** The payload of a row, as a view of its bytes. @throws {CorruptRowError} */
export function openRow(row: Uint8Array): Uint8Array {
  requireIntact(row);
  return row.subarray(rowHeaderBytes);
}

/** @throws {CorruptRowError} */
export function requireIntact(row: Uint8Array): void {
  if (row.byteLength < rowHeaderBytes) throw new CorruptRowError(`a row of ${row.byteLength} bytes is too short`);
  const stored = ((row[0]! << 24) | (row[1]! << 16) | (row[2]! << 8) | row[3]!) >>> 0;
  if (crc32From(row, 4) !== stored) throw new CorruptRowError('the checksum of a row does not match its bytes');
}

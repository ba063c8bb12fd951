/**
 * CRC-32 (ISO 3309) of rows, entries, bodies and records, and the only importer of @node-rs/crc32. It gives the same results
 * as `node:zlib`, but is faster because it uses CPU instructions.
 */
import { crc32 as sumOf } from '@node-rs/crc32';

/** @returns 0 … 2^32 - 1 */
export const crc32 = (bytes: Uint8Array): number => sumOf(bytes);

/** Returns the CRC-32 of the pieces, as if they were joined. */
export const crc32OfAll = (pieces: readonly Uint8Array[]): number =>
  pieces.reduce((sum, piece) => sumOf(piece, sum), 0);

const polynomial = 0xedb88320;

/** Multiplies two polynomials modulo that of the CRC. The highest bit is the coefficient of x^0. */
function multiply(some: number, other: number): number {
  let product = 0;
  for (let bits = some, shifted = other; bits !== 0; bits <<= 1) {
    product ^= shifted & (bits >> 31);
    shifted = (shifted >>> 1) ^ (polynomial & -(shifted & 1));
  }
  return product;
}

/** Returns the CRC-32 of two joined pieces from those of the pieces, without reading them again. */
export function joinedCrc32(first: number, second: number, secondBytes: number): number {
  // Each byte that follows multiplies the first sum by x^8.
  let sum = first | 0;
  for (let bytes = secondBytes, power = 1 << 23; bytes !== 0 && sum !== 0; bytes >>>= 1) {
    if (bytes & 1) sum = multiply(power, sum);
    power = multiply(power, power);
  }
  return (sum ^ second) >>> 0;
}

/** Up to this size, a loop takes less time than a view and a native call. */
const loopBytesMax = 128;
const remainders = Int32Array.from({ length: 256 }, (_, byte) => {
  let remainder = byte;
  for (let bit = 0; bit < 8; bit++) remainder = (remainder >>> 1) ^ (remainder & 1 ? polynomial : 0);
  return remainder;
});

/** Returns the CRC-32 of the bytes from `start` on. */
export function crc32From(bytes: Uint8Array, start: number): number {
  const { length } = bytes;
  if (length > loopBytesMax) return sumOf(bytes.subarray(start));

  let sum = -1;
  for (let at = start; at < length; at++) sum = (sum >>> 8) ^ remainders[(sum ^ bytes[at]!) & 0xff]!;
  return ~sum >>> 0;
}

/**
 * CRC-32 (ISO 3309) of rows, entries, bodies and records, and the only importer of @node-rs/crc32. It gives the same results
 * as `node:zlib`, but is faster because it uses CPU instructions.
 */
import { crc32 as sumOf } from '@node-rs/crc32';

/** @returns 0 … 2^32 - 1 */
export const crc32 = (bytes: Uint8Array): number => sumOf(bytes);

/**
 * CRC-32 (ISO 3309) of rows, entries, bodies and records: the only importer of @node-rs/crc32.
 *
 * The same sums as `node:zlib` makes from tables, by the processor's own instructions: 1.6 us for 10 KiB, not 4.2.
 */
import { crc32 as sumOf } from '@node-rs/crc32';

/** @returns 0 … 2^32 - 1 */
export const crc32 = (bytes: Uint8Array): number => sumOf(bytes);

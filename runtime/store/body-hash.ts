/** The hash that identifies a body, and a checksum that saves computing it again on each node. */
import { hash } from 'node:crypto';
import { crc32 } from '../codec/checksum.ts';

/** SHA-256 as base64url: 43 characters. */
export function bodyHash(bytes: Uint8Array): string {
  return hash('sha256', bytes, 'base64url');
}

/** A CRC-32 that covers a body and its hash. It shows that neither has changed since `hashBody`, at a fraction of the cost. */
export function bodyChecksum(hash: string, bytes: Uint8Array): number {
  return coveringHash(crc32(bytes), hash);
}

/** Returns the `bodyChecksum` of bytes whose CRC-32 is `sum`. */
export const coveringHash = (sum: number, hash: string): number => (sum ^ crc32(Buffer.from(hash))) >>> 0;

/** Returns the `bodyHash` and the `bodyChecksum`. */
export function hashBody(bytes: Uint8Array): { readonly hash: string; readonly checksum: number } {
  // Computed first, so that bytes that are corrupted after their hash never get a valid checksum.
  const sum = crc32(bytes);
  const hash = bodyHash(bytes);
  return { hash, checksum: coveringHash(sum, hash) };
}

/**
 * Returns the `bodyChecksum` of bytes that match their hash, and null for others.
 * @param known the checksum from the thread or node that hashed them. If it is right, they are not hashed again.
 */
export function verifyBody(hash: string, bytes: Uint8Array, known?: number | null): number | null {
  // Computed first, so that corruption between the two steps fails the hash.
  const checksum = bodyChecksum(hash, bytes);
  return checksum === known || bodyHash(bytes) === hash ? checksum : null;
}

/** The fields that delivery adds to the prefix of a copy, for what the standard ones leave out. They count nowhere else in a message. */
import { digest } from './fingerprint.ts';

/** Names what put the copy into Junk: an inspector, `score` or `sieve`. */
export const junkField = 'X-Ringpost-Junk';

/** Present if a valid DKIM signature covered both fields of RFC 8058. */
export const oneClickField = 'X-Ringpost-One-Click';

/** Ends the prefix of a copy in which the owner's script has changed an author, or a field that vouches for one. */
export const authorEditedLine = 'X-Ringpost-Edited: author\r\n';

/** The value of `oneClickField`. It no longer matches if a filter changes the URL. @param value of List-Unsubscribe, in Latin-1 */
export const oneClickStamp = (value: string): string => digest([value.replace(/[ \t\r\n]+/g, '')]).slice(0, 22);

export function withJunkField(prefix: Uint8Array, cause: string): Uint8Array {
  // Not a pooled Buffer, because sending that to another thread would copy the entire pool.
  return new Uint8Array(Buffer.concat([prefix, Buffer.from(`${junkField}: ${cause}\r\n`)]));
}

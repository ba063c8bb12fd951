/** Reads the stream of a message that is submitted over SMTP or as a raw message. */
import { firstFieldValue } from './header-fields.ts';

const fieldName = 'x-ringpost-stream';

/** Returns the first `X-Ringpost-Stream` value in lower case. Null if there is none, or if it is not a single word. */
export function streamOf(bytes: Uint8Array): string | null {
  const value = firstFieldValue(bytes, fieldName)?.toLowerCase() ?? '';
  return /^[\w.-]{1,64}$/.test(value) ? value : null;
}

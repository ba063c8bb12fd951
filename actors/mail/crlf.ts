/** Converts line ends to CRLF (RFC 5321 §2.3.8). Servers can disagree on where a message with a bare CR or LF ends. */

const carriageReturn = 0x0d;
const lineFeed = 0x0a;

/** Each CR, LF, CRLF or CR CR LF (a CRLF that was converted twice) as CRLF. The bytes themselves where they are so already. */
export function withCrlf(bytes: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer> {
  let length = bytes.length;
  let isChanged = false;
  for (let at = 0; at < bytes.length; at++) {
    if (bytes[at] !== carriageReturn && bytes[at] !== lineFeed) continue;
    const endBytes = lineEndBytes(bytes, at);
    isChanged ||= endBytes !== 2;
    length += 2 - endBytes;
    at += endBytes - 1;
  }
  if (!isChanged) return bytes;
  const whole = new Uint8Array(length);
  let to = 0;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at] as number;
    if (byte !== carriageReturn && byte !== lineFeed) {
      whole[to++] = byte;
      continue;
    }
    at += lineEndBytes(bytes, at) - 1;
    whole[to++] = carriageReturn;
    whole[to++] = lineFeed;
  }
  return whole;
}

/** Length of the line end that starts at `at`. */
function lineEndBytes(bytes: Uint8Array, at: number): number {
  if (bytes[at] === lineFeed) return 1;
  if (bytes[at + 1] === lineFeed) return 2;
  return bytes[at + 1] === carriageReturn && bytes[at + 2] === lineFeed ? 3 : 1;
}

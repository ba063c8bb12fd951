/**
 * Encodes a message for DATA (RFC 5321 §4.5.2), without the final dot, or for BDAT.
 *
 * Every line ends with CRLF and no bare CR or LF remains, so a later server cannot find a false end of data (SMTP smuggling).
 * Leading dots are doubled for DATA. The input may be split anywhere.
 */
import { isAscii } from 'node:buffer';
import { plainLinesOf } from '../../mail/line-ends.ts';

const lineFeed = 0x0a;
const carriageReturn = 0x0d;
const dot = 0x2e;

export class WireBytes {
  #isLineStart = true;
  /** The last byte was a CR whose LF may still come. */
  #isAfterCr = false;
  /** The byte that is doubled at the start of a line, or -1 for none. */
  readonly #doubled: number;

  constructor(isDotStuffed = true) {
    this.#doubled = isDotStuffed ? dot : -1;
  }

  /** The bytes themselves where nothing has to change. */
  next(piece: Uint8Array): Uint8Array {
    const extra = this.#extra(piece);
    if (extra === 0) {
      this.#remember(piece);
      return piece;
    }
    const out = new Uint8Array(piece.length + extra);
    let to = 0;
    for (let at = 0; at < piece.length; at++) {
      const byte = piece[at]!;
      if (this.#isAfterCr && byte !== lineFeed) {
        out[to++] = lineFeed;
        this.#isLineStart = true;
      }
      if (byte === lineFeed && !this.#isAfterCr) out[to++] = carriageReturn;
      if (byte === this.#doubled && this.#isLineStart) out[to++] = dot;
      out[to++] = byte;
      this.#isLineStart = byte === lineFeed;
      this.#isAfterCr = byte === carriageReturn;
    }
    return out;
  }

  /** What is missing at the end for a whole last line. */
  end(): string {
    if (this.#isAfterCr) return '\n';
    return this.#isLineStart ? '' : '\r\n';
  }

  #remember(piece: Uint8Array): void {
    if (piece.length === 0) return;
    this.#isLineStart = piece[piece.length - 1] === lineFeed;
    this.#isAfterCr = piece[piece.length - 1] === carriageReturn;
  }

  /** Bytes that have to be put in. */
  #extra(piece: Uint8Array): number {
    const bytes = Buffer.from(piece.buffer, piece.byteOffset, piece.byteLength);
    if (bytes.length === 0) return 0;
    let extra = 0;
    if (this.#isLineStart && bytes[0] === this.#doubled) extra++;
    if (this.#isAfterCr && bytes[0] !== lineFeed) extra += bytes[0] === this.#doubled ? 2 : 1;
    // The lines in this range need no change. In most messages, those are all but the first and the last.
    const plainFrom = bytes.indexOf(lineFeed) + 1;
    const plainTo = plainFrom === 0 ? 0 : plainLinesOf(bytes, 0)(plainFrom, bytes.length);
    for (let at = plainFrom - 1; at >= 0; at = bytes.indexOf(lineFeed, Math.max(at + 1, plainTo - 1))) {
      const isAfterCr = at === 0 ? this.#isAfterCr : bytes[at - 1] === carriageReturn;
      if (!isAfterCr) extra++;
      if (bytes[at + 1] === this.#doubled) extra++;
    }
    for (let at = bytes.indexOf(carriageReturn); at >= 0; at = bytes.indexOf(carriageReturn, at + 1)) {
      if (at >= plainFrom && at < plainTo) at = plainTo - 1;
      else if (at + 1 < bytes.length && bytes[at + 1] !== lineFeed) extra += bytes[at + 1] === this.#doubled ? 2 : 1;
    }
    return extra;
  }
}

/** Whether BODY=8BITMIME (RFC 6152) has to be said. */
export function has8Bit(bytes: Uint8Array): boolean {
  return !isAscii(bytes);
}

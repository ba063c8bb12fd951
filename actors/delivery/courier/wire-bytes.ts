/**
 * Encodes a message for DATA (RFC 5321 §4.5.2), without the final dot, or for BDAT, in one pass. The input may be split anywhere.
 *
 * Every line ends with CRLF and no bare CR or LF remains, so a later server cannot find a false end of data (SMTP smuggling).
 * Leading dots are doubled for DATA.
 *
 * Lines over 998 bytes are broken by CRLF and a space (§4.5.3.1.6). This is for forwarded mail, which is stored as it arrived.
 * Submitted mail has no long lines: they are removed without loss before it is signed (`mail/long-lines.ts`). From the start of
 * signed content on, no line is broken, because the recipient would see a forged message.
 */
import { isAscii } from 'node:buffer';
import { plainBytesMax, plainBytesOf } from '../../mail/line-ends.ts';
import { lineBytesMax, signedContentAt, signedSearchBytes } from '../../mail/long-lines.ts';

const lineFeed = 0x0a;
const carriageReturn = 0x0d;
const space = 0x20;
const dot = 0x2e;
/** Up to this size, a loop copies faster than a native call. */
const loopBytesMax = 32;
/** Bytes that are encoded one by one between two skips. They reach past the place for which a skip has stopped. */
const stepBytes = 48;
/**
 * The start of a message, which must stay readable until its end is encoded. It is searched for signed content, with space for the
 * fields and encodings that were added after the search at submission.
 */
export const keptStartBytes: number = 4 * signedSearchBytes;

export class WireBytes {
  /** The length of the current line, without a doubled dot. */
  #column = 0;
  /** The last byte was a CR whose LF may still come. */
  #isAfterCr = false;
  /** The byte that is doubled at the start of a line, or -1 for none. */
  readonly #doubled: number;
  /** Infinite in signed content. */
  #lineBytesMax: number = lineBytesMax;
  /** The size of the pieces before the current one. */
  #passedBytes = 0;
  readonly #start: Buffer[] = [];
  /** Undefined until a line is too long. */
  #signedAt: number | undefined;

  constructor(isDotStuffed = true) {
    this.#doubled = isDotStuffed ? dot : -1;
  }

  /** Returns the piece itself if nothing has to change. Runs of ordinary bytes are skipped in bulk. */
  next(piece: Uint8Array): Uint8Array {
    const bytes = Buffer.from(piece.buffer, piece.byteOffset, piece.byteLength);
    if (this.#passedBytes < keptStartBytes) {
      this.#start.push(bytes.subarray(0, keptStartBytes - this.#passedBytes));
      this.#signedAt = undefined;
    }

    const output = new Insertions(bytes);
    let skipPlainBytes = plainBytesOf(bytes, 0);
    let skipsFrom = 0;
    for (let at = 0; at < bytes.length;) {
      const end = Math.min(bytes.length, at + stepBytes);
      this.#encode(bytes, at, end, output);
      if (end > skipsFrom + plainBytesMax) {
        skipsFrom = end - 1;
        skipPlainBytes = plainBytesOf(bytes, skipsFrom);
      }
      at = skipPlainBytes(end, this.#column, this.#lineBytesMax);
      if (at > end) this.#pass(bytes.subarray(end, at));
    }

    this.#passedBytes += bytes.length;
    return output.finish() ?? piece;
  }

  /** What is missing at the end for a whole last line. */
  end(): string {
    if (this.#isAfterCr) return '\n';
    return this.#column === 0 ? '' : '\r\n';
  }

  #encode(bytes: Buffer, from: number, to: number, output: Insertions): void {
    for (let at = from; at < to; at++) {
      const byte = bytes[at]!;
      if (this.#isAfterCr && byte !== lineFeed) output.insert(at, lineFeed);
      if (byte === lineFeed && !this.#isAfterCr) output.insert(at, carriageReturn);
      if (byte === this.#doubled && this.#column === 0) output.insert(at, dot);

      this.#isAfterCr = byte === carriageReturn;
      if (this.#isAfterCr || byte === lineFeed) this.#column = 0;
      else if (++this.#column > this.#lineBytesMax) this.#breakLine(at, output);
    }
  }

  /** Takes note of bytes that need no change. */
  #pass(plain: Buffer): void {
    const lineStart = plain.lastIndexOf(lineFeed) + 1;
    this.#isAfterCr = plain.at(-1) === carriageReturn;
    if (this.#isAfterCr) this.#column = 0;
    else this.#column = plain.length - lineStart + (lineStart === 0 ? this.#column : 0);
  }

  #breakLine(at: number, output: Insertions): void {
    this.#signedAt ??= signedContentAt(Buffer.concat(this.#start));
    if (this.#passedBytes + at > this.#signedAt) {
      this.#lineBytesMax = Infinity;
      return;
    }

    for (const byte of [carriageReturn, lineFeed, space]) output.insert(at, byte);
    // The space, and the byte at `at`.
    this.#column = 2;
  }
}

/** A copy of a piece with added bytes. It is allocated for the first of them. */
class Insertions {
  readonly #piece: Buffer;
  #copy: Buffer | undefined;
  #copiedTo = 0;
  #length = 0;

  constructor(piece: Buffer) {
    this.#piece = piece;
  }

  /** Adds a byte before the offset, which never decreases. */
  insert(at: number, byte: number): void {
    // Each byte causes one insertion at most, or pays for a part of a line break. The previous piece can cause three more.
    this.#copy ??= Buffer.allocUnsafe(2 * this.#piece.length - at + 3);
    this.#copyTo(this.#copy, at);
    this.#copy[this.#length++] = byte;
  }

  /** Returns undefined if nothing was added. */
  finish(): Buffer | undefined {
    if (this.#copy === undefined) return undefined;
    this.#copyTo(this.#copy, this.#piece.length);
    return this.#copy.subarray(0, this.#length);
  }

  #copyTo(copy: Buffer, end: number): void {
    const piece = this.#piece;
    if (end - this.#copiedTo > loopBytesMax) this.#length += piece.copy(copy, this.#length, this.#copiedTo, end);
    else for (let at = this.#copiedTo; at < end; at++) copy[this.#length++] = piece[at]!;
    this.#copiedTo = end;
  }
}

/** Whether BODY=8BITMIME (RFC 6152) has to be said. */
export function has8Bit(bytes: Uint8Array): boolean {
  return !isAscii(bytes);
}

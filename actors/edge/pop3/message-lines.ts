/**
 * Encodes a message for POP3 (RFC 1939 §3): CRLF line ends, dot-stuffing, and a terminating dot.
 *
 * No content can look like the terminator, even to a client that treats a bare LF as a line end.
 */
const lineFeed = 0x0a;
const carriageReturn = 0x0d;
const dot = 0x2e;
const dotBytes = Buffer.from('.');
const crlfBytes = Buffer.from('\r\n');

export class MessageLines {
  /** Lines of the body that are still wanted; Infinity: all. */
  #linesLeft: number;
  #isInHeader = true;
  /** Bytes of the line that is not ended yet, a CR at its end included. */
  #lineBytes = 0;
  #lastByte = 0;

  /** @param bodyLinesMax TOP's second argument */
  constructor(bodyLinesMax = Infinity) {
    this.#linesLeft = bodyLinesMax;
  }

  /** No more of the mail is wanted. */
  get isDone(): boolean {
    return !this.#isInHeader && this.#linesLeft <= 0;
  }

  /** What is sent for the next bytes of the mail. */
  push(bytes: Uint8Array): Buffer {
    const piece = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const out: Buffer[] = [];
    let sent = 0;
    let at = 0;
    while (at < piece.length && !this.isDone) {
      if (this.#lineBytes === 0 && piece[at] === dot) {
        out.push(piece.subarray(sent, at), dotBytes);
        sent = at;
      }
      const end = piece.indexOf(lineFeed, at);
      if (end < 0) {
        this.#lineBytes += piece.length - at;
        at = piece.length;
        break;
      }
      const hasCr = (end === at ? this.#lineBytes > 0 && this.#lastByte : piece[end - 1]) === carriageReturn;
      if (!hasCr) {
        out.push(piece.subarray(sent, end), crlfBytes);
        sent = end + 1;
      }
      this.#endLine(this.#lineBytes + end - at - (hasCr ? 1 : 0));
      at = end + 1;
    }
    this.#lastByte = piece[at - 1] ?? this.#lastByte;
    out.push(piece.subarray(sent, at));
    return out.length === 1 ? (out[0] as Buffer) : Buffer.concat(out);
  }

  /** What follows the mail. */
  end(): string {
    return this.#lineBytes === 0 ? '.\r\n' : '\r\n.\r\n';
  }

  #endLine(lineBytes: number): void {
    this.#lineBytes = 0;
    if (!this.#isInHeader) this.#linesLeft--;
    else if (lineBytes === 0) this.#isInHeader = false;
  }
}

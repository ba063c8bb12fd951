/**
 * The state machine of DATA: takes dots out, finds the end, and notices line ends that are not CRLF.
 *
 * RFC 5321 §4.5.2: a line that begins with a dot loses it, and CRLF.CRLF ends the mail. Only CRLF ends a line, so none of
 * LF.LF, CR.CR, LF.CRLF, CRLF.LF … can end a mail here while it does elsewhere, or the other way round (§2.3.8).
 *
 * Normalising happens after this decision (`line-end-normaliser.ts`), so it cannot move the end.
 * Chunks may break anywhere. Lines in which there is nothing to notice are stepped over, many at a time (`mail/line-ends.ts`).
 */
import { plainLinesOf, type SkipPlainLines } from '../../mail/line-ends.ts';
import { LineEndNormaliser } from './line-end-normaliser.ts';

const cr = 13;
const lf = 10;
const dot = 46;

type State = 'lineStart' | 'text' | 'afterCr' | 'afterDot' | 'afterDotCr';

/** Where the bytes of the mail go: `bytes` from `from` to `to`. They are lent: the sink copies what it keeps. */
export interface DataSink {
  take(bytes: Buffer, from: number, to: number): void;
}

const oneCr = Buffer.from('\r');

export class DataScan {
  /** A CR or LF that stood alone was seen. */
  hasBareLineEnd = false;
  /** Bytes since the last LF. */
  openLineBytes = 0;
  readonly #sink: DataSink;
  readonly #normaliser: LineEndNormaliser | null;
  #state: State = 'lineStart';
  // Of the chunk in hand: where we are, and where the bytes begin that the sink has not got.
  #at = 0;
  #start = 0;

  constructor(sink: DataSink, normalises: boolean) {
    this.#sink = sink;
    this.#normaliser = normalises ? new LineEndNormaliser((bytes, from, to) => sink.take(bytes, from, to)) : null;
  }

  /** True if the message has a bare line end that is not normalised. */
  get isRefused(): boolean {
    return this.hasBareLineEnd && this.#normaliser === null;
  }

  /**
   * Reads `chunk` from `from` on.
   * @returns the position behind the final CRLF.CRLF, or -1 when the mail goes on in the next chunk
   */
  push(chunk: Buffer, from: number): number {
    const length = chunk.length;
    const skipPlainLines = plainLinesOf(chunk, from);
    this.#at = from;
    this.#start = from;
    while (this.#at < length) {
      if (this.#state === 'text') this.#readText(chunk, skipPlainLines);
      else if (this.#readBorder(chunk)) return this.#at;
    }
    const lastLf = chunk.lastIndexOf(lf);
    this.openLineBytes = lastLf >= from ? length - lastLf - 1 : this.openLineBytes + length - from;
    this.#take(chunk, length);
    return -1;
  }

  /** Whole lines, until one begins with a dot or the chunk ends. */
  #readText(chunk: Buffer, skipPlainLines: SkipPlainLines): void {
    const length = chunk.length;
    let at = this.#at;
    let nextCr = -1;
    let nextLf = -1;
    while (at < length) {
      if (nextCr < at) nextCr = find(chunk, cr, at);
      if (nextLf < at) nextLf = find(chunk, lf, at);
      if (nextCr + 1 === nextLf && nextLf < length) {
        at = nextLf + 1;
        if (chunk[at] !== dot) at = skipPlainLines(at, length);
        if (at < length && chunk[at] !== dot) continue;
        this.#state = 'lineStart';
        break;
      }
      if (nextCr >= length - 1 && nextLf >= length) {
        // A CR that ends the chunk: what comes next decides.
        if (nextCr === length - 1) this.#state = 'afterCr';
        at = length;
        break;
      }
      at = Math.min(nextCr, nextLf) + 1;
      this.hasBareLineEnd = true;
    }
    this.#at = at;
  }

  /** One byte in a place where it matters: at the start of a line, or where a chunk broke. True at the mail's end. */
  #readBorder(chunk: Buffer): boolean {
    const code = chunk[this.#at]!;
    switch (this.#state) {
      case 'lineStart':
        if (code !== dot) {
          this.#state = 'text';
          return false;
        }
        this.#take(chunk, this.#at);
        this.#start = ++this.#at;
        this.#state = 'afterDot';
        return false;
      case 'afterDot':
        // The dot is gone whatever follows, a second dot being the stuffed one.
        this.#state = code === cr ? 'afterDotCr' : 'text';
        if (code === cr) this.#start = ++this.#at;
        return false;
      case 'afterDotCr':
        if (code === lf) {
          this.#at++;
          return true;
        }
        // The CR belongs to the mail, and stands alone.
        this.hasBareLineEnd = true;
        this.#emit(oneCr, 0, 1);
        this.#state = 'text';
        return false;
      default:
        this.#readAfterCr(code);
        return false;
    }
  }

  /** The previous chunk ended with a CR. */
  #readAfterCr(code: number): void {
    if (code === lf) this.#at++;
    else this.hasBareLineEnd = true;
    this.#state = code === lf ? 'lineStart' : 'text';
  }

  #take(chunk: Buffer, end: number): void {
    if (end > this.#start) this.#emit(chunk, this.#start, end);
    this.#start = end;
  }

  #emit(bytes: Buffer, from: number, to: number): void {
    if (this.#normaliser === null) this.#sink.take(bytes, from, to);
    else if (this.hasBareLineEnd) this.#normaliser.convert(bytes, from, to);
    else this.#normaliser.pass(bytes, from, to);
  }
}

/** A call of `indexOf` costs as much as looking at so many bytes, and a hostile mail is all line ends. */
const nearBytes = 32;

/** The length of the chunk, when it is not there. */
function find(chunk: Buffer, byte: number, from: number): number {
  const near = Math.min(chunk.length, from + nearBytes);
  for (let at = from; at < near; at++) if (chunk[at] === byte) return at;
  const at = chunk.indexOf(byte, near);
  return at === -1 ? chunk.length : at;
}

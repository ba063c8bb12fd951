/**
 * Splits client input into commands, without I/O.
 *
 * The result does not depend on chunk boundaries, and no input throws. Memory is bounded by `CommandLimits` plus the pushed
 * bytes. The session applies back-pressure and writes responses, and `argument-reader.ts` parses arguments. Usage:
 *
 *     stream.push(chunk)
 *     for (let input = stream.next(); input !== null; input = stream.next()) await handle(input)
 */

import { invariant } from '../../../../runtime/base/invariant.ts';

export interface CommandLimits {
  /** Of a line, without its literals. */
  readonly lineBytesMax: number;
  /** Of all literals of a command that are no upload. */
  readonly literalBytesMax: number;
  /** A client that does not wait for leave is read on this far beyond a limit; then the session must end. */
  readonly skipBytesMax: number;
}

export const commandLimits: CommandLimits = {
  lineBytesMax: 65_536,
  literalBytesMax: 65_536,
  skipBytesMax: 67_108_864,
};

export interface Command {
  readonly tag: string;
  /** Upper-case, without `UID `. */
  readonly name: string;
  readonly isUid: boolean;
  /** What stands behind the name and its space, a byte a character, literals in place as `{3}␍␊abc`. For `ArgumentReader`. */
  readonly arguments: string;
}

export type Input =
  | { readonly kind: 'command'; readonly command: Command }
  /** The client waits for leave to send a literal: say `+ …`, then go on. */
  | { readonly kind: 'continue' }
  /**
   * APPEND or REPLACE has come as far as its mail. `command.arguments` is what stands before it, with a space at the end. Answer by
   * `acceptUpload()` (and `+ …` if `isWaiting`) or `refuseUpload()`, then go on. RFC 3502: each further message of the command
   * comes as another `upload` in place of `uploaded`, with what stands between the two messages.
   */
  | {
      readonly kind: 'upload';
      readonly command: Command;
      readonly sizeBytes: number;
      readonly isWaiting: boolean;
      /** `~{n}`: RFC 3516 literal8; may have NULs. */
      readonly isBinary: boolean;
    }
  /** Of the mail of an accepted upload, in order; a view of the pushed bytes. */
  | { readonly kind: 'piece'; readonly bytes: Buffer }
  /** The command of the upload has ended; `rest` is what stood behind the mail, usually ''. A `bad` may come instead. */
  | { readonly kind: 'uploaded'; readonly rest: string }
  /** After `expectLine()`: a line that is no command, without its end, a byte a character. */
  | { readonly kind: 'line'; readonly text: string }
  /** Answer `tag BAD text`. When fatal, say BYE and end the session: nothing more will come out of here. */
  | { readonly kind: 'bad'; readonly tag: string; readonly text: string; readonly isFatal: boolean };

/** What the next byte belongs to. */
type Place = 'line' | 'literal' | 'upload' | 'skippedLiteral' | 'skippedLine';

interface Head {
  readonly tag: string;
  readonly name: string;
  readonly isUid: boolean;
  /** Where the arguments begin. */
  readonly length: number;
}

/** Ends a line whose command goes on behind a literal. `+`: RFC 7888, the client does not wait. `~`: RFC 3516. */
const literalMark = /(~?)\{(\d{1,20})(\+?)\}\r?\n$/;
const literalMarkLengthMax = 26;
/** RFC 9051 §9: a tag is made of ASTRING-CHARs without `+`. */
const tagLengthMax = 255;
const commandTag = /^([!#$&',\-./0-9:;<=>?@A-Z[\]^_`a-z|}~]{1,255}) /;
const commandName = / *(UID +)?([A-Z][A-Z\d-]{0,39})(?: |(?=\r?\n))/iy;
/** Matches the arguments of a command once they include the folder name, which may be a literal too. */
const beforeMessage: ReadonlyMap<string, RegExp> = new Map([
  ['APPEND', /\S/],
  ['REPLACE', /\S +\S/],
]);

export class CommandStream {
  readonly #limits: CommandLimits;
  #chunks: Buffer[] = [];
  /** In the first chunk. */
  #at = 0;
  #place: Place = 'line';
  /** Of the literal or mail under way. */
  #leftBytes = 0;
  /** Of the command under way: lines with their literals, up to the line that is being read. */
  #before = '';
  #line = '';
  #head: Head | null = null;
  #lineBytes = 0;
  #literalBytes = 0;
  #skippedBytes = 0;
  #isLineExpected = false;
  #isDead = false;
  /** Whether the client waits for leave to send the mail of the `upload` that was handed out last; null when answered. */
  #askedUpload: { readonly isWaiting: boolean } | null = null;
  #isUploading = false;

  constructor(limits: CommandLimits = commandLimits) {
    this.#limits = limits;
  }

  /** Pushed and not taken: the socket should be held back while it grows. */
  get waitingBytes(): number {
    return this.#chunks.reduce((sum, chunk) => sum + chunk.length, 0) - this.#at;
  }

  /** The bytes must stay as they are until they were taken. */
  push(bytes: Uint8Array): void {
    if (bytes.length === 0 || this.#isDead) return;
    this.#chunks.push(Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength));
  }

  /** Null: more bytes are needed. */
  next(): Input | null {
    invariant(this.#askedUpload === null, 'an upload is accepted or refused before more is read');
    for (let chunk = this.#chunks[0]; chunk !== undefined; chunk = this.#chunks[0]) {
      const input = this.#read(chunk);
      if (this.#at === chunk.length) {
        this.#chunks.shift();
        this.#at = 0;
      }
      if (input !== null) return input;
    }
    return null;
  }

  /** The next line is no command: what follows `+` of AUTHENTICATE, and DONE of IDLE. */
  expectLine(): void {
    this.#isLineExpected = true;
  }

  acceptUpload(): void {
    invariant(this.#askedUpload !== null, 'an upload is answered once');
    this.#askedUpload = null;
    this.#isUploading = true;
    this.#lineBytes = 0;
    this.#before = '';
    this.#place = this.#leftBytes === 0 ? 'line' : 'upload';
  }

  /** The mail is skipped where it comes anyhow, and no `uploaded` follows. Say NO or BAD. */
  refuseUpload(): void {
    invariant(this.#askedUpload !== null, 'an upload is answered once');
    const { isWaiting } = this.#askedUpload;
    this.#askedUpload = null;
    this.#endCommand();
    if (!isWaiting) this.#place = 'skippedLiteral';
  }

  /** Forgets what was sent ahead of a TLS handshake (RFC 9051 §6.2.1). */
  reset(): void {
    this.#chunks = [];
    this.#at = 0;
    this.#endCommand();
  }

  #endCommand(): void {
    this.#place = 'line';
    this.#before = '';
    this.#line = '';
    this.#head = null;
    this.#lineBytes = 0;
    this.#literalBytes = 0;
    this.#skippedBytes = 0;
    this.#isLineExpected = false;
    this.#isUploading = false;
  }

  #read(chunk: Buffer): Input | null {
    switch (this.#place) {
      case 'line':
        return this.#readLine(chunk);
      case 'literal':
        this.#before += this.#takeLiteral(chunk).toString('latin1');
        if (this.#leftBytes === 0) this.#place = 'line';
        return null;
      case 'upload': {
        const bytes = this.#takeLiteral(chunk);
        if (this.#leftBytes === 0) this.#place = 'line';
        return { kind: 'piece', bytes };
      }
      case 'skippedLiteral':
        if (this.#skippedBytes + this.#leftBytes > this.#limits.skipBytesMax) return this.#die();
        this.#skippedBytes += this.#takeLiteral(chunk).length;
        if (this.#leftBytes === 0) this.#place = 'skippedLine';
        return null;
      case 'skippedLine':
        return this.#skipLine(chunk);
    }
  }

  #takeLiteral(chunk: Buffer): Buffer {
    const bytes = chunk.subarray(this.#at, this.#at + this.#leftBytes);
    this.#at += bytes.length;
    this.#leftBytes -= bytes.length;
    return bytes;
  }

  #readLine(chunk: Buffer): Input | null {
    const end = chunk.indexOf(10, this.#at);
    const to = end === -1 ? chunk.length : end + 1;
    this.#lineBytes += to - this.#at;
    if (this.#lineBytes > this.#limits.lineBytesMax) {
      const begin = this.#line + chunk.toString('latin1', this.#at, Math.min(to, this.#at + tagLengthMax + 1));
      const tag = this.#isLineExpected ? '*' : (this.#head?.tag ?? commandTag.exec(begin)?.[1] ?? '*');
      const tail = this.#line.slice(-literalMarkLengthMax);
      this.#endCommand();
      this.#line = tail;
      this.#place = 'skippedLine';
      return bad(tag, `Command exceeds the limit of ${this.#limits.lineBytesMax} bytes, excluding literals`);
    }
    this.#line += chunk.toString('latin1', this.#at, to);
    this.#at = to;
    return end === -1 ? null : this.#takeLine();
  }

  /** Reads past a line whose command was refused, and past the literals that follow it without waiting. */
  #skipLine(chunk: Buffer): Input | null {
    const end = chunk.indexOf(10, this.#at);
    const to = end === -1 ? chunk.length : end + 1;
    this.#skippedBytes += to - this.#at;
    if (this.#skippedBytes > this.#limits.skipBytesMax) return this.#die();
    this.#line += chunk.toString('latin1', Math.max(this.#at, to - literalMarkLengthMax), to);
    this.#line = this.#line.slice(-literalMarkLengthMax);
    this.#at = to;
    if (end === -1) return null;
    const mark = literalMark.exec(this.#line);
    this.#line = '';
    if (mark?.[3] === '+') {
      this.#leftBytes = Number(mark[2]);
      this.#place = 'skippedLiteral';
    } else this.#endCommand();
    return null;
  }

  #takeLine(): Input | null {
    const line = this.#line;
    if (this.#isLineExpected) {
      this.#endCommand();
      return { kind: 'line', text: withoutEnd(line) };
    }
    const mark = literalMark.exec(line.slice(-literalMarkLengthMax));
    if (!this.#isUploading) {
      this.#head ??= readHead(line);
      if (this.#head === null)
        return this.#refuse(commandTag.exec(line)?.[1] ?? '*', 'Expected a tag, a space and a command name', mark);
    }
    if (mark !== null) return this.#takeMark(line.slice(0, -mark[0].length), mark);
    const text = this.#before + withoutEnd(line);
    const head = this.#head!;
    const isUploaded = this.#isUploading;
    this.#endCommand();
    return isUploaded ? { kind: 'uploaded', rest: text } : { kind: 'command', command: commandOf(head, text) };
  }

  /** @param line without the mark */
  #takeMark(line: string, mark: RegExpExecArray): Input | null {
    const head = this.#head!;
    const sizeBytes = Number(mark[2]);
    const isWaiting = mark[3] === '';
    const text = this.#before + line;
    if (this.#isUploading || beforeMessage.get(head.name)?.test(text.slice(head.length)) === true) {
      this.#leftBytes = sizeBytes;
      this.#line = '';
      this.#askedUpload = { isWaiting };
      const command = commandOf(this.#isUploading ? { ...head, length: 0 } : head, text);
      return { kind: 'upload', command, sizeBytes, isWaiting, isBinary: mark[1] === '~' };
    }
    this.#literalBytes += sizeBytes;
    if (this.#literalBytes > this.#limits.literalBytesMax)
      return this.#refuse(
        head.tag,
        `Literals exceed the limit of ${this.#limits.literalBytesMax} bytes per command`,
        mark,
      );
    this.#before = `${text}{${sizeBytes}}\r\n`;
    this.#line = '';
    this.#leftBytes = sizeBytes;
    this.#place = sizeBytes === 0 ? 'line' : 'literal';
    return isWaiting ? { kind: 'continue' } : null;
  }

  #refuse(tag: string, text: string, mark: RegExpExecArray | null): Input {
    this.#endCommand();
    // Taken for commands, what a literal holds would run as such.
    if (mark?.[3] === '+') {
      this.#leftBytes = Number(mark[2]);
      this.#place = 'skippedLiteral';
    }
    return bad(tag, text);
  }

  #die(): Input {
    this.reset();
    this.#isDead = true;
    return { kind: 'bad', tag: '*', text: 'Too much data after a rejected command', isFatal: true };
  }
}

const bad = (tag: string, text: string): Input => ({ kind: 'bad', tag, text, isFatal: false });

const withoutEnd = (line: string): string => line.slice(0, line.endsWith('\r\n') ? -2 : -1);

function readHead(line: string): Head | null {
  const tag = commandTag.exec(line);
  if (tag === null) return null;
  commandName.lastIndex = tag[0].length;
  const name = commandName.exec(line);
  if (name === null) return null;
  return { tag: tag[1]!, name: name[2]!.toUpperCase(), isUid: name[1] !== undefined, length: commandName.lastIndex };
}

const commandOf = ({ tag, name, isUid, length }: Head, text: string): Command => ({
  tag,
  name,
  isUid,
  arguments: text.slice(length),
});

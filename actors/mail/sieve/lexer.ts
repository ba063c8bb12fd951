/** Splits a script into tokens (RFC 5228 §8.1), in linear time. */
import { isUtf8 } from 'node:buffer';
import { limits } from './limits.ts';
import { ScriptError, shown } from './script-error.ts';

export interface Token {
  readonly kind: 'identifier' | 'tag' | 'number' | 'string' | 'mark' | 'end';
  /** Identifiers and tags are in lower case. Strings are unescaped and have CRLF line ends. Numbers are decimal. */
  readonly text: string;
  readonly line: number;
  /** Offsets in the octets of the script, with LF line ends and without a byte order mark. */
  readonly from: number;
  readonly to: number;
}

const word = /:?[A-Za-z_]\w*/y;
const number = /(\d+)([KMG]?)/iy;
const multilineStart = /text:[ \t]*(?:#[^\n]*)?\n/iy;
const quantifiers: Readonly<Record<string, number>> = { '': 1, k: 2 ** 10, m: 2 ** 20, g: 2 ** 30 };

/** Returns the octets of a script with LF line ends and without a byte order mark. */
function normalised(source: string | Uint8Array): string {
  const size = typeof source === 'string' ? Buffer.byteLength(source) : source.length;
  if (size > limits.scriptBytes) {
    throw new ScriptError(`The script has ${size} bytes; the limit is ${limits.scriptBytes}.`, 1);
  }
  const bytes = Buffer.from(source);
  const octets = bytes
    .toString('latin1')
    .replace(/^\xef\xbb\xbf/, '')
    .replace(/\r\n?/g, '\n');
  if (/^(?:\xff\xfe|\xfe\xff)/.test(octets)) throw new ScriptError('The script is in UTF-16. Save it as UTF-8.', 1);
  const isText = (line: string): boolean => !line.includes('\0') && isUtf8(Buffer.from(line, 'latin1'));
  if (isText(octets)) return octets;
  const line = octets.split('\n').findIndex((each) => !isText(each)) + 1;
  throw new ScriptError('This line is not UTF-8 text. Save the script as UTF-8.', line);
}

export class Lexer {
  readonly #text: string;
  #at = 0;
  #line = 1;

  constructor(source: string | Uint8Array) {
    this.#text = normalised(source);
  }

  next(): Token {
    const lastLine = this.#line;
    this.#skipBlanksAndComments();
    const from = this.#at;
    const { kind, text, line } = this.#read(lastLine);
    return { kind, text, line, from, to: this.#at };
  }

  #read(lastLine: number): Omit<Token, 'from' | 'to'> {
    const line = this.#line;
    const char = this.#text.charAt(this.#at);
    if (char === '') return { kind: 'end', text: '', line: lastLine };
    if (char === '"') return { kind: 'string', text: this.#quoted().replaceAll('\n', '\r\n'), line };
    if ('[](){},;'.includes(char)) {
      this.#at++;
      return { kind: 'mark', text: char, line };
    }
    if (this.#take(multilineStart) !== null) return { kind: 'string', text: this.#multiline(line), line };
    const name = this.#take(word)?.[0].toLowerCase();
    if (name === 'text' && this.#text.charAt(this.#at) === ':') {
      throw new ScriptError('The text must begin on the line after "text:".', line);
    }
    if (name !== undefined) return { kind: char === ':' ? 'tag' : 'identifier', text: name, line };
    const digits = this.#take(number);
    if (digits === null) throw this.#unexpectedCharacter();
    const value = Number(digits[1]) * quantifiers[digits[2]!.toLowerCase()]!;
    if (!Number.isSafeInteger(value)) throw new ScriptError(`The number ${shown(digits[0])} is too large.`, line);
    return { kind: 'number', text: String(value), line };
  }

  #unexpectedCharacter(): ScriptError {
    const [character] = /^[^][\x80-\xbf]*/.exec(this.#text.slice(this.#at, this.#at + 4))!;
    let hint = '';
    if (/^(?:'|\xe2\x80[\x98-\x9e])/.test(character)) hint = ' Strings need straight double quotes.';
    if (character === '\xc2\xa0') hint = ' Replace this no-break space with a plain space.';
    return new ScriptError(`Unexpected character ${shown(character)}.${hint}`, this.#line);
  }

  #take(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.#at;
    const match = pattern.exec(this.#text);
    if (match !== null) this.#advanceTo(pattern.lastIndex);
    return match;
  }

  #advanceTo(end: number): void {
    for (; this.#at < end; this.#at++) if (this.#text.charCodeAt(this.#at) === 0x0a) this.#line++;
  }

  #skipBlanksAndComments(): void {
    for (;;) {
      if (this.#take(/[ \t\n]+|#[^\n]*/y) !== null) continue;
      if (!this.#text.startsWith('/*', this.#at)) return;
      const end = this.#text.indexOf('*/', this.#at + 2);
      if (end < 0) throw new ScriptError('This comment has no closing "*/".', this.#line);
      this.#advanceTo(end + 2);
    }
  }

  #quoted(): string {
    const from = this.#at + 1;
    let end = from;
    while (end < this.#text.length && this.#text[end] !== '"') end += this.#text[end] === '\\' ? 2 : 1;
    if (end >= this.#text.length) throw new ScriptError('This string has no closing quote.', this.#line);
    this.#advanceTo(end + 1);
    return this.#text.slice(from, end).replace(/\\([^])/g, '$1');
  }

  #multiline(startLine: number): string {
    let value = '';
    for (;;) {
      const line = this.#take(/([^\n]*)\n/y)?.[1];
      if (line === undefined) throw new ScriptError('This text has no closing line with a single dot.', startLine);
      if (line === '.') return value;
      value += `${line.startsWith('..') ? line.slice(1) : line}\r\n`;
    }
  }
}

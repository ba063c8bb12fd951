/**
 * A cursor over the arguments of a command (RFC 9051 §9). Each method reads one thing and moves on, or throws a `BadSyntax`
 * that says what was expected.
 *
 * It accepts unambiguous sloppiness that clients send: extra spaces, no space before a list or between quoted strings, and
 * wildcards or UTF-8 in an unquoted string.
 *
 * Text comes out as Unicode: IMAP's strings are UTF-8 here, whether quoted or literal.
 */
import { isUtf8 } from 'node:buffer';
import { BadMailboxName, BadSyntax, shown } from '../../../mail/bad-syntax.ts';
import { parseDate, parseDateTime } from './date-time.ts';
import { decodeModifiedUtf7 } from '../../../mail/modified-utf7.ts';
import { parseSequenceSet, type SequenceSet } from './sequence-set.ts';

/** RFC 9051 §9 ATOM-CHAR: no controls, no blank, none of `(){%*"\]`. All patterns match where the cursor stands. */
const atom = /[!#$&'+,\-./0-9:;<=>?@A-Z[^_`a-z|}~]+/y;
/** No controls, no blank, none of `(){"`. */
const unquotedString = /[!#-'*-z|}~\x80-\xff]+/y;
const spaces = / +/y;
const flag = /\\?[!#$&'+,\-./0-9:;<=>?@A-Z[^_`a-z|}~]+/y;
/** What the protocol itself names: no `[`, since `BODY[` is a name and a bracket. */
const name = /[A-Za-z\d.=+\-_/]+/y;
const digits = /\d{1,20}/y;
const sequence = /[\d:,*$]+/y;
const plainText = /[^"\\\r\n\0]*/y;
const literal = /~?\{(\d{1,10})\+?\}\r\n/y;

const numberMax = 0xffff_ffff;

export class ArgumentReader {
  readonly #text: string;
  readonly #isUtf8: boolean;
  #at = 0;
  #decode = decodeUtf8;

  /**
   * @param text of `Command.arguments`
   * @param hasUtf8 the client enabled IMAP4rev2 or UTF8=ACCEPT: then names of mailboxes are UTF-8, else modified UTF-7
   */
  constructor(text: string, hasUtf8 = false) {
    this.#text = text;
    this.#isUtf8 = hasUtf8;
    this.#run(spaces);
  }

  /** From here on, strings are decoded with `decode`, which gets one character per byte. */
  useCharset(decode: (bytes: string) => string): void {
    this.#decode = decode;
  }

  /** Nothing is left. */
  get isAtEnd(): boolean {
    return this.#at >= this.#text.length;
  }

  /** @throws {BadSyntax} when anything is left */
  end(): void {
    this.#run(spaces);
    if (!this.isAtEnd) throw this.#expected('the end of the command');
  }

  space(): void {
    if (!this.take(' ')) throw this.#expected('a space');
  }

  /** True and past it, when this character comes next. A space counts only where another argument follows it. */
  take(character: string): boolean {
    if (character === ' ') return this.#takeSeparator();
    if (character === ')') this.#run(spaces);
    if (!this.isNext(character)) return false;
    this.#at += 1;
    if (character === '(') this.#run(spaces);
    return true;
  }

  /** Past this character. */
  expect(character: string): void {
    if (!this.take(character)) throw this.#expected(character);
  }

  /** True when this character comes next. */
  isNext(character: string): boolean {
    return this.#text[this.#at] === character;
  }

  /** True when one of these characters comes next. */
  isNextOf(characters: string): boolean {
    return !this.isAtEnd && characters.includes(this.#text[this.#at]!);
  }

  atom(): string {
    return this.#match(atom, 'an atom');
  }

  /** A name of the protocol, in upper case: letters, digits and `.=+-_/`. */
  keyword(): string {
    return this.#match(name, 'a name').toUpperCase();
  }

  string(): string {
    const text = this.#tryString();
    if (text === null) throw this.#expected('a quoted string or a literal');
    return text;
  }

  astring(): string {
    return this.#tryString() ?? this.#unquoted('an atom or a string');
  }

  /** Null for NIL. */
  nstring(): string | null {
    const text = this.#tryString();
    if (text === null && this.keyword() !== 'NIL') throw this.#expected('a string or NIL');
    return text;
  }

  /** An nstring or a literal8 (RFC 3516), with one character per byte. */
  binaryString(): string | null {
    if (this.isNext('"')) return this.#quoted();
    return this.#literal() ?? this.nstring();
  }

  /** 0 to 4294967295. */
  number(): number {
    const number = Number(this.#match(digits, 'a number'));
    if (number > numberMax) throw new BadSyntax(`Number exceeds the maximum of ${numberMax}`);
    return number;
  }

  /** A 63-bit number; what is beyond 2^53 becomes 2^53 - 1, which no mod-sequence reaches. */
  modSeq(): number {
    return Math.min(Number(this.#match(digits, 'a mod-sequence')), Number.MAX_SAFE_INTEGER);
  }

  sequenceSet(): SequenceSet {
    return parseSequenceSet(this.#match(sequence, 'a sequence set'));
  }

  /** `(\Seen Work)`. */
  flagList(): readonly string[] {
    return this.listOf(() => this.flag(), true);
  }

  /** `\Seen` or `Work`. */
  flag(): string {
    return this.#match(flag, 'a flag');
  }

  /** UTF-8, whatever the client wrote. */
  mailboxName(): string {
    return this.#decodeName(this.astring());
  }

  /** A mailbox name in which `*` and `%` may stand without quotes. */
  mailboxPattern(): string {
    const pattern = this.#tryString() ?? this.#unquoted('a mailbox name pattern');
    try {
      return this.#decodeName(pattern);
    } catch (error) {
      // A wildcard may cut an encoded run. Such a pattern is matched as it stands.
      if (error instanceof BadMailboxName) return pattern;
      throw error;
    }
  }

  /** `(a b c)`. Also `()`, where `isEmptyAllowed`. */
  listOf<T>(read: () => T, isEmptyAllowed = false): readonly T[] {
    if (!this.take('(')) throw this.#expected('a list in parentheses');
    if (isEmptyAllowed && this.take(')')) return [];
    const items = [read()];
    while (this.take(' ')) items.push(read());
    if (!this.take(')')) throw this.#expected('a space or a closing parenthesis');
    return items;
  }

  /** `"17-Jul-1996 02:44:25 -0700"`, as milliseconds since 1970. */
  dateTime(): number {
    return parseDateTime(this.string());
  }

  /** `17-Jul-1996`, also in quotes, as days since 1970-01-01. */
  date(): number {
    return parseDate(this.astring());
  }

  #takeSeparator(): boolean {
    if (this.#run(spaces) !== '') return !this.isAtEnd && !this.isNext(')');
    return this.isNext('(') || (this.isNext('"') && /[")]/.test(this.#text.charAt(this.#at - 1)));
  }

  #unquoted(what: string): string {
    return this.#decode(this.#match(unquotedString, what));
  }

  #decodeName(name: string): string {
    return this.#isUtf8 ? name : decodeModifiedUtf7(name);
  }

  #tryString(): string | null {
    if (this.isNext('"')) return this.#decode(this.#quoted());
    const text = this.isNextOf('{~') ? this.#literal() : null;
    if (text === null) return null;
    // RFC 9051 §9 CHAR8.
    if (text.includes('\0')) throw new BadSyntax('Only a message literal may contain NUL');
    return this.#decode(text);
  }

  #quoted(): string {
    this.#at += 1;
    let text = this.#run(plainText);
    while (this.take('\\')) {
      const escaped = this.#text[this.#at];
      if (escaped !== '"' && escaped !== '\\') throw this.#expected('" or \\ after a \\');
      this.#at += 1;
      text += escaped + this.#run(plainText);
    }
    if (!this.take('"')) throw this.#expected('a closing quote');
    return text;
  }

  /** Null when it only begins like one: `~` may begin an atom. */
  #literal(): string | null {
    literal.lastIndex = this.#at;
    const found = literal.exec(this.#text);
    if (found === null) return null;
    const from = this.#at + found[0].length;
    const to = from + Number(found[1]);
    if (to > this.#text.length) throw new BadSyntax('Literal is shorter than its declared size');
    this.#at = to;
    return this.#text.slice(from, to);
  }

  #match(pattern: RegExp, what: string): string {
    const found = this.#run(pattern);
    if (found === '') throw this.#expected(what);
    return found;
  }

  #run(pattern: RegExp): string {
    pattern.lastIndex = this.#at;
    if (!pattern.test(this.#text)) return '';
    const from = this.#at;
    this.#at = pattern.lastIndex;
    return this.#text.slice(from, this.#at);
  }

  #expected(what: string): BadSyntax {
    return new BadSyntax(`Expected ${what} at ${shown(this.#text.slice(this.#at, this.#at + 20))}`);
  }
}

const beyondAscii = /[\x80-\xff]/;

function decodeUtf8(text: string): string {
  if (!beyondAscii.test(text)) return text;
  const bytes = Buffer.from(text, 'latin1');
  if (!isUtf8(bytes)) throw new BadSyntax('Non-ASCII text must be valid UTF-8');
  return bytes.toString('utf8');
}

/**
 * Reads the text of an RTF document, or the HTML that Outlook has wrapped in one ([MS-OXRTFEX]). Formatting of RTF is dropped.
 *
 * It never throws, and time is linear in the input. It stops at 1,000 nested groups, 8 million characters of text,
 * or 250,000 groups and runs of text.
 */
import { bufferOf, codePageText } from '../../charsets.ts';
import { TextBuilder } from '../../long-text.ts';

export interface RtfContent {
  readonly text: string;
  readonly isHtml: boolean;
  /** The first 100 in PNG or JPEG. */
  readonly pictures: readonly { readonly type: string; readonly bytes: Uint8Array }[];
  /** True if it has objects or pictures that are not in `pictures`. */
  readonly hasObjects: boolean;
  /** False if the document is cut off or beyond the limits. */
  readonly isComplete: boolean;
}

/** Returns null if the bytes are not RTF. @param codePage applies if the document names none */
export function readRtf(bytes: Uint8Array, codePage = 1252): RtfContent | null {
  const input = bufferOf(bytes);
  const from = input.subarray(0, 16).indexOf('{\\rtf');
  return from < 0 ? null : new RtfReader(input.subarray(from), codePage).read();
}

const depthMax = 1_000;
const charactersMax = 8_000_000;
const piecesMax = 250_000;
const picturesMax = 100;
const fontsMax = 10_000;
const instructionCharactersMax = 4_000;

type Destination = 'text' | 'tag' | 'properties' | 'instruction' | 'picture' | 'skipped';

/** A group inherits all of this from the one around it. */
interface Group {
  destination: Destination;
  font: number | null;
  /** How many characters after each `\u` are a substitute for it. */
  substitutes: number;
  /** Within `\htmlrtf`: content that is not part of the HTML. */
  isRtfOnly: boolean;
  field: { instruction: string; result: string } | null;
}

const skippedGroups: ReadonlySet<string> = new Set([
  ...['colortbl', 'stylesheet', 'info', 'filetbl', 'listtable', 'listoverridetable', 'revtbl', 'nonshppict'],
  ...['sn', 'shprslt', 'nonesttables', 'pntxta', 'pntxtb', 'xe', 'tc', 'objdata'],
]);
/** Groups that are marked as optional with `\*`, and are read all the same. */
const optionalGroups: ReadonlySet<string> = new Set([
  ...['htmltag', 'fldinst', 'shppict', 'shpinst', 'footnote', 'annotation', 'nesttableprops', 'do'],
]);
const symbols: ReadonlyMap<string, string> = new Map(
  Object.entries({
    ...{ par: '\r\n', line: '\r\n', row: '\r\n', nestrow: '\r\n', sect: '\r\n', page: '\r\n', column: '\r\n' },
    ...{ '\r': '\r\n', '\n': '\r\n', tab: '\t', cell: '\t', nestcell: '\t', '~': '\u00a0', _: '-' },
    ...{ emdash: '—', endash: '–', bullet: '•', lquote: '‘', rquote: '’', ldblquote: '“', rdblquote: '”' },
    ...{ emspace: ' ', enspace: ' ', qmspace: ' ', zwj: '\u200d', zwnj: '\u200c' },
    ...{ footnote: ' ', annotation: ' ', shptxt: ' ' },
  }),
);
/** By the number after `\fcharset`. */
const fontCodePages: Readonly<Record<number, number>> = {
  ...{ 0: 1252, 2: 1252, 77: 10_000, 128: 932, 129: 949, 134: 936, 136: 950, 161: 1253, 162: 1254, 163: 1258 },
  ...{ 177: 1255, 178: 1256, 186: 1257, 204: 1251, 222: 874, 238: 1250, 254: 437, 255: 850 },
};
const documentCodePages = { mac: 10_000, pc: 437, pca: 850 };

const backslash = 0x5c;
const openingBrace = 0x7b;
const closingBrace = 0x7d;
const isLetter = (byte = 0): boolean => (byte | 0x20) >= 0x61 && (byte | 0x20) <= 0x7a;
const isDigit = (byte = 0): boolean => byte >= 0x30 && byte <= 0x39;

class RtfReader {
  readonly #input: Buffer;
  readonly #text = new TextBuilder();
  readonly #pictures: RtfContent['pictures'][number][] = [];
  readonly #codePageByFont = new Map<number, number>();
  readonly #outer: Group[] = [];
  /** Bytes that are not decoded yet. A character may take several, each with an escape of its own. */
  readonly #pending: Buffer;
  #pendingBytes = 0;
  #group: Group = { destination: 'text', font: null, substitutes: 1, isRtfOnly: false, field: null };
  #at = 0;
  #pieces = 0;
  #codePage: number;
  #defaultFont = 0;
  #substitutesLeft = 0;
  #pictureType: string | null = null;
  #isOptional = false;
  #isHtml = false;
  #hasObjects = false;

  constructor(input: Buffer, codePage: number) {
    this.#input = input;
    this.#pending = Buffer.alloc(input.length);
    this.#codePage = codePage;
  }

  read(): RtfContent {
    do {
      const byte = this.#input[this.#at++]!;
      if (byte === backslash) this.#control();
      else if (byte === openingBrace) this.#open();
      else if (byte === closingBrace) this.#close();
      else if (byte >= 0x20 || byte === 0x09) this.#addByte(byte);
    } while (this.#hasMore());
    this.#flush();

    return {
      text: this.#text.text().toWellFormed(),
      isHtml: this.#isHtml,
      pictures: this.#pictures,
      hasObjects: this.#hasObjects,
      isComplete: this.#outer.length === 0 && !this.#input.includes(closingBrace, this.#at),
    };
  }

  #hasMore(): boolean {
    const depth = this.#outer.length;
    const characters = this.#text.length + (this.#group.destination === 'picture' ? 0 : this.#pendingBytes);
    const isWithinLimits = depth <= depthMax && characters < charactersMax && this.#pieces < piecesMax;
    return this.#at < this.#input.length && depth > 0 && isWithinLimits;
  }

  #open(): void {
    this.#flush();
    this.#substitutesLeft = 0;
    this.#pieces++;
    this.#outer.push(this.#group);
    this.#group = { ...this.#group };
  }

  #close(): void {
    this.#flush();
    this.#substitutesLeft = 0;
    const { field } = this.#group;
    this.#group = this.#outer.pop()!;
    if (field === null || field === this.#group.field || this.#isHtml) return;

    // Text has no links, so the address follows the words that stood for it.
    const address = /^\s*HYPERLINK\s+"?(?:mailto:)?([^\s"\\][^\s"]*)/.exec(field.instruction)?.[1];
    if (address !== undefined && !field.result.includes(address.replace(/\/$/, ''))) this.#addText(` <${address}>`);
  }

  #control(): void {
    const input = this.#input;
    let word = '';
    while (word.length < 32 && isLetter(input[this.#at])) word += String.fromCharCode(input[this.#at++]!);
    if (word === '') return this.#symbol(input[this.#at++] ?? 0);

    const sign = input[this.#at] === 0x2d && isDigit(input[this.#at + 1]) ? -1 : 1;
    let number: number | null = null;
    if (sign < 0) this.#at++;
    while (isDigit(input[this.#at])) number = 10 * (number ?? 0) + sign * (input[this.#at++]! - 0x30);
    if (input[this.#at] === 0x20) this.#at++;

    this.#flush();
    if (skippedGroups.has(word) || (this.#isOptional && !optionalGroups.has(word))) this.#group.destination = 'skipped';
    this.#isOptional = false;
    if (word === 'bin') this.#binary(Math.max(0, number ?? 0));
    else if (this.#group.destination !== 'skipped') this.#word(word, number ?? 1);
  }

  #symbol(byte: number): void {
    const symbol = String.fromCharCode(byte);
    if (symbol === '*') this.#isOptional = true;
    else if ('\\{}'.includes(symbol)) this.#addByte(byte);
    else if (symbol === "'") {
      const value = parseInt(String.fromCharCode(this.#input[this.#at] ?? 0, this.#input[this.#at + 1] ?? 0), 16);
      if (value >= 0) this.#at += 2;
      if (value > 0) this.#addByte(value);
    } else {
      this.#flush();
      this.#addSymbol(symbol);
    }
  }

  #binary(length: number): void {
    if (this.#group.destination === 'picture') this.#addPicture(this.#input.subarray(this.#at, this.#at + length));
    this.#at += length;
  }

  #word(word: string, number: number): void {
    const group = this.#group;
    switch (word) {
      case 'u':
        this.#addText(String.fromCharCode(number).replace('\0', ''));
        this.#substitutesLeft = group.substitutes;
        break;
      case 'uc':
        group.substitutes = number;
        break;
      case 'f':
      case 'plain':
        group.font = word === 'f' ? number : null;
        break;
      case 'deff':
        this.#defaultFont = number;
        break;
      case 'ansicpg':
        this.#codePage = number || this.#codePage;
        break;
      case 'mac':
      case 'pc':
      case 'pca':
        this.#codePage = documentCodePages[word];
        break;
      case 'fcharset':
      case 'cpg': {
        const codePage = word === 'cpg' ? number : fontCodePages[number];
        if (codePage && this.#codePageByFont.size < fontsMax) this.#codePageByFont.set(group.font ?? 0, codePage);
        break;
      }
      case 'fromhtml':
        this.#isHtml = number === 1;
        break;
      case 'htmlrtf':
        group.isRtfOnly = this.#isHtml && number !== 0;
        break;
      case 'field':
        group.field = { instruction: '', result: '' };
        break;
      case 'pngblip':
      case 'jpegblip':
        this.#pictureType = word === 'pngblip' ? 'image/png' : 'image/jpeg';
        break;
      case 'object':
        this.#hasObjects = true;
        break;
      default:
        group.destination = this.#destinationOf(word) ?? group.destination;
        this.#addSymbol(word);
    }
  }

  #destinationOf(word: string): Destination | null {
    // The value of a shape's property has no text either, but it may hold a picture.
    if (word === 'fonttbl' || word === 'sv') return 'properties';
    if (word === 'fldinst') return 'instruction';
    if (word === 'pict') return this.#isHtml ? 'skipped' : 'picture';
    if (word === 'htmltag') return this.#isHtml ? 'tag' : 'skipped';
    // HTML numbers its lists itself.
    return this.#isHtml && (word === 'pntext' || word === 'listtext') ? 'skipped' : null;
  }

  #addSymbol(name: string): void {
    const symbol = symbols.get(name);
    if (symbol === undefined) return;
    if (this.#substitutesLeft > 0) this.#substitutesLeft--;
    else this.#addText(symbol);
  }

  #addByte(byte: number): void {
    if (byte <= 0x20 && this.#group.destination === 'picture') return;
    if (this.#substitutesLeft > 0) this.#substitutesLeft--;
    else if (this.#group.destination !== 'skipped') this.#pending[this.#pendingBytes++] = byte;
  }

  #flush(): void {
    if (this.#pendingBytes === 0) return;
    const bytes = this.#pending.subarray(0, this.#pendingBytes);
    const { destination, font } = this.#group;
    this.#pendingBytes = 0;
    this.#pieces++;
    if (destination === 'picture') return this.#addPicture(Buffer.from(bytes.toString('latin1'), 'hex'));

    // Tags are in the code page of the document, whatever the font.
    const fontCodePage = destination === 'tag' ? undefined : this.#codePageByFont.get(font ?? this.#defaultFont);
    this.#addText(codePageText(bytes, fontCodePage ?? this.#codePage));
  }

  #addPicture(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    if (this.#pictureType === null || this.#pictures.length >= picturesMax) this.#hasObjects = true;
    else this.#pictures.push({ type: this.#pictureType, bytes });
    this.#pictureType = null;
  }

  #addText(text: string): void {
    const { destination, field, isRtfOnly } = this.#group;
    if (destination === 'tag') this.#text.add(text);
    if (destination === 'instruction' && field !== null)
      field.instruction += text.slice(0, instructionCharactersMax - field.instruction.length);
    if (destination !== 'text' || isRtfOnly) return;

    if (field !== null) field.result += text.slice(0, instructionCharactersMax - field.result.length);
    this.#text.add(text);
  }
}

/**
 * Splits folded UTF-8 text into words, and numbers the distinct ones.
 *
 * White space and the most common ASCII punctuation separate words. Other punctuation, symbols and emoji are words of one character.
 * Any other run of characters is one word, whatever its length. These classes are part of the stored format. They are fixed ranges,
 * because Unicode properties change with the version of Node.
 */
import { systemRandom } from '../../../../runtime/base/random.ts';
import { bufferOf } from './format.ts';

export const lineFeed = 0x0a;

const letter = 0;
const separator = 1;
const symbol = 2;
const maybeSymbol = 3;

const classOfByte = Uint8Array.from({ length: 256 }, (_, byte) => {
  if (byte >= 0x80) return [0xc2, 0xe2, 0xe3, 0xef, 0xf0].includes(byte) ? maybeSymbol : letter;
  const character = String.fromCharCode(byte);
  if (byte <= 0x20 || `.,-:;/@<>()"'=_`.includes(character)) return separator;
  return /[a-z\d]/i.test(character) ? letter : symbol;
});

/** Returns the length of the non-ASCII symbol at `at`, or 0 for another character. */
function symbolBytesAt(text: Uint8Array, at: number): number {
  const second = text[at + 1]!;
  switch (text[at]) {
    case 0xc2: // U+0080 to U+00BF
      return 2;
    case 0xe2: // U+2000 to U+2BFF, but the joiners that Persian and Indic words contain
      return second < 0xb0 && !(second === 0x80 && (text[at + 2]! & 0xfe) === 0x8c) ? 3 : 0;
    case 0xe3: // U+3000 to U+3003
      return second === 0x80 && text[at + 2]! < 0x84 ? 3 : 0;
    case 0xef: // U+FE00 to U+FE3F
      return second === 0xb8 ? 3 : 0;
    default: // U+1F000 to U+1FFFF
      return second === 0x9f ? 4 : 0;
  }
}

export function forEachWord(text: Uint8Array, visit: (start: number, end: number) => void): void {
  const { length } = text;
  let start = 0;
  for (let at = 0; at < length; at++) {
    const kind = classOfByte[text[at]!];
    if (kind === letter) continue;
    const size = kind === maybeSymbol ? symbolBytesAt(text, at) : 1;
    if (size === 0) continue;
    if (start < at) visit(start, at);
    start = at + size;
    if (kind !== separator) visit(at, start);
  }
  if (start < length) visit(start, length);
}

/** Returns the array, or a longer copy if it has no element `index`. */
export function withIndex(array: Int32Array, index: number): Int32Array {
  if (index < array.length) return array;
  const longer = new Int32Array(index * 2);
  longer.set(array);
  return longer;
}

/** A hash table in typed arrays. It takes a fraction of the memory of a `Map` of strings, and creates no garbage. */
export class WordList {
  count = 0;
  /** Keeps a sender from choosing words that collide. No result depends on it. */
  readonly #seed = bufferOf(systemRandom.bytes(4)).readInt32LE();
  #bytes = new Uint8Array(1_024).fill(lineFeed, 0, 1);
  #starts: Int32Array = new Int32Array(256).fill(1, 0, 1);
  /** 1 + the number of a word, or 0 if free. At most half are in use. */
  #slots = new Int32Array(512);

  /** The list in its stored form. */
  get bytes(): Buffer {
    return Buffer.from(this.#bytes.buffer, 0, this.startOf(this.count));
  }

  startOf(word: number): number {
    return this.#starts[word]!;
  }

  /** Returns the number of a word, from 0, and adds the word if it is new. */
  intern(text: Uint8Array, start: number, end: number): number {
    const slots = this.#slots;
    const bytes = this.#bytes;
    let slot = this.#slotOf(text, start, end);
    for (; slots[slot] !== 0; slot = (slot + 1) & (slots.length - 1)) {
      const word = slots[slot]! - 1;
      let known = this.#starts[word]!;
      let at = start;
      for (; at < end && bytes[known] === text[at]; at++) known++;
      if (at === end && bytes[known] === lineFeed) return word;
    }
    this.#append(text, start, end);
    slots[slot] = this.count;
    if (this.count * 2 > slots.length) this.#rehash();
    return this.count - 1;
  }

  #slotOf(text: Uint8Array, start: number, end: number): number {
    let hash = this.#seed;
    for (let at = start; at < end; at++) {
      hash = Math.imul(hash ^ text[at]!, 0x5bd1e995);
      hash ^= hash >>> 15;
    }
    return hash & (this.#slots.length - 1);
  }

  #append(text: Uint8Array, start: number, end: number): void {
    let to = this.startOf(this.count);
    if (to + end - start >= this.#bytes.length) {
      const longer = new Uint8Array(to * 2 + end - start);
      longer.set(this.#bytes);
      this.#bytes = longer;
    }
    const bytes = this.#bytes;
    for (let at = start; at < end; at++) bytes[to++] = text[at]!;
    bytes[to] = lineFeed;
    this.#starts = withIndex(this.#starts, ++this.count);
    this.#starts[this.count] = to + 1;
  }

  #rehash(): void {
    const slots = new Int32Array(this.#slots.length * 2);
    this.#slots = slots;
    for (let word = 0; word < this.count; word++) {
      let slot = this.#slotOf(this.#bytes, this.startOf(word), this.startOf(word + 1) - 1);
      while (slots[slot] !== 0) slot = (slot + 1) & (slots.length - 1);
      slots[slot] = word + 1;
    }
  }
}

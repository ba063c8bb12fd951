/**
 * A hash table of row keys, numbered in insertion order and stored as bytes in one buffer.
 *
 * A Map would be slower. The keys of a layer live for seconds, long enough for V8 to copy, mark and sweep each one, and a Map
 * lookup has three or four cache misses. Here a lookup has one, and there is nothing to collect.
 *
 * Keys are zero-padded to four-byte words, which are compared as numbers.
 */
import { invariant } from '../base/invariant.ts';
import type { RowKey } from './keys.ts';
import type { TextBuffer } from '../codec/text-buffer.ts';

/** Of a key that is not there. */
export const absent = -1;
const wordBytes = 4;
const keysFirst = 32;

export class KeyTable {
  #bytes = Buffer.alloc(keysFirst * 64);
  #words = viewOf(this.#bytes);
  #usedBytes = 0;
  /** Of each key: where it begins, and its length. */
  #places = new Int32Array(2 * keysFirst);
  /** Pairs of a hash and the number of its key + 1; at most half of them are taken. Open addressing with linear probing. */
  #slots = new Int32Array(4 * keysFirst);
  #size = 0;
  /** Senders choose parts of keys, and must not know which of them meet in a slot. */
  readonly #seed: number;

  constructor(seed: number) {
    this.#seed = seed;
  }

  get size(): number {
    return this.#size;
  }

  /** Its number, or `absent`. */
  find(key: RowKey): number {
    if (this.#size === 0) return absent;
    return this.#slots[this.#slotOf(this.#lay(key)) + 1]! - 1;
  }

  /** Its number: `size` as it was, if it is new. */
  add(key: RowKey): number {
    const hash = this.#lay(key);
    const slot = this.#slotOf(hash);
    const known = this.#slots[slot + 1]!;
    if (known > 0) return known - 1;
    const number = this.#size++;
    this.#slots[slot] = hash;
    this.#slots[slot + 1] = number + 1;
    this.#usedBytes += inWords(key.length);
    if (2 * this.#size === this.#places.length) this.#grow();
    return number;
  }

  /** A number by which any key can be compared, also one that is not there. Good until the next key is handed in. */
  probe(key: RowKey): number {
    this.#lay(key);
    return this.#size;
  }

  keyOf(number: number): RowKey {
    const at = this.#places[2 * number]!;
    return this.#bytes.toString('latin1', at, at + this.#places[2 * number + 1]!) as RowKey;
  }

  /** Of the keys of two numbers, by their bytes: negative, 0 or positive. */
  readonly compare = (some: number, other: number): number => {
    const words = this.#words;
    const places = this.#places;
    const someAt = places[2 * some]!;
    const otherAt = places[2 * other]!;
    const someLength = places[2 * some + 1]!;
    const otherLength = places[2 * other + 1]!;
    const length = Math.min(someLength, otherLength);
    for (let i = 0; i < length; i += wordBytes) {
      const someWord = words.getUint32(someAt + i);
      const otherWord = words.getUint32(otherAt + i);
      if (someWord !== otherWord) return someWord < otherWord ? -1 : 1;
    }
    return someLength - otherLength;
  };

  /** Forgets all keys, and keeps their memory for the next. */
  clear(): void {
    this.#slots.fill(0);
    this.#size = 0;
    this.#usedBytes = 0;
  }

  /** Writes it where the next new key belongs. @returns its hash */
  #lay(key: RowKey): number {
    const { length } = key;
    const at = this.#usedBytes;
    if (at + length + wordBytes > this.#bytes.length) this.#makeRoom(at + length + wordBytes);
    const words = this.#words;
    (this.#bytes as TextBuffer).latin1Write(key, at, length);
    words.setInt32(at + length, 0);
    let hash = this.#seed ^ length;
    for (let i = 0; i < length; i += wordBytes) {
      hash = Math.imul(hash ^ words.getInt32(at + i), 0x9e3779b1);
      hash = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b);
      hash ^= hash >>> 13;
    }
    this.#places[2 * this.#size] = at;
    this.#places[2 * this.#size + 1] = length;
    return hash;
  }

  /** Of the key that was laid last, or the free one where it belongs. */
  #slotOf(hash: number): number {
    const slots = this.#slots;
    const mask = slots.length - 2;
    for (let slot = hash & mask; ; slot = (slot + 2) & mask) {
      const number = slots[slot + 1]! - 1;
      if (number === absent || (slots[slot] === hash && this.compare(number, this.#size) === 0)) return slot;
    }
  }

  #makeRoom(bytes: number): void {
    invariant(bytes < 2 ** 30, 'the keys of a layer are bounded');
    const before = this.#bytes;
    this.#bytes = Buffer.allocUnsafeSlow(2 * bytes);
    this.#bytes.set(before.subarray(0, this.#usedBytes));
    this.#words = viewOf(this.#bytes);
  }

  #grow(): void {
    const places = new Int32Array(2 * this.#places.length);
    places.set(this.#places);
    this.#places = places;
    const before = this.#slots;
    const slots = new Int32Array(2 * before.length);
    const mask = slots.length - 2;
    for (let from = 0; from < before.length; from += 2) {
      if (before[from + 1] === 0) continue;
      let slot = before[from]! & mask;
      while (slots[slot + 1] !== 0) slot = (slot + 2) & mask;
      slots[slot] = before[from]!;
      slots[slot + 1] = before[from + 1]!;
    }
    this.#slots = slots;
  }
}

const viewOf = (bytes: Buffer): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
const inWords = (bytes: number): number => (bytes + wordBytes - 1) & -wordBytes;

/**
 * The values of a layer, indexed by key number. Small values are stored as bytes in one buffer, for the reason given in
 * `key-table.ts`. A value that is overwritten repeatedly takes at most a few times the space of its longest version.
 */
import { invariant } from '../base/invariant.ts';

/** A longer one is kept as it is: it is one object for many bytes. */
const copiedBytesMax = 4096;
/** In the place of a length. */
const deleted = -1;
const large = -2;
const valuesFirst = 32;

export class ValueTable {
  #bytes = new Uint8Array(valuesFirst * 128);
  #usedBytes = 0;
  /** Of each value: where it begins, its length, and how long it may become there. */
  #places = new Int32Array(3 * valuesFirst);
  #size = 0;
  readonly #large = new Map<number, Uint8Array>();

  /**
   * @param number one that has a value, or the next
   * @param value null: deleted. A large one must not change from now on.
   */
  set(number: number, value: Uint8Array | null): void {
    const at = 3 * number;
    if (number === this.#size) this.#add();
    else if (this.#places[at + 1] === large) this.#large.delete(number);
    const places = this.#places;
    if (value === null) {
      places[at + 1] = deleted;
      return;
    }
    const { length } = value;
    if (length > copiedBytesMax) {
      places[at + 1] = large;
      this.#large.set(number, value);
      return;
    }
    if (length > places[at + 2]!) {
      places[at + 2] = Math.max(length, 2 * places[at + 2]!);
      places[at] = this.#take(places[at + 2]!);
    }
    places[at + 1] = length;
    this.#bytes.set(value, places[at]);
  }

  isDeleted(number: number): boolean {
    return this.#places[3 * number + 1] === deleted;
  }

  /** Bytes that stay as they are. */
  get(number: number): Uint8Array | null {
    const lent = this.lend(number);
    return lent === null || lent.length > copiedBytesMax ? lent : Buffer.from(lent);
  }

  /** Good until a value is set, or all are cleared. */
  lend(number: number): Uint8Array | null {
    const at = this.#places[3 * number]!;
    const length = this.#places[3 * number + 1]!;
    if (length === deleted) return null;
    return length === large ? this.#large.get(number)! : this.#bytes.subarray(at, at + length);
  }

  /** Forgets all values, and keeps their memory for the next. */
  clear(): void {
    this.#large.clear();
    this.#size = 0;
    this.#usedBytes = 0;
  }

  #add(): void {
    const at = 3 * this.#size++;
    if (at === this.#places.length) {
      const before = this.#places;
      this.#places = new Int32Array(2 * before.length);
      this.#places.set(before);
    }
    this.#places[at] = 0;
    this.#places[at + 2] = 0;
  }

  #take(bytes: number): number {
    const at = this.#usedBytes;
    this.#usedBytes += bytes;
    if (this.#usedBytes > this.#bytes.length) {
      invariant(this.#usedBytes < 2 ** 31, 'the values of a layer are bounded');
      const before = this.#bytes;
      this.#bytes = new Uint8Array(2 * this.#usedBytes);
      this.#bytes.set(before.subarray(0, at));
    }
    return at;
  }
}

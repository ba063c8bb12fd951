/**
 * The values of a layer, indexed by key number. Small values are stored as bytes in shared blocks, for the reason given in
 * `key-table.ts`. A value that is overwritten repeatedly takes at most a few times the space of its longest version.
 */
import { invariant } from '../base/invariant.ts';

/** A longer one is kept as it is: it is one object for many bytes. */
const copiedBytesMax = 4096;
/** In the place of a length. */
const deleted = -1;
const large = -2;
const valuesFirst = 32;
/** One growing buffer would be copied at each step, and would be up to half empty. No value crosses the end of a block. */
const blockBits = 17;
const blockBytes = 1 << blockBits;
const noBytes = new Uint8Array(0);

export class ValueTable {
  readonly #blocks: Uint8Array[] = [];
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
    const start = places[at]!;
    if (length > 0) this.#blocks[start >> blockBits]!.set(value, start % blockBytes);
  }

  isDeleted(number: number): boolean {
    return this.#places[3 * number + 1] === deleted;
  }

  /** Bytes that stay as they are. */
  get(number: number): Uint8Array | null {
    const lent = this.lend(number);
    if (lent === null || lent.length > copiedBytesMax) return lent;

    const copy = Buffer.allocUnsafe(lent.length);
    copy.set(lent);
    return copy;
  }

  /** Good until a value is set, or all are cleared. */
  lend(number: number): Uint8Array | null {
    const at = this.#places[3 * number]!;
    const length = this.#places[3 * number + 1]!;
    if (length === deleted) return null;
    if (length === large) return this.#large.get(number)!;
    const start = at % blockBytes;
    return length === 0 ? noBytes : this.#blocks[at >> blockBits]!.subarray(start, start + length);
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
    const leftBytes = blockBytes - (this.#usedBytes % blockBytes);
    const at = this.#usedBytes + (bytes > leftBytes ? leftBytes : 0);
    this.#usedBytes = at + bytes;
    invariant(this.#usedBytes < 2 ** 31, 'the values of a layer are bounded');
    if (at >> blockBits === this.#blocks.length) this.#blocks.push(new Uint8Array(blockBytes));
    return at;
  }
}

/** Sorted rows in memory that are committed in the log but not yet in the tree. Deletions are stored as rows too. */
import { chunkCodec, decompressChunk } from './compression/chunk-codec.ts';
import { originalRow, rowCodec } from './compression/compressed-rows.ts';
import { absent, KeyTable } from './key-table.ts';
import type { RowKey } from './keys.ts';
import { damagedValue } from './sealing/frame.ts';
import { SortedRuns } from './sorted-runs.ts';
import type { StoreOp } from './store.ts';
import { ValueTable } from './value-table.ts';

export interface LayerRow {
  readonly key: RowKey;
  /** null: deleted, whatever lies below says. */
  readonly value: Uint8Array | null;
}

export class Layer {
  readonly #keys: KeyTable;
  readonly #values = new ValueTable();
  /** The `codec` of each value that has one, by key number. */
  readonly #codecs = new Map<number, number>();
  /** By the first byte of their keys, which is the keyspace's letter: a read of one leaves the others as they came. */
  readonly #keyspaces = new Map<number, SortedRuns>();

  /** @param seed of its hashes; nothing that can be read depends on it */
  constructor(seed: number) {
    this.#keys = new KeyTable(seed);
  }

  get size(): number {
    return this.#keys.size;
  }

  /** undefined: this layer says nothing of the key. */
  get(key: RowKey): Uint8Array | null | undefined {
    const number = this.#find(key);
    return number === absent ? undefined : this.#original(number);
  }

  /** undefined as above. */
  has(key: RowKey): boolean | undefined {
    const number = this.#find(key);
    return number === absent ? undefined : !this.#values.isDeleted(number);
  }

  apply(ops: readonly StoreOp[]): void {
    for (const { key, value, codec } of ops) {
      const { size } = this.#keys;
      const number = this.#keys.add(key);
      this.#values.set(number, value);
      if (codec !== undefined) this.#codecs.set(number, codec);
      else if (number !== size && this.#codecs.size > 0) this.#codecs.delete(number);
      if (number === size) this.#keyspaceOf(key.charCodeAt(0)).add(number);
    }
  }

  /** Up to `limit` rows from `start` (inclusive) to `end` (exclusive), from the lower or from the upper end. */
  range(start: RowKey, end: RowKey, limit: number, reverse: boolean): LayerRow[] {
    const numbers = this.#between(start, end, limit, reverse);
    return numbers.map((number) => ({ key: this.#keys.keyOf(number), value: this.#original(number) }));
  }

  /** Whether it says anything of keys from `start` (inclusive) to `end` (exclusive). */
  hasAny(start: RowKey, end: RowKey): boolean {
    return this.#between(start, end, 1, false).length > 0;
  }

  /** Up to `limit` rows from `start` on, whose values are good until the layer changes. */
  lend(start: RowKey, limit: number): StoreOp[] {
    return this.#between(start, null, limit, false).map((number) => {
      const key = this.#keys.keyOf(number);
      const value = this.#values.lend(number);
      const codec = this.#codecs.size === 0 ? undefined : this.#codecs.get(number);
      return codec === undefined ? { key, value } : { key, value, codec };
    });
  }

  /** Forgets all rows, and keeps their memory for the next. */
  clear(): void {
    this.#keys.clear();
    this.#values.clear();
    this.#codecs.clear();
    this.#keyspaces.clear();
  }

  #original(number: number): Uint8Array | null {
    const codec = this.#codecs.size === 0 ? undefined : this.#codecs.get(number);
    if (codec === rowCodec) return originalRow(this.#keys.keyOf(number), this.#values.lend(number)!);
    if (codec === chunkCodec) return decompressChunk(this.#values.lend(number)!) ?? damagedValue;
    return this.#values.get(number);
  }

  /** Hashing a key costs more than the rest of a lookup, and the journal's layers have none of the keyspaces that actors read. */
  #find(key: RowKey): number {
    return this.#keyspaces.has(key.charCodeAt(0)) ? this.#keys.find(key) : absent;
  }

  #between(start: RowKey, end: RowKey | null, limit: number, reverse: boolean): number[] {
    let numbers: number[] = [];
    for (const letter of this.#lettersOf(start, end, reverse)) {
      const found = this.#keyspaces.get(letter)!.between(start, end, limit - numbers.length, reverse);
      numbers = numbers.length === 0 ? found : numbers.concat(found);
      if (numbers.length >= limit) break;
    }
    return numbers;
  }

  /** The keyspaces that have keys there, in order. Nearly always it is one at most. */
  #lettersOf(start: RowKey, end: RowKey | null, reverse: boolean): number[] {
    const from = start === '' ? 0 : start.charCodeAt(0);
    const to = end === null ? 0xff : end.charCodeAt(0);
    if (from === to) return this.#keyspaces.has(from) ? [from] : [];
    const letters = [...this.#keyspaces.keys()].filter((letter) => letter >= from && letter <= to);
    return letters.sort((a, b) => (reverse ? b - a : a - b));
  }

  #keyspaceOf(letter: number): SortedRuns {
    let keyspace = this.#keyspaces.get(letter);
    if (keyspace === undefined) this.#keyspaces.set(letter, (keyspace = new SortedRuns(this.#keys)));
    return keyspace;
  }
}

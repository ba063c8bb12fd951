/**
 * The sort order of a layer's keys, which are only ever added. A key is identified by its number (`key-table.ts`).
 *
 *     add --> unsorted tail -- full, or read --> sorted run -- as long as its neighbour --> merged with it
 *
 * A layer has 40,000 keys or more, and sorting them all when it is sealed would block the event loop. Sorting small runs and
 * merging them is the same work in small steps.
 */
import type { KeyTable } from './key-table.ts';
import type { RowKey } from './keys.ts';

const tailKeysMax = 1_024;
/** Longer ones are not made: a merge costs 0.1 to 0.3 us a key, most of it for looking at keys that are in no cache. */
const runKeysMax = 16_384;

export class SortedRuns {
  readonly #keys: KeyTable;
  #runs: Int32Array[] = [];
  #tail: number[] = [];

  constructor(keys: KeyTable) {
    this.#keys = keys;
  }

  /** Adds a key that is not there yet. */
  add(number: number): void {
    if (this.#tail.push(number) >= tailKeysMax) this.#settle();
  }

  /** Up to `limit` keys from `start` (inclusive) to `end` (exclusive; null: none), from the lower or from the upper end. */
  between(start: RowKey, end: RowKey | null, limit: number, reverse: boolean): number[] {
    this.#settle();
    const runs = this.#runs;
    const { compare } = this.#keys;
    const lows = this.#placesOf(start);
    const highs = end === null ? runs.map(({ length }) => length) : this.#placesOf(end);
    const found: number[] = [];
    while (found.length < limit) {
      let next = -1;
      let best = 0;
      for (let i = 0; i < runs.length; i++) {
        if (lows[i]! >= highs[i]!) continue;
        const other = runs[i]![reverse ? highs[i]! - 1 : lows[i]!]!;
        if (next >= 0 && compare(other, best) < 0 === reverse) continue;
        next = i;
        best = other;
      }
      if (next < 0) break;
      found.push(best);
      if (reverse) highs[next]!--;
      else lows[next]!++;
    }
    return found;
  }

  /** In each run, of the first key that is not below this one. */
  #placesOf(key: RowKey): number[] {
    const probe = this.#keys.probe(key);
    return this.#runs.map((run) => {
      let low = 0;
      let high = run.length;
      while (low < high) {
        const middle = (low + high) >>> 1;
        if (this.#keys.compare(run[middle]!, probe) < 0) low = middle + 1;
        else high = middle;
      }
      return low;
    });
  }

  #settle(): void {
    if (this.#tail.length === 0) return;
    let run: Int32Array = new Int32Array(this.#tail.sort(this.#keys.compare));
    this.#tail = [];
    for (let before = this.#runs.at(-1); before !== undefined; before = this.#runs.at(-1)) {
      // So each key is merged a few times only, and there are few runs, also when a read follows each key.
      if (before.length > 2 * run.length || before.length + run.length > runKeysMax) break;
      run = this.#merged(before, run);
      this.#runs.pop();
    }
    this.#runs.push(run);
  }

  #merged(some: Int32Array, others: Int32Array): Int32Array {
    const { compare } = this.#keys;
    const all = new Int32Array(some.length + others.length);
    let at = 0;
    for (let i = 0; i < some.length; i++) {
      while (at < others.length && compare(others[at]!, some[i]!) < 0) all[i + at] = others[at++]!;
      all[i + at] = some[i]!;
    }
    for (; at < others.length; at++) all[some.length + at] = others[at]!;
    return all;
  }
}

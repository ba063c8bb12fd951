/** The events of one webhook that wait for another attempt, and the changes that its actor does not have yet. */
import type { EventPosition, Retry } from './protocol.ts';
import { skewMsMax } from '../../../runtime/base/time-range.ts';

export const keyOf = ({ partition, seq }: EventPosition): string => `${partition}/${seq}`;

export class RetryTable {
  /** Oldest event first, apart from a replay. */
  readonly #retries = new Map<string, Retry>();
  /** A bare position stands for a deletion. */
  readonly #changes = new Map<string, Retry | EventPosition>();
  /** A lower bound, which saves scanning the table while nothing is due. */
  #nextDueMs = 0;
  #dueBeforeMs: number;
  #checkedMs = 0;

  /** @param dueBeforeMs events whose last attempt was before this time are due at once */
  constructor(stored: readonly Retry[], dueBeforeMs: number) {
    for (const retry of stored.toSorted((a, b) => a.eventMs - b.eventMs)) this.#retries.set(keyOf(retry), retry);
    this.#dueBeforeMs = dueBeforeMs;
  }

  get size(): number {
    return this.#retries.size;
  }

  get changeCount(): number {
    return this.#changes.size;
  }

  get oldest(): Retry | undefined {
    return this.#retries.values().next().value;
  }

  get(position: EventPosition): Retry | undefined {
    return this.#retries.get(keyOf(position));
  }

  put(retry: Retry): void {
    this.#retries.set(keyOf(retry), retry);
    this.#changes.set(keyOf(retry), retry);
    this.#nextDueMs = Math.min(this.#nextDueMs, retry.dueMs);
  }

  delete({ partition, seq }: EventPosition): void {
    const position = { partition, seq };
    if (this.#retries.delete(keyOf(position))) this.#changes.set(keyOf(position), position);
  }

  makeAllDue(nowMs: number): void {
    this.#dueBeforeMs = nowMs;
    this.#nextDueMs = 0;
  }

  /** Returns up to `limit` events that are due at `nowMs`. They stay due until they are put again or deleted. */
  due(nowMs: number, limit: number): Retry[] {
    // After the clock has gone back, the attempts that are dated in the future are due.
    const futureMs = nowMs + skewMsMax;
    if (this.#checkedMs > futureMs || this.#dueBeforeMs > futureMs) this.makeAllDue(nowMs);
    this.#checkedMs = nowMs;
    if (nowMs < this.#nextDueMs) return [];
    const due: Retry[] = [];
    this.#nextDueMs = Infinity;
    for (const retry of this.#retries.values()) {
      const dueMs = retry.lastMs < this.#dueBeforeMs || retry.lastMs > futureMs ? 0 : retry.dueMs;
      this.#nextDueMs = Math.min(this.#nextDueMs, dueMs);
      if (dueMs <= nowMs && due.push(retry) === limit) break;
    }
    return due;
  }

  /** Returns the event whose last attempt is the longest ago. */
  leastRecent(): Retry | undefined {
    let found: Retry | undefined;
    for (const retry of this.#retries.values()) if (retry.lastMs < (found?.lastMs ?? Infinity)) found = retry;
    return found;
  }

  /** Returns the changes to report. They are returned again until `confirm` is called. */
  changes(): { retries: Retry[]; settled: EventPosition[]; confirm(): void } {
    const taken = [...this.#changes];
    const values = taken.map(([, change]) => change);
    return {
      retries: values.filter((change) => 'dueMs' in change),
      settled: values.filter((change) => !('dueMs' in change)),
      confirm: () => {
        for (const [key, change] of taken) if (this.#changes.get(key) === change) this.#changes.delete(key);
      },
    };
  }
}

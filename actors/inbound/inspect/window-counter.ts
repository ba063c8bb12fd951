/** Counts events per key in fixed windows, in the memory of one thread. The least recently used keys are forgotten first. */
import type { Clock } from '../../../runtime/base/clock.ts';
import { LruCache } from '../../../runtime/base/lru-cache.ts';

const keysMax = 20_000;

export class WindowCounter {
  readonly #clock: Clock;
  readonly #windowMs: number;
  readonly #windows = new LruCache<string, { count: number; readonly endMs: number }>(keysMax);

  /** @param windowMs a key's window starts with its first event */
  constructor(clock: Clock, windowMs: number) {
    this.#clock = clock;
    this.#windowMs = windowMs;
  }

  count(key: string): number {
    const window = this.#windows.get(key);
    return window !== undefined && window.endMs > this.#clock.monotonicMs() ? window.count : 0;
  }

  /** Returns the count including this event. */
  add(key: string): number {
    const nowMs = this.#clock.monotonicMs();
    const window = this.#windows.get(key);
    if (window !== undefined && window.endMs > nowMs) return ++window.count;
    this.#windows.set(key, { count: 1, endMs: nowMs + this.#windowMs });
    return 1;
  }
}

/**
 * The shared least-recently-used cache, and the only importer of the `lru-cache` package.
 *
 * It has no clock and no timers, so it is deterministic in the simulator. A caller that needs expiry stores a deadline from its
 * injected clock in the value.
 */
import { LRUCache } from 'lru-cache';

export interface LruCacheOptions<Key, Value> {
  /** Returns the share of the capacity that a value takes, as a positive integer. Called once, by `set`. Default: 1. */
  readonly weigh?: (value: Value) => number;
  /** Called after an entry was evicted, deleted, replaced or cleared. */
  readonly onRemoved?: (key: Key) => void;
}

export class LruCache<Key extends string | number | object, Value extends object | string | number | boolean> {
  readonly #entries: LRUCache<Key, Value>;

  /** @param capacity the maximum total weight, a positive integer */
  constructor(capacity: number, { weigh = () => 1, onRemoved }: LruCacheOptions<Key, Value> = {}) {
    // With `max` instead of `maxSize`, the library would allocate the full capacity in advance.
    this.#entries = new LRUCache<Key, Value>({
      maxSize: capacity,
      sizeCalculation: (value) => weigh(value),
      ...(onRemoved && { disposeAfter: (_value, key) => onRemoved(key) }),
    });
  }

  /** The number of entries. */
  get size(): number {
    return this.#entries.size;
  }

  /** Returns the value and marks it as the most recently used. */
  get(key: Key): Value | undefined {
    return this.#entries.get(key);
  }

  /** Returns the value without changing the eviction order. */
  peek(key: Key): Value | undefined {
    return this.#entries.peek(key);
  }

  /** Stores the value as the most recently used and evicts others until it fits. A value above the capacity is not stored. */
  set(key: Key, value: Value): void {
    // The library does not weigh an object again that it already holds, although the object may have grown.
    this.#entries.delete(key);
    this.#entries.set(key, value);
  }

  delete(key: Key): void {
    this.#entries.delete(key);
  }

  clear(): void {
    this.#entries.clear();
  }

  /** Returns the values, least recently used first. */
  values(): Value[] {
    return [...this.#entries.values()].reverse();
  }
}

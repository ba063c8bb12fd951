/**
 * A thread's cache for all searches. It is bounded in bytes, and an entry expires when no search has used it for ten minutes.
 *
 * A search fills only a share of the cache. One that needs more would otherwise evict its own first entries, and its repetition
 * would find none of them.
 */
import type { Clock } from '../../../../runtime/base/clock.ts';
import { LruCache } from '../../../../runtime/base/lru-cache.ts';

interface Entry {
  readonly key: string;
  readonly value: unknown;
  readonly bytes: number;
  usedMs: number;
  /** The last search that counted the entry against its share. */
  search: number;
}

/** `bulk` is the data from which results are computed. Results have their own share, so that bulk data cannot displace them. */
export type EntryKind = 'bulk' | 'result';

/** One search's access to the entries of its mailbox. */
export interface CacheShare {
  get(kind: EntryKind, key: string): unknown;
  /** Stores nothing once the share is used up. */
  set(kind: EntryKind, key: string, value: unknown, bytes: number): void;
}

const idleMsMax = 600_000;
const sweepEveryMs = 60_000;
const entryBytes = 400;
const shares: Readonly<Record<EntryKind, number>> = { bulk: 0.7, result: 0.25 };

export class SearchCache {
  readonly #clock: Clock;
  readonly #bytesMax: number;
  readonly #entries: LruCache<string, Entry>;
  #searches = 0;
  #cancelSweep: (() => void) | null = null;
  #isClosed = false;

  constructor(clock: Clock, bytesMax: number) {
    this.#clock = clock;
    this.#bytesMax = bytesMax;
    this.#entries = new LruCache(bytesMax, { weigh: ({ bytes }) => bytes });
  }

  share(mailboxId: string): CacheShare {
    const search = ++this.#searches;
    const used = { bulk: 0, result: 0 };
    return {
      get: (kind, name) => {
        const entry = this.#entries.get(`${mailboxId} ${name}`);
        if (entry === undefined) return undefined;
        if (entry.search !== search) used[kind] += entry.bytes;
        entry.search = search;
        entry.usedMs = this.#clock.monotonicMs();
        return entry.value;
      },
      set: (kind, name, value, valueBytes) => {
        const key = `${mailboxId} ${name}`;
        const bytes = valueBytes + entryBytes + 2 * key.length;
        const replaced = this.#entries.peek(key);
        const total = used[kind] + bytes - (replaced?.search === search ? replaced.bytes : 0);
        if (this.#isClosed || total > shares[kind] * this.#bytesMax) return;
        used[kind] = total;
        this.#entries.set(key, { key, value, bytes, search, usedMs: this.#clock.monotonicMs() });
        this.#sweepLater();
      },
    };
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelSweep?.();
    this.#entries.clear();
  }

  #sweepLater(): void {
    this.#cancelSweep ??= this.#clock.after(sweepEveryMs, () => {
      this.#cancelSweep = null;
      const limitMs = this.#clock.monotonicMs() + sweepEveryMs - idleMsMax;
      for (const { key, usedMs } of this.#entries.values()) if (usedMs <= limitMs) this.#entries.delete(key);
      if (this.#entries.size > 0) this.#sweepLater();
    });
  }
}

/** Collects the writes of a restore into transactions of bounded size, and reads through them. */
import { after, type RowKey } from '../../store/keys.ts';
import { rangeUpTo, type Store, type StoredRow, type StoreOp } from '../../store/store.ts';

/** Each row may dirty a page of its own, and LMDB keeps the dirty pages of a transaction in memory. */
const batchRowsMax = 4_000;
const batchBytesMax = 16 * 1024 * 1024;
const pageRows = 200;
const pageBytesMax = 4 * 1024 * 1024;

export interface KeyBounds {
  readonly start: RowKey;
  readonly end: RowKey;
}

/** Yields the committed rows between two keys. No cursor stays open, so the store may be written in between. */
export function* pagesOf(store: Pick<Store, 'range'>, { start, end }: KeyBounds): Iterable<readonly StoredRow[]> {
  for (let from = start; ; ) {
    const { rows, isAll } = rangeUpTo(pageBytesMax, (part) => store.range(part), { start: from, end, limit: pageRows });
    if (rows.length > 0) yield rows;
    if (isAll) return;
    from = after(rows.at(-1)!.key);
  }
}

export class BatchedStore {
  readonly store: Store;
  readonly #beforeWrite: () => void;
  #pending = new Map<RowKey, Uint8Array | null>();
  #bytes = 0;

  /** @param beforeWrite may throw to end the restore */
  constructor(store: Store, beforeWrite: () => void) {
    this.store = store;
    this.#beforeWrite = beforeWrite;
  }

  get(key: RowKey): Uint8Array | undefined {
    const pending = this.#pending.get(key);
    return pending === undefined ? this.store.get(key) : (pending ?? undefined);
  }

  add(ops: Iterable<StoreOp>): void {
    for (const { key, value } of ops) {
      this.#pending.set(key, value);
      this.#bytes += key.length + (value?.byteLength ?? 0);
    }
  }

  /** Yields rows as they are in the store. Changes that were not flushed before the call may be missing. */
  async *rows(bounds: KeyBounds): AsyncIterable<StoredRow> {
    for (const page of pagesOf(this.store, bounds)) {
      yield* page;
      await this.flushIfFull();
    }
  }

  async flushIfFull(): Promise<void> {
    if (this.#pending.size >= batchRowsMax || this.#bytes >= batchBytesMax) await this.flush();
  }

  async flush(): Promise<void> {
    if (this.#pending.size === 0) return;
    this.#beforeWrite();
    const ops = Array.from(this.#pending, ([key, value]) => ({ key, value }));
    this.#pending = new Map();
    this.#bytes = 0;
    await this.store.write(ops);
  }
}

/**
 * The interface to a node's durable storage: one ordered keyspace with atomic, durable batches.
 *
 * `journaled-store.ts` (which nodes use), `lmdb-store.ts` and `memory-store.ts` pass the same contract test:
 * - A batch is applied atomically, and `write` resolves only when the batch would survive a power loss.
 * - Nothing is readable before it is durable.
 * - Batches become durable in the order of their `write` calls. `writeApart` calls have their own order.
 * - After a failed `write` the store accepts nothing more, and the node must stop.
 *
 * `keys.ts` defines the keys, `codec/row.ts` adds checksums, and `cluster/replication/log/batch-writer.ts` forms the batches.
 */
import { after, type RowKey } from './keys.ts';

export interface StoreOp {
  readonly key: RowKey;
  /** `null` deletes the row if it exists. The bytes must not change until `write` settles. */
  readonly value: Uint8Array | null;
  /**
   * Set on a value that already has its stored form, with 0 if compression does not pay. Reads return the original bytes. Only for
   * a layer, or a store that `takesCompressed`.
   */
  readonly codec?: number;
}

export interface RangeOptions {
  /** Inclusive. */
  readonly start: RowKey;
  /** Exclusive. */
  readonly end: RowKey;
  /** Required, because a long read pins old pages and blocks the event loop. Continue from the last key. */
  readonly limit: number;
  /** Reads in descending order. */
  readonly reverse?: boolean;
  /** Lets the store return empty values, which saves decrypting them. */
  readonly keysOnly?: boolean;
}

/** The argument of a `get` or of a `range`. */
export type StoreRead = RowKey | RangeOptions;

export interface StoredRow {
  readonly key: RowKey;
  readonly value: Uint8Array;
}

const sampleRows = 8;
/** Large rows may follow small ones. */
const stepRowsMax = 32;

/** Reads a range in ascending order, and stops once it has `bytesMax`. The size of the latest rows decides how many are read next. */
export function rangeUpTo<Row extends StoreOp>(
  bytesMax: number,
  read: (options: RangeOptions) => readonly Row[],
  { start, end, limit }: Omit<RangeOptions, 'reverse'>,
): { readonly rows: readonly Row[]; readonly isAll: boolean } {
  const rows: Row[] = [];
  for (let from = start, step = sampleRows, bytesLeft = bytesMax; rows.length < limit && bytesLeft > 0;) {
    const wanted = Math.min(step, stepRowsMax, limit - rows.length);
    const found = from < end ? read({ start: from, end, limit: wanted }) : [];
    rows.push(...found);
    if (found.length < wanted) return { rows, isAll: true };
    const bytes = found.reduce((sum, { key, value }) => sum + key.length + (value?.byteLength ?? 0), 0);
    bytesLeft -= bytes;
    step = Math.ceil((bytesLeft * found.length) / bytes);
    from = after(found.at(-1)!.key);
  }
  return { rows, isAll: false };
}

export interface StoreStats {
  /** Bytes of the store that hold data or free pages. */
  readonly sizeBytes: number;
  /** The part of `sizeBytes` that deletions have freed for reuse. Only `file-compaction.ts` shrinks the file. */
  readonly reusableBytes: number;
  /** The maximum size of the file. */
  readonly sizeBytesMax: number;
  /** Free bytes on the underlying file system. */
  readonly freeBytes: number;
  /** Space that is allocated for the file to grow into, and not part of `freeBytes`. Absent if the store keeps none. */
  readonly reserve?: {
    readonly leftBytes: number;
    readonly targetBytes: number;
    /** True while a write is waiting for space. */
    readonly isBlocked: boolean;
  };
}

export interface Store {
  /** Returns a copy of the committed value, or undefined if there is none. */
  get(key: RowKey): Uint8Array | undefined;
  /** Like `get`, but the bytes are valid only until the next read or the end of the turn, and must not be changed. */
  peek?(key: RowKey): Uint8Array | undefined;
  has(key: RowKey): boolean;
  /** Returns committed rows in bytewise key order. No cursor stays open. */
  range(options: RangeOptions): StoredRow[];
  /**
   * Prefetches rows off the event loop, so that reading them in `done` does not block on the disk. Missing rows are ignored.
   * `done` is always called, and synchronously if all rows are in memory. The reads of one call overlap, and share requests.
   * @param client on whose behalf the rows are loaded. Clients share the disk in turn.
   */
  warm(reads: readonly StoreRead[], done: () => void, client?: string): void;
  write(ops: readonly StoreOp[]): Promise<void>;
  /** True if the next write may have ops with a `codec`. Call it only if there is a compressed value to write. */
  takesCompressed?(): boolean;
  /**
   * Like `write`, but not ordered with it: a power loss may keep either batch without the other. Use it for rows that can be
   * rebuilt from what `write` made durable. A key must always be written by the same one of the two methods.
   */
  writeApart(ops: readonly StoreOp[]): Promise<void>;
  stats(): StoreStats;
  close(): Promise<void>;
}

export const peekAt = (store: Pick<Store, 'get' | 'peek'>, key: RowKey): Uint8Array | undefined =>
  store.peek === undefined ? store.get(key) : store.peek(key);

export const warmed = (store: Pick<Store, 'warm'>, reads: readonly StoreRead[], client?: string): Promise<void> =>
  new Promise((done) => store.warm(reads, done, client));

/**
 * An in-memory store for tests and the simulator. It follows the contract of `store.ts`, but its owner decides when each write
 * becomes durable.
 *
 * Writes settle in order, and are not readable before that. The rows outlive the store in a `MemoryDisk`, as a file outlives a
 * process.
 */
import { systemClock } from '../base/clock.ts';
import type { RowKey } from './keys.ts';
import { requireValidOps, requireValidRange } from './check-ops.ts';
import { abandonAttempt, type PageLoad, runningAttempt } from './cold-reads.ts';
import { SortedKeys } from './sorted-keys.ts';
import type { RangeOptions, Store, StoredRow, StoreOp, StoreRead, StoreStats } from './store.ts';
import { storeClosed, storeFailed } from './store-errors.ts';

export interface MemoryStoreOptions {
  /** Where the rows live. Default: a new, empty disk. */
  readonly disk?: MemoryDisk;
  /**
   * Is handed a function for each write and calls it when the oldest unsettled write of that lane shall become durable: not
   * before `write` has returned. Default: at the next turn of the loop.
   */
  readonly settle?: (apply: () => void, lane: WriteLane) => void;
  /** Simulates rows that are not in memory. Asked for each read that may wait; returns undefined if it need not. */
  readonly coldLoad?: (attempt: number) => PageLoad | undefined;
  /** As `LmdbStoreOptions.fatal`. Only `MemoryStore.fail` leads to it. */
  readonly fatal?: (error: unknown) => void;
}

/** Writes of one lane become durable in order, and know nothing of those of the other. */
export const writeLanes = ['write', 'writeApart'] as const;
export type WriteLane = (typeof writeLanes)[number];

interface UnsettledWrite {
  readonly ops: readonly StoreOp[];
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

export class MemoryStore implements Store {
  readonly disk: MemoryDisk;
  readonly #settle: (apply: () => void, lane: WriteLane) => void;
  readonly #fatal: (error: unknown) => void;
  readonly #coldLoad: MemoryStoreOptions['coldLoad'];
  readonly #unsettled: Readonly<Record<WriteLane, UnsettledWrite[]>> = { write: [], writeApart: [] };
  readonly #last: Record<WriteLane, Promise<void>> = { write: Promise.resolve(), writeApart: Promise.resolve() };
  #refusal: Error | undefined;

  constructor(options: MemoryStoreOptions = {}) {
    this.disk = options.disk ?? new MemoryDisk();
    this.#settle = options.settle ?? ((apply) => systemClock.soon(apply));
    this.#coldLoad = options.coldLoad;
    this.#fatal = options.fatal ?? (() => {});
  }

  get(key: RowKey): Uint8Array | undefined {
    this.#abandonIfCold();
    const value = this.disk.get(key);
    return value && new Uint8Array(value);
  }

  has(key: RowKey): boolean {
    this.#abandonIfCold();
    return this.disk.get(key) !== undefined;
  }

  range(options: RangeOptions): StoredRow[] {
    requireValidRange(options);
    const { start, end, limit, reverse = false } = options;
    this.#abandonIfCold();
    return this.disk.range(start, end, limit, reverse);
  }

  warm(reads: readonly StoreRead[], done: () => void, client = ''): void {
    const load = reads.length === 0 ? undefined : this.#coldLoad?.(runningAttempt());
    if (load === undefined) done();
    else load(client, done);
  }

  #abandonIfCold(): void {
    const load = runningAttempt() === 0 ? undefined : this.#coldLoad?.(runningAttempt());
    if (load !== undefined) abandonAttempt(load);
  }

  write(ops: readonly StoreOp[]): Promise<void> {
    return this.#write(ops, 'write');
  }

  writeApart(ops: readonly StoreOp[]): Promise<void> {
    return this.#write(ops, 'writeApart');
  }

  stats(): StoreStats {
    const sizeBytes = this.disk.sizeBytes;
    const { bytesMax } = this.disk;
    return { sizeBytes, reusableBytes: 0, sizeBytesMax: bytesMax, freeBytes: Math.max(0, bytesMax - sizeBytes) };
  }

  async close(): Promise<void> {
    this.#refusal ??= storeClosed();
    // Whoever made the write hears of its failure; closing only waits for the end of it.
    await Promise.allSettled(writeLanes.map((lane) => this.#last[lane]));
  }

  /** As a failed fsync: no unsettled write becomes durable, all are rejected, and the owner is told. */
  fail(cause: unknown): void {
    if (this.#refusal !== undefined) return;
    const error = storeFailed(cause);
    this.#refusal = error;
    for (const lane of writeLanes) for (const { reject } of this.#unsettled[lane].splice(0)) reject(error);
    this.#fatal(error);
  }

  /**
   * As a power loss or `kill -9`: the oldest `kept` of the unsettled writes of each lane have become durable although nobody
   * was told, the others are lost, and no promise of this store ever settles. Open another store on the same disk.
   */
  halt(kept: Readonly<Partial<Record<WriteLane, number>>> = {}): void {
    this.#refusal ??= storeClosed();
    for (const lane of writeLanes) {
      for (const { ops } of this.#unsettled[lane].splice(0).slice(0, kept[lane] ?? 0)) this.disk.apply(ops);
      this.#last[lane] = Promise.resolve();
    }
  }

  /** How many writes wait for their turn. */
  get unsettledWrites(): number {
    return this.#unsettled.write.length + this.#unsettled.writeApart.length;
  }

  #write(ops: readonly StoreOp[], lane: WriteLane): Promise<void> {
    if (this.#refusal !== undefined) return Promise.reject(this.#refusal);
    // Nothing to wait for but those before it: writes settle in the order of their calls.
    if (ops.length === 0) return this.#last[lane];
    requireValidOps(ops);
    const settled = new Promise<void>((resolve, reject) => this.#unsettled[lane].push({ ops, resolve, reject }));
    this.#last[lane] = settled;
    this.#settle(() => this.#settleOldest(lane), lane);
    return settled;
  }

  #settleOldest(lane: WriteLane): void {
    // Nothing is left when the store has failed or was halted meanwhile.
    const oldest = this.#unsettled[lane].shift();
    if (oldest === undefined) return;
    this.disk.apply(oldest.ops);
    oldest.resolve();
  }
}

/** The durable rows of a `MemoryStore`. */
export class MemoryDisk {
  /** What `stats` reports as the room there is. It refuses nothing: the space guard does. */
  bytesMax = 2 ** 40;
  /** Bytes of all keys and values. */
  sizeBytes = 0;
  readonly #rows = new Map<RowKey, Uint8Array>();
  readonly #keys = new SortedKeys();

  get(key: RowKey): Uint8Array | undefined {
    return this.#rows.get(key);
  }

  /** The disk as it is now: what a crash at this moment would leave. */
  copy(): MemoryDisk {
    const copy = new MemoryDisk();
    copy.bytesMax = this.bytesMax;
    copy.apply([...this.#rows].map(([key, value]) => ({ key, value })));
    return copy;
  }

  range(start: RowKey, end: RowKey, limit: number, reverse: boolean): StoredRow[] {
    const keys = this.#keys.between(start, end, limit, reverse);
    return keys.map((key) => ({ key, value: new Uint8Array(this.#rows.get(key) as Uint8Array) }));
  }

  apply(ops: readonly StoreOp[]): void {
    for (const { key, value } of ops) {
      const before = this.#rows.get(key);
      if (before !== undefined) this.sizeBytes -= key.length + before.byteLength;
      if (value !== null) {
        // The caller may change its bytes once the write has settled.
        this.#rows.set(key, new Uint8Array(value));
        this.sizeBytes += key.length + value.byteLength;
        if (before === undefined) this.#keys.add(key);
      } else if (before !== undefined) {
        this.#rows.delete(key);
        this.#keys.remove(key);
      }
    }
  }
}

/**
 * Keeps LMDB from writing to a full disk, which would end the process.
 *
 * Blocks are allocated past the end of the store file, where no other program can take them. If the disk fills up in one step,
 * this reserve holds the writes in flight, the handover of leadership, and deletions.
 *
 * Guarantees: a write starts only if its estimated worst case fits. Otherwise it waits, with all later writes, until space
 * returns. Where blocks cannot be reserved, another program can still take the space between the check and the write.
 * Leaves to others: refusing work early, so that the reserve lasts (`space-guard.ts`).
 */
import type { Clock } from '../base/clock.ts';
import type { FileSpace } from './file-system.ts';
import type { RowKey } from './keys.ts';
import {
  peekAt,
  type RangeOptions,
  type Store,
  type StoredRow,
  type StoreOp,
  type StoreRead,
  type StoreStats,
} from './store.ts';
import { storeClosed } from './store-errors.ts';

const mebibyte = 1024 * 1024;
/** Covers one journal checkpoint, the mail in flight, and the pages that deletions copy before they free any. */
export const reserveBytes = 32 * mebibyte;
/** The reserve is refilled in steps, to save system calls. */
const refillBytes = 2 * mebibyte;
/** Reserving leaves this much for the small files of the data directory. */
const leftFreeBytes = mebibyte;
const pageBytes = 4096;
/** Branch pages and the free list, which a transaction rewrites beside its rows. */
const transactionBytes = 256 * 1024;
const retryMs = 250;

export interface ReservingStoreOptions {
  readonly tree: Store;
  readonly space: FileSpace;
  readonly clock: Clock;
}

interface HeldWrite {
  readonly needBytes: number;
  readonly start: () => void;
  readonly reject: (error: Error) => void;
}

export class ReservingStore implements Store {
  readonly #o: ReservingStoreOptions;
  readonly #held: HeldWrite[] = [];
  /** The estimated growth of the writes in progress. */
  #writingBytes = 0;
  #cancelRetry: (() => void) | undefined;
  #isReserving = false;
  #isClosed = false;

  constructor(options: ReservingStoreOptions) {
    this.#o = options;
  }

  /** Fills the reserve as far as free space allows. Nothing is reserved before the first call, which keeps the start fast. */
  refill(): void {
    this.#isReserving = true;
    this.#fits(0);
  }

  /** True when little but the reserve is left. Smaller transactions then fit for longer. */
  get isTight(): boolean {
    return !this.#fits(2 * reserveBytes);
  }

  get(key: RowKey): Uint8Array | undefined {
    return this.#o.tree.get(key);
  }

  peek(key: RowKey): Uint8Array | undefined {
    return peekAt(this.#o.tree, key);
  }

  has(key: RowKey): boolean {
    return this.#o.tree.has(key);
  }

  range(options: RangeOptions): StoredRow[] {
    return this.#o.tree.range(options);
  }

  warm(reads: readonly StoreRead[], done: () => void, client?: string): void {
    this.#o.tree.warm(reads, done, client);
  }

  write(ops: readonly StoreOp[]): Promise<void> {
    return this.#whenRoom(ops, () => this.#o.tree.write(ops));
  }

  writeApart(ops: readonly StoreOp[]): Promise<void> {
    return this.#whenRoom(ops, () => this.#o.tree.writeApart(ops));
  }

  stats(): StoreStats {
    const { tree, space } = this.#o;
    const reserve = { leftBytes: space.reservedBytes(), targetBytes: reserveBytes, isBlocked: this.isBlocked };
    return { ...tree.stats(), freeBytes: space.freeBytes(), reserve };
  }

  get isBlocked(): boolean {
    return this.#held.length > 0;
  }

  /** Rejects the writes that wait for space, and all later ones. Reads continue. */
  halt(): void {
    this.#isClosed = true;
    this.#cancelRetry?.();
    for (const { reject } of this.#held.splice(0)) reject(storeClosed());
  }

  async close(): Promise<void> {
    this.halt();
    await this.#o.tree.close();
  }

  #whenRoom(ops: readonly StoreOp[], write: () => Promise<void>): Promise<void> {
    if (this.#isClosed) return Promise.reject(storeClosed());
    const needBytes = growthOf(ops);
    if (this.#held.length === 0 && this.#hasRoomFor(needBytes)) return this.#start(needBytes, write);
    return new Promise((resolve, reject) => {
      const start = (): void => void this.#start(needBytes, write).then(resolve, reject);
      this.#held.push({ needBytes, start, reject });
      this.#retryLater();
    });
  }

  #start(needBytes: number, write: () => Promise<void>): Promise<void> {
    const written = write();
    this.#writingBytes += needBytes;
    const ended = (): void => {
      this.#writingBytes -= needBytes;
      this.#startHeld();
    };
    written.then(ended, ended);
    return written;
  }

  #startHeld(): void {
    while (this.#held.length > 0 && this.#hasRoomFor(this.#held[0]!.needBytes)) this.#held.shift()!.start();
    if (this.#held.length > 0) this.#retryLater();
  }

  #retryLater(): void {
    this.#cancelRetry ??= this.#o.clock.after(retryMs, () => {
      this.#cancelRetry = undefined;
      this.#startHeld();
    });
  }

  #hasRoomFor(needBytes: number): boolean {
    return this.#fits(this.#writingBytes + needBytes);
  }

  /** Refills the reserve, and returns whether the file can grow by `bytes`. */
  #fits(bytes: number): boolean {
    const { space } = this.#o;
    try {
      const reserved = space.reservedBytes();
      const isShort = this.#isReserving && reserved < reserveBytes - refillBytes;
      if (!isShort && bytes <= reserved) return true;
      const available = reserved + Math.max(0, space.freeBytes() - leftFreeBytes);
      if (isShort && available > reserved) space.reserve(Math.min(reserveBytes, available));
      return bytes <= available;
    } catch {
      // The file cannot be examined. Waiting would hide the cause, which the write itself reports.
      return true;
    }
  }
}

/** Estimates the worst case, in which no free page is reused: each row copies one leaf page, and its value fills new pages. */
function growthOf(ops: readonly StoreOp[]): number {
  let bytes = transactionBytes;
  for (const { value } of ops) {
    const length = value?.byteLength ?? 0;
    bytes += pageBytes + Math.min(2 * length, length + pageBytes);
  }
  return bytes;
}

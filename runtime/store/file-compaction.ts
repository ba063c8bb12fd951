/**
 * Shrinks the LMDB file while it is in use, by copying its rows to a new file and renaming that over the old one.
 *
 *     copy all keys in order -> copy the keys that changed meanwhile -> pause commits -> copy the rest
 *                            -> rename -> flush the directory -> resume commits
 *
 * Guarantees: at the rename both files are durable and have the same rows, and nothing is written until the rename is durable.
 * A crash or power loss therefore leaves a complete store under its name, which matches the journal. Reads never wait. Writes to
 * the journal continue during the pause. No read transaction stays open, so the old file keeps reusing its pages.
 *
 * Leaves to others: whether to start, and only one run at a time (`store-compactor.ts`).
 */
import type { Clock } from '../base/clock.ts';
import { confirmRename, copyPathOf, discardCopy, inheritOwner, keepOpen, renameCopy, syncCopy } from './copy-files.ts';
import type { RowKey } from './keys.ts';
import { type LmdbStore, openLmdbStore } from './lmdb-store.ts';
import type { StoreOp } from './store.ts';
import { compactionOutOfSpace } from './store-errors.ts';

/** The limits of one transaction of the copy. They bound its memory, and how long its flush competes with the journal's. */
const transactionBytesDefault = 4 * 1024 * 1024;
const transactionRowsMax = 4_000;
/** Rows that are prefetched off the event loop and then read in one turn. */
const readRowsMax = 128;
/** Commits are paused after this many transactions of changed rows, even if rows change faster than they are copied. */
const catchUpsMax = 64;
/** Bytes that the copy may grow by for one byte of a row, because pages are not completely filled. */
const growthFactor = 2;

export interface FileCompactionOptions {
  readonly store: LmdbStore;
  readonly path: string;
  readonly clock: Clock;
  /** Free space that the copy must leave on the file system. */
  readonly reserveBytes: number;
  /** Abandons the compaction, unless the rename has happened. */
  readonly signal: AbortSignal;
  /** Called after each transaction of the copy, with the size of its data. */
  readonly progress: (copiedBytes: number) => void;
  readonly transactionBytes?: number;
}

/**
 * @returns how long commits were paused, in milliseconds
 * @throws {OperationError} `compactionOutOfSpace`; or the signal's reason, or an error of the disk. The copy is removed.
 */
export async function compactFile(options: FileCompactionOptions): Promise<number> {
  const { store, path, clock } = options;
  const oldFile = await keepOpen(path);
  let copy: LmdbStore | undefined;
  try {
    await discardCopy(path);
    const mapBytesMax = store.stats().sizeBytesMax;
    // A failed write to the copy rejects, and is no reason to stop the node.
    copy = await openLmdbStore({
      path: copyPathOf(path),
      mapBytesMax,
      fillsPages: true,
      clock,
      fatal: () => undefined,
    });
    inheritOwner(path);
    await syncCopy(path);
    return await new FileCompaction(options, copy).run();
  } finally {
    store.watchCommits(undefined);
    await copy?.close();
    await oldFile.close();
    await discardCopy(path);
  }
}

class FileCompaction {
  readonly #o: FileCompactionOptions;
  readonly #copy: LmdbStore;
  /** Keys whose row may differ between the files. Values are read when they are copied, so they are always the latest. */
  readonly #pending = new Set<RowKey>();
  /** The scan has reached this key. Changes to later keys need no record, because the scan will find them. */
  #scannedTo: RowKey | undefined;
  #isScanned = false;

  constructor(options: FileCompactionOptions, copy: LmdbStore) {
    this.#o = options;
    this.#copy = copy;
  }

  async run(): Promise<number> {
    const { store, clock } = this.#o;
    store.watchCommits((ops) => this.#noteChanges(ops));
    while (!this.#isScanned) await this.#copySome();
    for (let count = 0; count < catchUpsMax && this.#pending.size > readRowsMax; count++) await this.#copySome();
    const pausedAtMs = clock.monotonicMs();
    await store.withCommitsPaused(async () => {
      while (this.#pending.size > 0) await this.#copySome();
      await this.#replace();
    });
    return clock.monotonicMs() - pausedAtMs;
  }

  #noteChanges(ops: readonly StoreOp[]): void {
    for (const { key } of ops) {
      if (this.#isScanned || (this.#scannedTo !== undefined && key <= this.#scannedTo)) this.#pending.add(key);
    }
  }

  /** Writes one transaction to the copy. */
  async #copySome(): Promise<void> {
    const { store, path, clock, reserveBytes, signal, progress, transactionBytes = transactionBytesDefault } = this.#o;
    const ops: StoreOp[] = [];
    let bytes = 0;
    while (bytes < transactionBytes && ops.length < transactionRowsMax) {
      signal.throwIfAborted();
      if (this.#isScanDue) await store.warmAfter(this.#scannedTo, readRowsMax);
      const keys = this.#nextKeys();
      if (keys.length === 0) break;
      await new Promise<void>((resolve) => store.warm(keys, () => clock.soon(resolve), 'rewrite'));
      for (const key of keys) {
        if (bytes >= transactionBytes) break;
        const value = store.get(key) ?? null;
        this.#pending.delete(key);
        ops.push({ key, value });
        bytes += key.length + (value?.byteLength ?? 0);
      }
    }
    // LMDB does not survive a full disk, so check before every write.
    const { freeBytes } = store.stats();
    if (freeBytes - growthFactor * bytes < reserveBytes) throw compactionOutOfSpace(path, freeBytes);
    await this.#copy.write(ops);
    const { sizeBytes, reusableBytes } = this.#copy.stats();
    progress(sizeBytes - reusableBytes);
  }

  get #isScanDue(): boolean {
    return !this.#isScanned && this.#pending.size < readRowsMax;
  }

  /** Returns the oldest pending keys. The scan advances whenever few are left, so constant changes cannot starve it. */
  #nextKeys(): RowKey[] {
    if (this.#isScanDue) {
      const found = this.#o.store.keysAfter(this.#scannedTo, readRowsMax);
      for (const key of found) this.#pending.add(key);
      this.#scannedTo = found.at(-1) ?? this.#scannedTo;
      this.#isScanned = found.length < readRowsMax;
    }
    const keys: RowKey[] = [];
    for (const key of this.#pending) if (keys.push(key) === readRowsMax) break;
    return keys;
  }

  async #replace(): Promise<void> {
    const { store, path, signal } = this.#o;
    signal.throwIfAborted();
    const [expected, found] = [store.rowCount, this.#copy.rowCount];
    if (found !== expected) throw new Error(`the copy has ${found} rows instead of ${expected}`);
    renameCopy(path);
    store.adopt(this.#copy);
    try {
      await confirmRename(path);
    } catch (error) {
      // A power loss could bring the old file back, without the writes that follow.
      store.fail(error);
      throw error;
    }
  }
}

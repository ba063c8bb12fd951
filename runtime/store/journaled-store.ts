/**
 * A store with a write-ahead journal in front of LMDB (the "tree"). A write is durable after one append and one fdatasync.
 * Checkpoints move the rows of many writes into the tree later.
 *
 *     write:       ops -> record -> fdatasync -> active layer; the write resolves
 *     checkpoint:  active layer -> sealed layer -> LMDB transactions; the last one stores the last record's sequence number
 *     start:       records after that number -> sealed layer, and a checkpoint begins
 *
 * An LMDB transaction, however small, flushes the disk twice (the pages, then the meta page) and rewrites a page on each tree
 * level and the free list. The journal takes that cost off the path of a message.
 *
 * It gives the guarantees of `store.ts`. Memory is bounded by `checkpointBytes` plus the writes admitted during one
 * checkpoint. The record format is in `journal-record.ts`, and recovery in `journal-recovery.ts`.
 */
import type { Clock } from '../base/clock.ts';
import { scaledToMemory } from '../base/memory.ts';
import type { Random } from '../base/random.ts';
import { Sleeper } from '../base/waiting.ts';
import { decodeRow, encodeRow } from '../codec/row.ts';
import {
  type JournalFiles,
  journalExists,
  type JournalPart,
  makeJournal,
  openJournal,
  otherPart,
  preparedBytesDefault,
  readJournal,
} from './journal-file.ts';
import { type FoundRecords, JournalHoleError, recordsAfter } from './journal-recovery.ts';
import {
  encodeAcknowledged,
  encodeRecord,
  firstRecordAt,
  nextRecordAt,
  outlineRecord,
  recordBytes,
  sealRecord,
} from './journal-record.ts';
import { keyspace, rowKey } from './keys.ts';
import { LayeredStore } from './layered-store.ts';
import { clearKeyId, type DataKeys } from './sealing/frame.ts';
import { Slabs } from './slabs.ts';
import { requireValidOps, requireValidRange } from './check-ops.ts';
import {
  peekAt,
  type RangeOptions,
  type Store,
  type StoredRow,
  type StoreOp,
  type StoreRead,
  type StoreStats,
} from './store.ts';
import { dataFileDamaged, dataMissing, storeClosed, storeFailed } from './store-errors.ts';
import type { RowKey } from './keys.ts';

export interface JournaledStoreOptions {
  readonly tree: Store;
  /** The path of the journal files, without the suffixes `-1` and `-2`. */
  readonly path: string;
  readonly clock: Clock;
  readonly random: Random;
  /** Called once, with the cause, when a write has failed: the node must stop. It must not throw. */
  readonly fatal: (error: unknown) => void;
  /** Encrypts new records while `keyId` returns a data key. Once it has, it never returns `clearKeyId` again. */
  readonly sealing?: { readonly keys: DataKeys; readonly keyId: () => number };
  /** See `Store.takesCompressed`. The tree must then store the `codec` of an op, also after a restart. */
  readonly takesCompressed?: () => boolean;
  readonly checkpointBytes?: number;
  readonly transactionRows?: number;
  /**
   * True while the disk is nearly full. Transactions are then smaller, because each may copy a page for every row, and records stay
   * within the preallocated part of the files.
   */
  readonly isTight?: () => boolean;
  /** The size to preallocate for a new file. */
  readonly preparedBytes?: number;
}

/** Record bytes that trigger a checkpoint: about 600 messages of 10 KiB. A larger value saves little and costs memory. */
const checkpointBytesDefault = 8 * 1024 * 1024;
/**
 * Rows per LMDB transaction. Queue rows are scattered, so each may dirty its own page, and LMDB never releases the memory of
 * dirty pages. This limits that memory to 16 MB.
 */
const transactionRowsDefault = 4_000;
const tightTransactionRows = 64;
/** Value bytes per LMDB transaction. Compression, frames and dirty pages each hold a copy of them. */
const transactionBytes = 3 * 1024 * 1024;
/** Writes wait for a running checkpoint once this multiple of `checkpointBytes` has accumulated. */
const overrunMax = 4;
/** An idle store checkpoints after this time, and releases its buffers after the same time again. */
const idleMs = 1_000;
/** A store that is never idle checkpoints after this time, because deletes free their pages only in the tree. */
const waitingMsMax = 10_000;
/**
 * A checkpoint waits for a download until it has not read for `gapMs`. It does so only in its first `msMax`, and while new records are
 * below `backlogShare` of `checkpointBytes`.
 */
const yielding = { gapMs: 25, msMax: 500, backlogShare: 1 / 8 } as const;
/** A record of this size is written from the caller's values while they are copied. Most of the copy's time is page faults. */
const outlinedBytesMin = 1024 * 1024;
const idBytes = 8;
const markKey = rowKey([keyspace.meta, 'journal']);
const markVersion = 1;

/** Identifies the journal that belongs to the tree, and the last record that the tree contains. */
interface Mark {
  readonly id: Uint8Array;
  readonly applied: number;
  /** True once the files are known to exist. A missing file then means data loss. */
  readonly hasFiles: boolean;
  /** Present once all records after `applied` are encrypted. A clear one is then a forgery. */
  readonly isSealed?: true;
}

interface PendingWrite {
  readonly ops: readonly StoreOp[];
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/**
 * Opens the store. Records left by the previous run are readable immediately and are checkpointed in the background, so that a
 * full journal does not delay the start.
 * @throws {OperationError} `dataMissing`, `dataFileDamaged`, `storeFailed`
 */
export async function openJournaledStore(options: JournaledStoreOptions): Promise<JournaledStore> {
  const { tree, path, random } = options;
  let mark = readMark(tree);
  const [hasFirst, hasSecond] = journalExists(path);
  if (mark?.hasFiles === true && !(hasFirst && hasSecond)) throw dataMissing(path, 'a journal file is missing');
  if (mark?.hasFiles !== true) {
    mark ??= { id: random.bytes(idBytes), applied: 0, hasFiles: false, ...sealedMark(options) };
    await tree.write([markRow(mark)]);
    makeJournal(path, options.preparedBytes);
    mark = { ...mark, hasFiles: true };
    await tree.write([markRow(mark)]);
  }
  const left = readLeft(path, mark, options.sealing?.keys);
  const files = openJournal(path, options.clock);
  await writeLastAgain(files, left);
  return new JournaledStore(options, files, mark, left);
}

/**
 * Makes the last record durable before anything depends on it. It may exist only in the page cache, if the process or the disk
 * failed before its flush ended. It is rewritten because pages whose flush failed may be marked clean. Each earlier record was
 * flushed before the next one was written.
 */
async function writeLastAgain(files: JournalFiles, { last, part, at }: FoundRecords): Promise<void> {
  if (last.length === 0) return;
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  files.append(part, at - last.length, last, (error) => (error ? reject(storeFailed(error)) : resolve()));
  try {
    await promise;
  } catch (error) {
    await files.close();
    throw error;
  }
}

function sealedMark({ sealing }: JournaledStoreOptions): Pick<Mark, 'isSealed'> {
  return sealing === undefined || sealing.keyId() === clearKeyId ? {} : { isSealed: true };
}

function readLeft(path: string, { id, applied, isSealed }: Mark, keys: DataKeys | undefined): FoundRecords {
  try {
    const isWanted = (piece: Buffer): boolean => nextRecordAt(piece, 0, id, applied) < piece.length;
    const found = recordsAfter(readJournal(path, isWanted), id, applied, keys);
    const clear = isSealed && found.records.find((record) => !record.isSealed);
    if (clear) throw dataFileDamaged(path, `journal record ${clear.sequence} is not encrypted`);
    return found;
  } catch (error) {
    if (error instanceof JournalHoleError) throw dataFileDamaged(path, error.message);
    throw error;
  }
}

export class JournaledStore implements Store {
  readonly #o: JournaledStoreOptions;
  readonly #layers: LayeredStore;
  readonly #files: JournalFiles;
  readonly #mark: Mark;
  readonly #slabs = new Slabs();
  readonly #checkpointBytes: number;
  #sequence: number;
  #part: JournalPart = 0;
  /** The offset of the next record. The records before it are waiting for a checkpoint. */
  #at = firstRecordAt;
  readonly #front = Buffer.alloc(64);
  /** Record bytes in the running checkpoint. */
  #sealedBytes = 0;
  /** When the oldest record that waits for a checkpoint was written. */
  #waitingSinceMs = 0;
  /** The records up to this one are checkpointed without delay. */
  #requestedSequence = 0;
  /** The last record that the tree contains. */
  #appliedSequence: number;
  #waiting: PendingWrite[] = [];
  #committing: PendingWrite[] = [];
  #lastWrite: Promise<void> = Promise.resolve();
  #checkpoint: Promise<void> | undefined;
  /** The files that `eraseOldRecords` waits for. Each is erased at the end of its next checkpoint. */
  readonly #partsToErase = new Set<JournalPart>();
  readonly #eraseErrors: unknown[] = [];
  readonly #pause: Sleeper;
  #peekedMs = Number.NEGATIVE_INFINITY;
  #cancelIdle: (() => void) | undefined;
  #state: 'open' | 'failed' | 'closed' = 'open';

  constructor(options: JournaledStoreOptions, files: JournalFiles, mark: Mark, left: FoundRecords) {
    this.#o = options;
    this.#layers = new LayeredStore(options.tree);
    this.#pause = new Sleeper(options.clock);
    this.#files = files;
    this.#mark = mark;
    this.#sequence = left.records.at(-1)?.sequence ?? mark.applied;
    this.#appliedSequence = mark.applied;
    this.#checkpointBytes = options.checkpointBytes ?? checkpointBytesDefault;
    if (left.records.length === 0) return;
    // Both files may hold records that are not checkpointed, so continue after the last record.
    this.#part = left.part;
    this.#at = left.at;
    this.#waitingSinceMs = options.clock.monotonicMs();
    for (const { ops } of left.records) this.#layers.apply(ops);
    void this.#checkpointAll([]);
  }

  get(key: RowKey): Uint8Array | undefined {
    const layered = this.#layers.inLayers(key);
    if (layered === undefined) return this.#o.tree.get(key);
    // Copy the value, because the layer's buffer is reused after the checkpoint.
    return layered === null ? undefined : new Uint8Array(layered);
  }

  /** Downloads of bodies read this way, so a checkpoint yields to these reads. */
  peek(key: RowKey): Uint8Array | undefined {
    const layered = this.#layers.inLayers(key);
    if (layered === undefined) return peekAt(this.#o.tree, key);
    this.#peekedMs = this.#o.clock.monotonicMs();
    return layered ?? undefined;
  }

  has(key: RowKey): boolean {
    return this.#layers.has(key);
  }

  range(options: RangeOptions): StoredRow[] {
    requireValidRange(options);
    const { rows, areOwn } = this.#layers.rangeOf(options);
    return areOwn ? rows : rows.map(({ key, value }) => ({ key, value: new Uint8Array(value) }));
  }

  warm(reads: readonly StoreRead[], done: () => void, client?: string): void {
    this.#o.tree.warm(reads, done, client);
  }

  write(ops: readonly StoreOp[]): Promise<void> {
    if (this.#state !== 'open')
      return Promise.reject(this.#state === 'closed' ? storeClosed() : storeFailed(undefined));
    // An empty write only waits for the earlier ones, because writes settle in call order.
    if (ops.length === 0) return this.#lastWrite;
    requireValidOps(ops);
    this.#lastWrite = new Promise((resolve, reject) => this.#waiting.push({ ops, resolve, reject }));
    this.#commit();
    return this.#lastWrite;
  }

  takesCompressed(): boolean {
    return this.#o.takesCompressed?.() ?? false;
  }

  /** Writes directly to the tree. The log already has these rows, so journaling them would store them twice. */
  async writeApart(ops: readonly StoreOp[]): Promise<void> {
    if (this.#state !== 'open') throw this.#state === 'closed' ? storeClosed() : storeFailed(undefined);
    try {
      await this.#o.tree.writeApart(ops);
    } catch (error) {
      // The tree has already called `fatal`.
      this.#fail(error, () => undefined);
      throw error;
    }
  }

  /** The sequence number of the last record that was started. */
  get lastSequence(): number {
    return this.#sequence;
  }

  /** Resolves when the tree has all records that were started before the call, or when the store is no longer open. */
  async checkpoint(): Promise<void> {
    const sequence = this.#sequence;
    this.#requestedSequence = sequence;
    while (this.#state === 'open' && this.#appliedSequence < sequence) {
      this.#checkpointIfDue();
      // The writer receives any failure.
      await (this.#checkpoint ?? this.#lastWrite.catch(() => undefined));
    }
  }

  /**
   * Removes every record that was started before the call from both files, after checkpointing it. Writes continue.
   * @throws {OperationError} `storeClosed`, `storeFailed`; or an error of the disk, which leaves the store usable
   */
  async eraseOldRecords(): Promise<void> {
    this.#partsToErase.add(0).add(1);
    while (this.#partsToErase.size > 0) {
      if (this.#state !== 'open') throw this.#state === 'closed' ? storeClosed() : storeFailed(undefined);
      this.#checkpointIfDue();
      // The writer receives any failure.
      await (this.#checkpoint ?? this.#lastWrite.catch(() => undefined));
    }
    const errors = this.#eraseErrors.splice(0);
    if (errors.length > 0) throw errors[0];
  }

  stats(): StoreStats {
    const stats = this.#o.tree.stats();
    return {
      ...stats,
      // Include the bytes that checkpoints will add.
      sizeBytes: stats.sizeBytes + this.#sealedBytes + this.#waitingBytes,
      ...(this.isBlocked && stats.reserve && { reserve: { ...stats.reserve, isBlocked: true } }),
    };
  }

  /** True while a record waits for free space. */
  get isBlocked(): boolean {
    return this.#files.isBlocked;
  }

  /** Rejects all pending and later writes, without calling `fatal`. `close` then makes no checkpoint. */
  halt(): void {
    this.#cancelIdle?.();
    this.#files.halt();
    this.#fail(undefined, () => undefined);
  }

  async close(): Promise<void> {
    if (this.#state === 'open') {
      this.#state = 'closed';
      this.#pause.wake();
      this.#cancelIdle?.();
      // The writer receives any failure. Closing only waits for the write to end.
      await this.#lastWrite.catch(() => undefined);
      // The end of one checkpoint may start another.
      while (this.#checkpoint !== undefined && !this.#hasFailed) await this.#checkpoint;
      if (this.#waitingBytes > 0 && !this.#hasFailed) await this.#bringIn();
    }
    await this.#files.close();
    await this.#o.tree.close();
  }

  get #hasFailed(): boolean {
    return this.#state === 'failed';
  }

  get #waitingBytes(): number {
    return this.#at - firstRecordAt;
  }

  /** Combines the waiting writes into one record, unless a record is in flight or the checkpoint is too far behind. */
  #commit(): void {
    if (this.#committing.length > 0 || this.#waiting.length === 0 || this.#state === 'failed') return;
    if (this.#checkpoint !== undefined && this.#waitingBytes >= scaledToMemory(overrunMax) * this.#checkpointBytes)
      return;
    let count = this.#waiting.length;
    let all = count === 1 ? this.#waiting[0]!.ops : this.#waiting.flatMap(({ ops }) => ops);
    let bytes = recordBytes(all);
    if (!this.#fits(bytes)) {
      count = 1;
      all = this.#waiting[0]!.ops;
      bytes = recordBytes(all);
      if (this.#waitingBytes > 0 && !this.#fits(bytes)) {
        if (this.#checkpoint !== undefined) return;
        void this.#bringIn();
      }
    }
    const writes = this.#waiting.splice(0, count);
    this.#committing = writes;
    const plain = this.#slabs.take(bytes);
    const { sealing } = this.#o;
    const isClear = sealing === undefined || sealing.keyId() === clearKeyId;
    const sequence = ++this.#sequence;
    const outline =
      isClear && bytes >= outlinedBytesMin ? outlineRecord(plain, this.#mark.id, sequence, all) : undefined;
    const ops = outline?.ops ?? encodeRecord(plain, this.#mark.id, sequence, all);
    const record = isClear ? plain : sealRecord(plain, sealing.keyId(), sealing.keys);
    if (this.#waitingBytes === 0) this.#waitingSinceMs = this.#o.clock.monotonicMs();
    const at = this.#at;
    this.#at += record.length;
    const written = (error: Error | null): void => {
      if (error !== null && error !== undefined) return this.#fail(error);
      // Mark the record as acknowledged before resolving. Otherwise, after `kill -9`, a corrupt last record would look like an
      // unfinished write.
      this.#files.writeFront(this.#part, encodeAcknowledged(this.#front, this.#mark.id, this.#sequence));
      this.#committing = [];
      this.#layers.apply(ops);
      for (const { resolve } of writes) resolve();
      this.#checkpointIfDue();
      this.#commit();
    };
    this.#files.append(this.#part, at, record, written, outline?.pieces);
    outline?.fill();
  }

  /**
   * False if the record would grow its file on a nearly full disk. An append that waits for space also stops checkpoints, so the
   * other file would never be used. The few bytes that encryption adds fit the reserve of `spare-file.ts`.
   */
  #fits(bytes: number): boolean {
    return this.#at + bytes <= (this.#o.preparedBytes ?? preparedBytesDefault) || this.#o.isTight?.() !== true;
  }

  get #isCheckpointDue(): boolean {
    if (this.#partsToErase.size > 0 && this.#state === 'open') return true;
    if (this.#waitingBytes >= this.#checkpointBytes || this.#requestedSequence > this.#appliedSequence) return true;
    return this.#waitingBytes > 0 && this.#o.clock.monotonicMs() - this.#waitingSinceMs >= waitingMsMax;
  }

  #checkpointIfDue(): void {
    this.#pause.wake();
    this.#cancelIdle?.();
    this.#cancelIdle = undefined;
    // The rows of an in-flight record are not in a layer yet. This method runs again when the record is durable.
    if (this.#checkpoint !== undefined || this.#committing.length > 0) return;
    if (this.#isCheckpointDue) void this.#bringIn();
    else if (this.#state === 'open') {
      this.#cancelIdle = this.#o.clock.after(idleMs, () => {
        this.#cancelIdle = undefined;
        if (this.#committing.length > 0 || this.#checkpoint !== undefined) return;
        if (this.#waitingBytes > 0) void this.#bringIn();
        else this.#slabs.release();
      });
    }
  }

  /** Starts a checkpoint. New records go to the other file, whose old records are already in the tree. */
  #bringIn(): Promise<void> {
    this.#part = otherPart(this.#part);
    this.#sealedBytes = this.#waitingBytes;
    this.#at = firstRecordAt;
    return this.#checkpointAll(this.#slabs.endTurn());
  }

  /** @param slabs the buffers that the layer's values point into */
  #checkpointAll(slabs: readonly Buffer[]): Promise<void> {
    const mark = { ...this.#mark, applied: this.#sequence, ...sealedMark(this.#o) };
    this.#layers.seal();
    this.#checkpoint = this.#writeSealed(mark).then(
      () => {
        this.#checkpoint = undefined;
        this.#appliedSequence = mark.applied;
        this.#layers.endCheckpoint();
        this.#sealedBytes = 0;
        this.#slabs.giveBack(slabs);
        this.#checkpointIfDue();
        this.#commit();
      },
      // The tree has already called `fatal`.
      (error: unknown) => this.#fail(error, () => undefined),
    );
    return this.#checkpoint;
  }

  /**
   * A crash between two transactions leaves rows that are newer than the mark. That is safe: recovery replays all records
   * after the mark, and their puts and deletes are idempotent.
   */
  async #writeSealed(mark: Mark): Promise<void> {
    const rowsMax = this.#o.transactionRows ?? (this.#o.isTight?.() ? tightTransactionRows : transactionRowsDefault);
    const yieldsUntilMs = this.#o.clock.monotonicMs() + yielding.msMax;
    for (;;) {
      const { ops, isLast } = this.#layers.nextSlice(rowsMax, transactionBytes);
      await this.#o.tree.write(isLast ? [...ops, markRow(mark)] : ops);
      if (isLast) return this.#eraseIfDue(otherPart(this.#part));
      while (this.#shouldYield(yieldsUntilMs)) await this.#pause.sleep(yielding.gapMs);
    }
  }

  /** Clients download a message as soon as it arrives. Its checkpoint would take their CPU, and make them decompress the rest. */
  #shouldYield(untilMs: number): boolean {
    if (this.#o.clock.monotonicMs() >= Math.min(untilMs, this.#peekedMs + yielding.gapMs)) return false;
    const hasBacklog = this.#waitingBytes >= yielding.backlogShare * this.#checkpointBytes;
    return this.#state === 'open' && !hasBacklog && !this.#isCheckpointDue && this.#o.isTight?.() !== true;
  }

  /** Runs as the last step of a checkpoint: the tree has all records of the file, and appends cannot switch to it yet. */
  async #eraseIfDue(part: JournalPart): Promise<void> {
    if (!this.#partsToErase.has(part) || this.#hasFailed) return;
    try {
      await this.#files.erase(part);
    } catch (error) {
      this.#eraseErrors.push(error);
    }
    this.#partsToErase.delete(part);
  }

  #fail(cause: unknown, tell = this.#o.fatal): void {
    if (this.#state === 'failed') return;
    this.#state = 'failed';
    this.#pause.wake();
    const error = storeFailed(cause);
    tell(error);
    for (const { reject } of [...this.#committing, ...this.#waiting.splice(0)]) reject(error);
  }
}

function readMark(tree: Store): Mark | undefined {
  const row = tree.get(markKey);
  return row === undefined ? undefined : (decodeRow(row).value as Mark);
}

function markRow(mark: Mark): StoreOp {
  return { key: markKey, value: encodeRow(markVersion, mark) };
}

/**
 * Tracks the stored message bodies and deletes those that are no longer referenced. Only the store's single writer uses it.
 *
 * A body is stored once, however many references it has. A reference is either a row, `['r', hash, owner…]`, or a log entry
 * that is not compacted yet (counted in memory, because the log already records it). When a reference that may be the last one
 * is removed, the hash becomes a garbage candidate, `['g', hash]`. `sweep` deletes the candidates that have no references.
 * A reference row that a location covers (`body-locations.ts`) does not count, because its body is in the object store.
 *
 *     for each batch:  entryHolds/attach/hold/release/entryReleases  ->  sweep  ->  store.write  ->  written
 *
 * A referenced body is never deleted, even while writes are in flight. An unreferenced body is eventually deleted, even after
 * a crash. Both guarantees require that the caller adds all returned ops to the pending batch in order, and changes reference
 * rows in no other way.
 *
 * The row format of a body is in `body-rows.ts`.
 */
import { invariant } from '../base/invariant.ts';
import { CorruptRowError, encodeRow } from '../codec/row.ts';
import { needsBytes } from './body-locations.ts';
import {
  bodyDeletes,
  bodyHeadKey,
  bodyHeadRow,
  bodyOps,
  bodySize,
  isBodyBytes,
  lastBodyNumber,
  referenceKey,
} from './body-rows.ts';
import { compressedBodyOps } from './compression/compressed-body.ts';
import { after, below, type KeyPart, keyParts, keyspace, type RowKey, rowKey } from './keys.ts';
import type { ReadableStore } from './layered-store.ts';
import type { StoreOp } from './store.ts';

/** The value of reference and candidate rows. Only their keys carry information. */
const markRow = encodeRow(1, null);
/** The limit for candidates in memory, at about 100 bytes each. Further candidates wait in the store. */
const candidatesMax = 10_000;
/** Candidates read at once when none is in memory. */
const scanRowsMax = 256;
/** The head of a body and its first references. */
const decidingRows = 8;
const allCandidates = below(rowKey([keyspace.bodyGarbage]));

/** The changes to one body that are not durable yet. */
interface Touch {
  /** The number of the latest batch that affects the body. */
  batch: number;
  /** Whether the body will exist after these changes. Undefined if they do not alter that. */
  isPresent: boolean | undefined;
}

export class BodyTracker {
  readonly #store: ReadableStore;
  /** The number of log entries that reference each body. */
  readonly #entries = new Map<string, number>();
  /** Bodies with changes in the pending batch or in a batch that is not durable yet. */
  readonly #touched = new Map<string, Touch>();
  /** The hashes that each unwritten batch affects. The last list belongs to the pending batch. */
  readonly #batches: string[][] = [[]];
  #written = 0;
  #lastNumber: number;
  /** Bodies that the pending batch stores and that have no reference row yet. */
  readonly #unheld = new Set<string>();
  /**
   * Bodies in `#entries` that may have no reference row. They become candidates when their last entry is compacted. Other
   * bodies do not, which saves two rows and a range read for almost every message, because its mailbox still references it.
   */
  readonly #suspects = new Set<string>();
  /** Bodies in `#entries` that have lost a reference row, and that `bytesHeldOnlyByLog` has not looked up yet. */
  readonly #released = new Set<string>();
  /** The sizes of the bodies in `#entries` that are known to have lost all their reference rows. */
  readonly #heldOnlyByLog = new Map<string, number>();
  readonly #candidates = new Set<string>();
  /** The candidates that are next, once their rows are in memory. */
  #next: readonly string[] = [];
  #isLoading = false;
  #isLookingUp = false;
  #onLoaded: () => void = () => undefined;
  /** Set if the store may have candidates that are not in memory. They are read once this many batches are written. */
  #scanWhenWritten: number | undefined = 0;
  #scanFrom: RowKey = allCandidates.start;
  #watchHold: (hash: string, owner: readonly KeyPart[]) => void = () => undefined;
  #isSweepPaused: () => boolean = () => false;

  constructor(store: ReadableStore) {
    this.#store = store;
    this.#lastNumber = lastBodyNumber(store);
  }

  /** True if the body is stored, or will be when the unwritten batches are durable. */
  has(hash: string): boolean {
    return this.#touched.get(hash)?.isPresent ?? this.#store.has(bodyHeadKey(hash));
  }

  /** Like `has`, but also true for a body carried by an entry that is not in a batch yet. */
  isExpected(hash: string): boolean {
    return this.#entries.has(hash) || this.has(hash);
  }

  /** Notes ops that are replayed at startup. A body number that they free must not be reused before they reach the tree. */
  replayed(ops: readonly StoreOp[]): void {
    for (const { key } of ops) {
      if (isBodyBytes(key)) this.#lastNumber = Math.max(this.#lastNumber, keyParts(key)[1] as number);
    }
  }

  /**
   * Stores a body unless it exists. This does not protect it from deletion: hold it, or reference it from an entry, in the
   * same batch.
   * @param hash the hash of `bytes`, which the caller has verified
   * @param isCompressed true if `bytes` is the result of `compressBody`, which needs a store that `takesCompressed`
   */
  attach(hash: string, bytes: Uint8Array, isCompressed = false): StoreOp[] {
    if (this.has(hash)) return [];
    this.#touch(hash, true);
    this.#unheld.add(hash);
    return (isCompressed ? compressedBodyOps : bodyOps)(hash, ++this.#lastNumber, bytes);
  }

  /** Reserves a number for a body that arrives in pieces before anything references it. The pieces are written separately. */
  reserve(): number {
    return ++this.#lastNumber;
  }

  /** Like `attach`, for a body whose bytes are already durable under a reserved number. */
  attachReserved(hash: string, number: number, size: number, sums: readonly number[]): StoreOp[] {
    invariant(!this.has(hash), 'a body is stored once');
    this.#touch(hash, true);
    this.#unheld.add(hash);
    return [bodyHeadRow(hash, number, size, sums)];
  }

  /** Deletes a corrupt body. The caller attaches the intact one in the same batch. */
  discard(hash: string): StoreOp[] {
    this.#touch(hash, false);
    return bodyDeletes(this.#store, hash);
  }

  /** While `isPaused` returns true, candidates accumulate and no body is deleted. */
  pauseSweepWhile(isPaused: () => boolean): void {
    this.#isSweepPaused = isPaused;
  }

  /** Sets a callback for each new reference. It runs before the reference row is stored. */
  watchHolds(watch: (hash: string, owner: readonly KeyPart[]) => void): void {
    this.#watchHold = watch;
  }

  /**
   * Adds a reference. Idempotent.
   * @param owner shard, kind, actor key, tag
   * @param isCovered true if a location covers the reference, which then neither needs nor keeps the bytes
   */
  hold(hash: string, owner: readonly KeyPart[], isCovered = false): StoreOp[] {
    if (!isCovered) {
      invariant(this.has(hash), 'every referenced body is present');
      this.#touch(hash);
      this.#unheld.delete(hash);
      // The body has a reference row now, and releasing that row will make it a candidate.
      this.#suspects.delete(hash);
      this.#forgetReleased(hash);
    }
    this.#watchHold(hash, owner);
    return referenceOps(hash, owner, true);
  }

  /** Like `hold`, for a body that is probably a candidate. It saves the sweep from looking the body up. */
  holdAgain(hash: string, owner: readonly KeyPart[]): StoreOp[] {
    this.#candidates.delete(hash);
    return [...this.hold(hash, owner), { key: candidateKey(hash), value: null }];
  }

  release(hash: string, owner: readonly KeyPart[]): StoreOp[] {
    const removal = { key: referenceKey(hash, owner), value: null };
    if (!this.#entries.has(hash)) return [removal, this.#becomeCandidate(hash)];

    // The log keeps the body, as in every move. A candidate row would only be written and swept again.
    this.#suspects.add(hash);
    this.#released.add(hash);
    return [removal];
  }

  /** Counts a reference from a new log entry, so that an existing body is not deleted before the entry reaches a batch. */
  entryHolds(hash: string): void {
    this.#entries.set(hash, (this.#entries.get(hash) ?? 0) + 1);
  }

  /** Counts a retained entry at startup, before the first `sweep`. Its body may have lost its reference rows since. */
  entryKept(hash: string): void {
    this.entryHolds(hash);
    this.#suspects.add(hash);
    this.#released.add(hash);
  }

  /** Removes the reference of an entry that the pending batch compacts. */
  entryReleases(hash: string): StoreOp[] {
    const count = this.#entries.get(hash);
    invariant(count !== undefined, 'an entry releases only a body that it holds');
    if (count > 1) {
      this.#entries.set(hash, count - 1);
      return [];
    }
    this.#entries.delete(hash);
    this.#forgetReleased(hash);
    return this.#suspects.delete(hash) ? [this.#becomeCandidate(hash)] : [];
  }

  /** Returns the number of log entries that reference the body. */
  entryCount(hash: string): number {
    return this.#entries.get(hash) ?? 0;
  }

  /** True if `sweep` has bodies to check. */
  hasCandidates(): boolean {
    if (this.#candidates.size === 0) this.#scan();
    return (this.#candidates.size > 0 || this.#next.length > 0) && !this.#isSweepPaused();
  }

  /** True while `sweep` can check nothing, because the rows of its next candidates are being loaded. */
  get isLoading(): boolean {
    return this.#isLoading;
  }

  /** Sets the callback for the end of `isLoading`. */
  watchLoads(onLoaded: () => void): void {
    this.#onLoaded = onLoaded;
  }

  /** False if every stored body is known to be in use. */
  mayHaveGarbage(): boolean {
    return this.#released.size > 0 || this.#heldOnlyByLog.size > 0 || this.hasCandidates();
  }

  /**
   * Returns the size of the bodies that would be deleted if the log were compacted.
   * @param limit the number of released bodies to look up; the others, and those whose rows are on the disk, are counted by later calls
   */
  bytesHeldOnlyByLog(limit: number): number {
    if (!this.#isLookingUp) this.#lookUpReleased(limit);
    let bytes = 0;
    for (const size of this.#heldOnlyByLog.values()) bytes += size;
    return bytes;
  }

  /** True while rows are being loaded for `bytesHeldOnlyByLog`. */
  get isLookingUp(): boolean {
    return this.#isLookingUp;
  }

  #lookUpReleased(limit: number): void {
    const isDue = (hash: string): boolean => this.#released.has(hash) && !this.#touched.has(hash);
    const hashes = [...this.#released].filter(isDue).slice(0, limit);
    this.#isLookingUp = true;
    this.#warm(hashes, () => {
      this.#isLookingUp = false;
      for (const hash of hashes.filter(isDue)) {
        this.#released.delete(hash);
        const size = needsBytes(this.#store, hash) ? 0 : readableSize(this.#store, hash);
        if (size > 0) this.#heldOnlyByLog.set(hash, size);
      }
    });
  }

  #warm(hashes: readonly string[], done: () => void): void {
    const ranges = hashes.map(bodyHeadKey).map((start) => ({ start, end: below(start).end, limit: decidingRows }));
    this.#store.warm(ranges, done, 'sweep');
  }

  /** True if `bytesHeldOnlyByLog` has counted the body. */
  isHeldOnlyByLog(hash: string): boolean {
    return this.#heldOnlyByLog.has(hash);
  }

  /**
   * Ends the pending batch. Call it once, immediately before the batch is written.
   * @param limit the number of candidates to check; deleting a body takes one op for each of its rows
   */
  sweep(limit: number): StoreOp[] {
    const ops: StoreOp[] = [];
    for (const hash of this.#unheld) {
      if (this.#entries.has(hash)) this.#suspects.add(hash);
      else ops.push(this.#becomeCandidate(hash));
    }
    this.#unheld.clear();
    for (const hash of this.hasCandidates() ? this.#loadedCandidates(limit) : []) {
      // A change to this body is not durable yet. Requeue it at the end, so that it does not block others.
      if (this.#touched.has(hash)) this.#candidates.add(hash);
      else ops.push(...this.#decide(hash));
    }
    this.#batches.push([]);
    return ops;
  }

  /** Called when the oldest swept batch has become durable. */
  written(): void {
    invariant(this.#batches.length >= 2, 'a batch is swept before it is written');
    const batch = this.#written++;
    for (const hash of this.#batches.shift() as string[]) {
      if (this.#touched.get(hash)?.batch === batch) this.#touched.delete(hash);
    }
  }

  /** Returns none while their rows are on the disk. The rows of old bodies are scattered, so each would be one wait. */
  #loadedCandidates(limit: number): readonly string[] {
    if (this.#next.length === 0) this.#load(this.#nextCandidates(limit));
    if (this.#isLoading) return [];

    const hashes = this.#next;
    this.#next = [];
    return hashes;
  }

  #load(hashes: readonly string[]): void {
    if (hashes.length === 0) return;

    let hasReturned = false;
    this.#next = hashes;
    this.#isLoading = true;
    this.#warm(hashes, () => {
      this.#isLoading = false;
      if (hasReturned) this.#onLoaded();
    });
    hasReturned = true;
  }

  /** Removes up to `limit` candidates from the queue and returns them. */
  #nextCandidates(limit: number): string[] {
    const hashes: string[] = [];
    for (const hash of this.#candidates) {
      if (hashes.length >= limit) break;
      hashes.push(hash);
    }
    for (const hash of hashes) this.#candidates.delete(hash);
    return hashes;
  }

  /** Deletes the body if it is unreferenced. No change to it may be in flight, so the store and `#entries` are complete. */
  #decide(hash: string): StoreOp[] {
    const ops: StoreOp[] = [{ key: candidateKey(hash), value: null }];
    // Removing its last reference will make it a candidate again.
    if (this.#entries.has(hash)) {
      this.#suspects.add(hash);
      return ops;
    }
    if (needsBytes(this.#store, hash)) return ops;
    ops.push(...bodyDeletes(this.#store, hash));
    this.#touch(hash, false);
    return ops;
  }

  #forgetReleased(hash: string): void {
    this.#released.delete(hash);
    this.#heldOnlyByLog.delete(hash);
  }

  #becomeCandidate(hash: string): StoreOp {
    this.#touch(hash);
    if (this.#candidates.size < candidatesMax) this.#candidates.add(hash);
    else {
      // The candidate row is readable only after this batch is written.
      this.#scanWhenWritten = this.#batchNumber + 1;
      this.#scanFrom = allCandidates.start;
    }
    return { key: candidateKey(hash), value: markRow };
  }

  /** Loads candidates that were left in the store by an earlier run, or because the in-memory queue was full. */
  #scan(): void {
    if (this.#scanWhenWritten === undefined || this.#written < this.#scanWhenWritten) return;
    const rows = this.#store.range({ start: this.#scanFrom, end: allCandidates.end, limit: scanRowsMax });
    for (const { key } of rows) this.#candidates.add(keyParts(key)[1] as string);
    const last = rows.at(-1);
    if (last !== undefined && rows.length === scanRowsMax) this.#scanFrom = after(last.key);
    else this.#scanWhenWritten = undefined;
  }

  #touch(hash: string, isPresent?: boolean): void {
    const touch = this.#touched.get(hash);
    if (touch?.batch !== this.#batchNumber) this.#batches.at(-1)?.push(hash);
    if (touch === undefined) this.#touched.set(hash, { batch: this.#batchNumber, isPresent });
    else {
      touch.batch = this.#batchNumber;
      touch.isPresent = isPresent ?? touch.isPresent;
    }
  }

  /** The number of the pending batch. */
  get #batchNumber(): number {
    return this.#written + this.#batches.length - 1;
  }
}

/**
 * Returns the ops that `hold` and `release` write at most. Replay at startup calls it directly, because later batches may already be
 * in the tree and may have deleted the body.
 */
export function referenceOps(hash: string, owner: readonly KeyPart[], held: boolean): StoreOp[] {
  if (held) return [{ key: referenceKey(hash, owner), value: markRow }];
  return [
    { key: referenceKey(hash, owner), value: null },
    { key: candidateKey(hash), value: markRow },
  ];
}

/** Returns 0 for a missing or corrupt head. For callers that only schedule work by the size. */
export function readableSize(store: ReadableStore, hash: string): number {
  try {
    return bodySize(store, hash);
  } catch (error) {
    if (error instanceof CorruptRowError) return 0;
    throw error;
  }
}

function candidateKey(hash: string): RowKey {
  return rowKey([keyspace.bodyGarbage, hash]);
}

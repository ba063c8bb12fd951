/**
 * Frees the space of deleted messages within a bounded time, however little the node writes.
 *
 *     expire the log entries that hold a deleted body -> sweep the body -> checkpoint its deletes
 *
 * Each step normally advances only as a side effect of new batches, which can take hours on a quiet node. While there is garbage,
 * a timer therefore asks for the missing checkpoints, and for batches that carry nothing but deletes.
 *
 * The same timer trims the log after a burst. A checkpoint covers thousands of batches, and only later batches would delete them.
 *
 * While space is low, it also checkpoints and expires all entries, because they hold the values of rows that were deleted since.
 *
 * Leaves to others: which entries must stay (`compaction.ts`), and which bodies (`runtime/store/bodies.ts`).
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import { sleep } from '../../../runtime/base/waiting.ts';
import type { BodyTracker } from '../../../runtime/store/bodies.ts';
import type { HostedGroup } from '../hosted-group.ts';
import type { Checkpoints } from './checkpoints.ts';
import type { Compaction } from './compaction.ts';

/** Only batches from before the previous round are expired, so a follower that lags by less still catches up from the log. */
const roundMs = 5_000;
/** Released bodies that one round looks up. Each costs two reads on the event loop. */
const lookupsMax = 1_000;
/** A node that writes more batches in a round compacts its log soon enough without help. */
const quietBatchesMax = 64;
const pollMs = 20;
/** The limit for one step of `reclaimNow`. Under constant deletions, the queue of candidates may never be empty. */
const stepMsMax = 30_000;
/** `clearNow` tries this often, because an entry that a follower still needs is copied to a new batch. */
const clearPassesMax = 5;
const clearRetryMs = 200;

export interface ReclaimerOptions {
  readonly groups: readonly HostedGroup[];
  readonly bodies: BodyTracker;
  readonly checkpoints: Checkpoints;
  readonly compaction: Compaction;
  readonly clock: Clock;
  readonly isRoomLow: () => boolean;
  /** Called when a write may be due. */
  readonly wake: () => void;
  readonly fatal: (error: unknown) => void;
}

export class Reclaimer {
  readonly #o: ReclaimerOptions;
  /** The last batch that was built. */
  #lastBatch: number;
  /** The value of `#lastBatch` when the timer was started. */
  #agedBatch = 0;
  /** The last batch that deleted a body. */
  #deletingBatch = 0;
  /** The last batch with log entries. */
  #entryBatch: number;
  #isSweeping = false;
  #isStopped = false;
  #cancelRound: (() => void) | undefined;

  constructor(options: ReclaimerOptions, lastBatch: number) {
    this.#o = options;
    this.#lastBatch = lastBatch;
    this.#entryBatch = lastBatch;
    options.bodies.watchLoads(() => {
      if (this.wantsBatch) options.wake();
    });
  }

  /** True if a batch should be written even though there is nothing else to write. */
  get wantsBatch(): boolean {
    const { bodies, checkpoints, compaction } = this.#o;
    if (this.#isStopped || checkpoints.isHurried) return false;
    if (compaction.hasExpired) return true;
    this.#isSweeping &&= bodies.hasCandidates();
    return this.#isSweeping && !bodies.isLoading;
  }

  batchMade(batch: number, deletesBody: boolean, hasEntries: boolean): void {
    if (hasEntries) this.#entryBatch = batch;
    this.#lastBatch = batch;
    if (deletesBody) this.#deletingBatch = batch;
    // Expired entries release their bodies, which are then swept without waiting for the next round.
    if (this.#o.compaction.isExpiring) this.#isSweeping = true;
  }

  /** Starts the timer if there may be garbage. A node without garbage has no timer. */
  watch(): void {
    const { bodies, checkpoints, compaction, clock, fatal } = this.#o;
    if (this.#cancelRound !== undefined || this.#isStopped) return;
    const hasGarbage =
      bodies.mayHaveGarbage() || this.#deletingBatch > checkpoints.appliedBatch || compaction.hasSurplus;
    if (!hasGarbage && !this.#needsSpaceOfLog) return;
    this.#agedBatch = this.#lastBatch;
    this.#cancelRound = clock.after(roundMs, () => {
      this.#cancelRound = undefined;
      try {
        if (this.#lastBatch - this.#agedBatch <= quietBatchesMax) compaction.expireSurplus();
        this.#round(this.#agedBatch);
        this.watch();
      } catch (error) {
        fatal(error);
      }
    });
  }

  /** Runs all steps without waiting for the timer. Resolves when the deletes have been passed to the store. */
  async reclaimNow(): Promise<void> {
    const { bodies, checkpoints, compaction } = this.#o;
    // The first pass sweeps what is known, the second what only the log holds, and the third checkpoints the deletes.
    for (let pass = 0; pass < 3 && !this.#isStopped; pass++) {
      bodies.bytesHeldOnlyByLog(lookupsMax);
      if (bodies.isLookingUp) await this.#until(() => !bodies.isLookingUp);
      const batch = this.#lastBatch;
      compaction.expireSurplus();
      const needsCheckpoint = this.#round(batch);
      await this.#until(() => (!needsCheckpoint || checkpoints.covers(batch)) && !this.wantsBatch && !bodies.isLoading);
    }
  }

  /** Checkpoints all batches that were built so far. With `expiresLog`, it also deletes them, unless a member is down. */
  async checkpointNow({ expiresLog }: { readonly expiresLog: boolean }): Promise<void> {
    const { checkpoints, compaction, wake } = this.#o;
    const batch = this.#lastBatch;
    checkpoints.request(batch);
    wake();
    await this.#until(() => checkpoints.covers(batch));
    if (!expiresLog) return;
    compaction.expire(batch, 0);
    wake();
    await this.#until(() => !compaction.hasExpired);
  }

  /** See `NodeLog.clearHistory`. */
  async clearNow(): Promise<boolean> {
    const { groups, bodies, checkpoints, compaction, clock } = this.#o;
    const batch = this.#lastBatch;
    const applied = groups.map((group) => group.applied.index);
    const hasOldEntries = (group: HostedGroup): boolean =>
      group.entries.length > 0 && group.firstIndex <= applied[group.shard]!;
    // A batch after the last checkpoint holds no rows but those of its entries.
    const isCleared = (): boolean =>
      !groups.some(hasOldEntries) && !compaction.hasBatchUpTo(Math.min(batch, checkpoints.appliedBatch));

    for (let pass = 0; pass < clearPassesMax && !this.#isStopped; pass++) {
      // Only a checkpoint frees a batch of copied entries, and a quiet node has no other reason for one.
      for (const group of groups) {
        if (hasOldEntries(group) && group.mark.installing === null) checkpoints.changed(group.shard);
      }
      await this.checkpointNow({ expiresLog: true });
      if (isCleared()) break;
      await sleep(clock, clearRetryMs);
    }

    await this.reclaimNow();
    const isSwept = !this.wantsBatch && !bodies.isLoading;
    // A snapshot pauses the sweep, and may bring rows that the leader has deleted since.
    const isCopying = groups.some((group) => group.isCopying && !group.isPurged);
    return !this.#isStopped && isCleared() && isSwept && !isCopying;
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelRound?.();
  }

  get #needsSpaceOfLog(): boolean {
    return this.#o.compaction.hasBatchUpTo(this.#entryBatch) && this.#o.isRoomLow();
  }

  /** @returns true if the batches up to `batch` have to be checkpointed */
  #round(batch: number): boolean {
    const { bodies, checkpoints, compaction, wake } = this.#o;
    const heldBytes = bodies.bytesHeldOnlyByLog(lookupsMax);
    const expires = heldBytes > 0 || this.#needsSpaceOfLog;
    if (expires) compaction.expire(batch, heldBytes);
    const needsCheckpoint = expires || this.#deletingBatch > checkpoints.appliedBatch;
    if (needsCheckpoint) checkpoints.request(batch);
    this.#isSweeping = true;
    wake();
    return needsCheckpoint;
  }

  async #until(isDone: () => boolean): Promise<void> {
    const { clock } = this.#o;
    const endMs = clock.monotonicMs() + stepMsMax;
    while (!this.#isStopped && !isDone() && clock.monotonicMs() < endMs) {
      await sleep(clock, pollMs);
    }
  }
}

/**
 * Writes the pending batch as one transaction, one at a time, and releases what waited for it once it is durable.
 *
 *     flush -> take -> compact, attach bodies, sweep -> [body bytes, batch rows] -> store
 *                                     |                                 one fsync
 *              the host's own rows -> active layer         -> persisted, acks, commits, next transaction
 *
 *     sealed layer -> slice -> store, bypassing the journal and in parallel (`checkpoints.ts`)
 *
 * The host's own rows (body metadata, replica state, snapshot rows) enter the layer when the transaction is built, not when it
 * is durable. Entries are applied while it is in flight, and recovery must replay both in the same order. So the layer briefly
 * shows rows that are not durable. That is safe: no actor reads them, and a failed write stops the node.
 */
import type { BodyAttachment } from '../../../runtime/actor/actor.ts';
import type { GroupCommit } from '../../../runtime/actor/log.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { logIndex, type LogIndex, type ShardId } from '../../../runtime/base/ids.ts';
import { PackBuffer } from '../../../runtime/codec/codec.ts';
import type { BodyTracker } from '../../../runtime/store/bodies.ts';
import { isBodyBytes } from '../../../runtime/store/body-rows.ts';
import { originalBytes } from '../../../runtime/store/compression/compressed-body.ts';
import { originalRows } from '../../../runtime/store/compression/compressed-rows.ts';
import type { LayeredStore } from '../../../runtime/store/layered-store.ts';
import type { Store, StoreOp } from '../../../runtime/store/store.ts';
import { batchRows, markRow, outlineOf, type ReplicaMark } from './batch.ts';
import type { BodyStager } from '../bodies/body-stager.ts';
import type { Checkpoints } from './checkpoints.ts';
import type { Compaction } from './compaction.ts';
import { type GatheredEntry, type PendingBatch, isDirect, type Taken } from './pending-batch.ts';
import { type HostedGroup, storedHead } from '../hosted-group.ts';
import type { PayloadParts } from './payload.ts';
import type { Reclaimer } from './reclaimer.ts';
import { storedOps } from './stored-ops.ts';

/** The number of possibly unreferenced bodies that one transaction checks. */
const sweepMax = { usual: 64, besideBulk: 4 } as const;

export interface BatchWriterOptions {
  readonly tree: Store;
  readonly store: LayeredStore;
  readonly bodies: BodyTracker;
  readonly staging: BodyStager;
  readonly clock: Clock;
  readonly gathering: PendingBatch;
  readonly checkpoints: Checkpoints;
  readonly compaction: Compaction;
  readonly reclaimer: Reclaimer;
  readonly groups: readonly HostedGroup[];
  readonly nextBatch: number;
  readonly groupCommitBytesMax: number;
  readonly writing: (bytes: number) => void;
  readonly observe: (commit: GroupCommit) => void;
  /** Called when these entries, and everything queued up to `order`, are durable. */
  readonly durable: (entries: readonly GatheredEntry[], order: number) => void;
  readonly compacted: (upTo: ReadonlyMap<HostedGroup, LogIndex>) => void;
  /** Called after `durable`, to notify the engine. */
  readonly written: () => void;
  /** Called after `written`, when the next transaction may start. */
  readonly next: () => void;
  readonly fatal: (error: unknown) => void;
}

interface Transaction {
  readonly ops: readonly StoreOp[];
  readonly taken: Taken;
  readonly compacted: ReadonlyMap<HostedGroup, LogIndex>;
}

export class BatchWriter {
  readonly #o: BatchWriterOptions;
  #nextBatch: number;
  isWriting = false;
  #begunMs = 0;
  #wantsProbe = false;
  #isProbing = false;
  #finishedMs: number | null = null;
  /** When the pending batch began to wait for the checkpoint. */
  #waitsSinceMs: number | null = null;
  readonly #buffer = new PackBuffer();

  constructor(options: BatchWriterOptions) {
    this.#o = options;
    this.#nextBatch = options.nextBatch;
  }

  /** How long the current write has taken, or how long the pending batch has waited for the checkpoint. 0 when idle. */
  get writingMs(): number {
    // A probe that delays nothing is no stall. It would otherwise keep the only possible leader from campaigning.
    if (this.#isProbing && !this.#o.gathering.hasWork) return 0;
    const sinceMs = this.isWriting ? this.#begunMs : this.#waitsSinceMs;
    return sinceMs === null ? 0 : this.#o.clock.monotonicMs() - sinceMs;
  }

  /** Returns the duration of the longest write that finished since the previous call, or null if none did. */
  takeFinishedMs(): number | null {
    const finishedMs = this.#finishedMs;
    this.#finishedMs = null;
    return finishedMs;
  }

  /** Makes an empty batch due, unless another write measures the disk. */
  probe(): void {
    this.#wantsProbe = !this.isWriting;
  }

  /** Starts any write that is due. Returns true while a write is in progress. */
  write(): boolean {
    const { checkpoints } = this.#o;
    if (!this.isWriting) this.#writeNext();
    // Entries that were applied since the last batch may have released bodies.
    this.#o.reclaimer.watch();
    this.#writeSlice();
    return this.isWriting || checkpoints.isSlicing;
  }

  /** Frees the space of deleted messages now. */
  reclaim(): Promise<void> {
    return this.#o.reclaimer.reclaimNow();
  }

  /** See `NodeLog.clearHistory`. */
  clearHistory(): Promise<boolean> {
    return this.#o.reclaimer.clearNow();
  }

  /** Checkpoints all batches that were built so far. */
  checkpoint(options: { readonly expiresLog: boolean }): Promise<void> {
    return this.#o.reclaimer.checkpointNow(options);
  }

  /** Starts no more writes of its own accord. */
  stop(): void {
    this.#o.reclaimer.stop();
  }

  #writeNext(): void {
    const { gathering, checkpoints, reclaimer, clock } = this.#o;
    if (checkpoints.mustWait(this.#nextBatch - 1)) {
      // Liveness reads this time, because a stalled store blocks every shard that this node leads.
      if (gathering.hasWork) this.#waitsSinceMs ??= clock.monotonicMs();
      return;
    }
    this.#waitsSinceMs = null;
    if (gathering.hasWork || reclaimer.wantsBatch) {
      checkpoints.noteBusy();
      this.#writeBatch();
    } else if (checkpoints.isDue) {
      // The checkpoint must not be ahead of what the log records as applied.
      if (gathering.hasApplied) this.#writeBatch();
      if (!checkpoints.isSealed) this.#begin();
    } else if (this.#wantsProbe) {
      this.#isProbing = true;
      this.#writeBatch();
    }
  }

  #writeBatch(): void {
    const { clock, tree, bodies, checkpoints, writing, observe, durable, compacted, written, next, fatal } = this.#o;
    const { ops, taken, compacted: upTo } = this.#transaction();
    const { entries, bytes, order } = taken;
    const begunMs = clock.monotonicMs();
    this.#begunMs = begunMs;
    this.isWriting = true;
    this.#wantsProbe = false;
    // Rows are written twice (log and checkpoint) and bodies once, so this is an upper bound.
    writing(2 * bytes);
    const told = tree.write(ops).then(() => {
      const tookMs = clock.monotonicMs() - begunMs;
      this.isWriting = false;
      this.#isProbing = false;
      this.#finishedMs = Math.max(this.#finishedMs ?? 0, tookMs);
      observe({ entries: entries.length, rows: ops.length, bytes, tookMs });
      bodies.written();
      compacted(upTo);
      durable(entries, order);
      for (const done of taken.whenDurable) done();
      if (checkpoints.isFull) this.#begin();
      checkpoints.waitForIdle();
      written();
    });
    // A separate microtask, so that the answers released above reach their threads before the next transaction is built.
    // Clients then read them in parallel. Nothing else would report an error in either step.
    told.then(next).catch(fatal);
  }

  /** Starts a checkpoint of the active layer, which includes the rows of the last batch that was built. */
  #begin(): void {
    const { checkpoints, gathering, groups } = this.#o;
    const batch = this.#nextBatch - 1;
    checkpoints.begin(batch, gathering.hasApplied ? batch + 1 : batch, (shard) => groups[shard]!.applied);
  }

  #writeSlice(): void {
    const { tree, checkpoints, groups, written, next, fatal } = this.#o;
    const durable = this.isWriting ? this.#nextBatch - 2 : this.#nextBatch - 1;
    const due = checkpoints.slice(durable);
    if (due === undefined) return;
    const isStorable = due.every(({ codec }) => codec === undefined) || tree.takesCompressed?.() === true;
    const ops = isStorable ? due : originalRows(due);
    // Body bytes were written through the journal, so their deletes must go through it too, to stay in order.
    const behind = ops.filter(({ key }) => isBodyBytes(key));
    // Write those deletes first, because the last slice marks the checkpoint as complete.
    const slice =
      behind.length === 0
        ? tree.writeApart(ops)
        : tree.write(behind).then(() => tree.writeApart(ops.filter(({ key }) => !isBodyBytes(key))));
    const settled = slice.then(() => {
      for (const [shard, { index }] of checkpoints.sliceWritten() ?? []) {
        const group = groups[shard]!;
        // The applied index is lower if the state was discarded for a snapshot in the meantime.
        group.treeApplied = logIndex(Math.min(index, group.applied.index));
      }
      checkpoints.waitForIdle();
      written();
      next();
    });
    settled.catch(fatal);
  }

  #transaction(): Transaction {
    const { gathering, bodies, compaction, checkpoints, reclaimer, store, groupCommitBytesMax } = this.#o;
    const batch = this.#nextBatch++;
    const { ops: deletes, upTo } = compaction.compact(batch);
    const taken = gathering.take(groupCommitBytesMax);
    const direct: StoreOp[] = [...taken.direct];
    const own: StoreOp[] = [...taken.rows];
    const sort = (ops: readonly StoreOp[]): void => {
      for (const op of ops) (isDirect(op) ? direct : own).push(op);
    };
    for (const body of taken.bodies) sort(this.#attachBody(body));
    for (const { entry } of taken.entries) this.#attach(entry, sort);
    for (const [group, index] of upTo) {
      for (const { hashes } of group.compact(index)) for (const hash of hashes) sort(bodies.entryReleases(hash));
    }
    const marks = taken.marked.map(({ shard, mark }) => [shard, mark] as const);
    for (const [shard, mark] of marks) own.push(markRow(shard, mark));
    const isBesideBulk = checkpoints.isBulkFirst && taken.entries.length > 0;
    const swept = bodies.sweep(isBesideBulk ? sweepMax.besideBulk : sweepMax.usual);
    sort(swept);
    store.apply(own);
    const rows = this.#batchRows(batch, taken, marks, own);
    compaction.written({ batch, entries: taken.entries });
    checkpoints.batchMade(own.length + gathering.takeAppliedRows());
    reclaimer.batchMade(
      batch,
      swept.some(({ key }) => isBodyBytes(key)),
      taken.entries.length > 0,
    );
    return { ops: [...direct, ...deletes, ...rows], taken, compacted: upTo };
  }

  #attach({ hashes, payload }: GatheredEntry['entry'], sort: (ops: readonly StoreOp[]) => void): void {
    const { staging } = this.#o;
    if (payload !== null) for (const body of payload.bodies) sort(this.#attachBody(body));
    if (staging.count > 0) for (const hash of hashes) sort(staging.claim(hash));
  }

  #attachBody(body: BodyAttachment): readonly StoreOp[] {
    const { bodies, tree } = this.#o;
    if (body.isCompressed === true && tree.takesCompressed?.() === true)
      return bodies.attach(body.hash, body.bytes, true);
    return bodies.attach(body.hash, originalBytes(body));
  }

  #batchRows(
    batch: number,
    { entries, truncations, applied, givenUp }: Taken,
    marks: readonly (readonly [ShardId, ReplicaMark])[],
    own: readonly StoreOp[],
  ): readonly StoreOp[] {
    const payloads: (Uint8Array | PayloadParts | null)[] = [];
    const heads = entries.map(({ group, entry, isCarried }) => {
      const { payload } = entry;
      entry.batch = batch;
      if (payload === null) payloads.push(null);
      else if (group.isAlone && !payload.isPacked) payloads.push(payload.parts);
      else {
        payloads.push(payload.isWhole ? payload.packed : null);
        entry.sum = payload.sum;
      }
      return storedHead(group.shard, entry, isCarried);
    });
    const head = { entries: heads, truncations, marks, applied, givenUp };
    return batchRows(batch, head, { payloads, rows: storedOps(own), outline: outlineOf(head) }, this.#buffer);
  }
}

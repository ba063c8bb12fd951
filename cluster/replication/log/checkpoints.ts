/**
 * Decides when applied rows move from the in-memory layers to the store, and how many at a time.
 *
 *     layer full, or node idle -> seal -> wait until the batch that records it as applied is durable
 *                              -> write slices, one at a time -> the last slice carries the applied positions
 *
 * Slices bypass the journal, because the log already has their rows. After a power loss, a batch may survive without earlier
 * slices, or a slice without earlier batches.
 *
 * Guarantees: the store is never ahead of what durable batches record as applied. The applied positions are written with the
 * last slice, so they are never ahead of their rows. Layers are bounded, because batches wait for slices (`mustWait`).
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { ShardId } from '../../../runtime/base/ids.ts';
import { scaledToMemory } from '../../../runtime/base/memory.ts';
import type { LayeredStore } from '../../../runtime/store/layered-store.ts';
import type { StoreOp } from '../../../runtime/store/store.ts';
import { appliedRows } from './applied-rows.ts';
import type { AppliedPosition } from '../hosted-group.ts';

export interface CheckpointRows {
  /** Rows in a layer before it is sealed. A larger layer shares page writes better and uses more memory. */
  readonly layer: number;
  /** Rows in a slice. Smaller slices are avoided, because each one rewrites the B-tree pages above its rows. */
  readonly slice: number;
}

/**
 * A layer is about 4,000 messages, or 20 MB. A slice blocks the event loop, so larger slices raise the tail latency of
 * delivery.
 */
const usualRows: CheckpointRows = { layer: 40_000, slice: 500 };
/** The rows of a snapshot may all be large, so this many of their bytes count as a row. */
const snapshotRowBytes = 512;
/** For a node with little memory. */
const layerRowsMin = 16_000;
/** Batches wait for the running checkpoint once the next layer has reached this multiple of its normal size. */
const overrunBy = 2;
/** Rows checkpointed for each new row. Above 1, so that the checkpoint ends before the next layer is full. */
const outrunBy = 1.25;
/** Batches before a checkpoint starts regardless of rows. A witness has no rows, and its log must be compacted too. */
const batchesMax = 4_096;
/** The most slices that are combined into one write, because each row blocks the event loop for about 2 µs. */
const slicesAtOnce = 2;
/** An idle node starts a checkpoint after this time. */
const idleMs = 200;
/** Slices give way for this long after a turn of a bulk change. */
const bulkMs = 50;

export type Positions = ReadonlyMap<ShardId, AppliedPosition>;

export interface CheckpointsOptions {
  readonly store: LayeredStore;
  readonly clock: Clock;
  readonly rows?: CheckpointRows | undefined;
  /** Called when a write may be due. */
  readonly wake: () => void;
}

interface Sealed {
  /** The last batch whose rows are in the layer. */
  readonly batch: number;
  /** The first batch that records all of the layer as applied. */
  readonly saidBy: number;
  readonly positions: Positions;
  /** Rows that are not in a slice yet. */
  rowsLeft: number;
  /**
   * True if the layer is oversized and is written at full speed. A restart replays everything since the last complete
   * checkpoint into one layer. At the normal pace, a node that crashes repeatedly under load would never finish a checkpoint.
   */
  readonly isOverdue: boolean;
}

export class Checkpoints {
  readonly #o: CheckpointsOptions;
  readonly #rows: CheckpointRows;
  /** All batches up to this one are checkpointed. */
  appliedBatch = 0;
  /** Shards with applied entries since the last seal. */
  #changed = new Set<ShardId>();
  #sealed: Sealed | undefined;
  #owedRows = 0;
  #batches = 0;
  #isSlicing = false;
  #isLastSlice = false;
  #isIdle = false;
  #isHurried = false;
  /** The batches up to this one are checkpointed without waiting for more rows. */
  #requestedBatch = 0;
  /** The bytes that snapshots have added to the active layer. */
  #snapshotBytes = 0;
  #bulkUntilMs = Number.NEGATIVE_INFINITY;
  readonly #waiting: (() => void)[] = [];
  #cancelIdle: (() => void) | undefined;

  constructor(options: CheckpointsOptions) {
    this.#o = options;
    this.#rows = options.rows ?? { ...usualRows, layer: Math.max(layerRowsMin, scaledToMemory(usualRows.layer)) };
  }

  changed(shard: ShardId): void {
    this.#changed.add(shard);
  }

  /** Checkpoints everything as fast as possible from now on. Used when the node stops. */
  hurry(): void {
    this.#isHurried = true;
  }

  /** Undoes `hurry`. */
  calm(): void {
    this.#isHurried = false;
  }

  get isHurried(): boolean {
    return this.#isHurried;
  }

  /** Checkpoints the batches up to this one now, although the layer is not full and the node is not idle. */
  request(batch: number): void {
    if (!this.covers(batch)) this.#requestedBatch = Math.max(this.#requestedBatch, batch);
  }

  /** True if the store has all rows of the batches up to this one. */
  covers(batch: number): boolean {
    return batch <= this.appliedBatch || !this.#isBehind;
  }

  /** True if the store is behind the layers, and the node is idle or stopping or a checkpoint was requested. */
  get isDue(): boolean {
    return this.#isUrgent && this.#isBehind;
  }

  get #isUrgent(): boolean {
    return this.#isIdle || this.#isHurried || this.#requestedBatch > this.appliedBatch;
  }

  /** Checks `#changed` as well, because a witness has positions but no rows. */
  get #isBehind(): boolean {
    return this.#sealed !== undefined || this.#changed.size > 0 || this.#o.store.activeRows > 0;
  }

  get isSealed(): boolean {
    return this.#sealed !== undefined;
  }

  /** True while a slice is being written. */
  get isSlicing(): boolean {
    return this.#isSlicing;
  }

  /** True if rows arrive faster than the store takes them, so that batches must wait. A slice is then due or in progress. */
  mustWait(durable: number): boolean {
    return this.#isOverrun && this.#sealed !== undefined && durable >= this.#sealed.saidBy;
  }

  get #isOverrun(): boolean {
    return this.#o.store.activeRows >= overrunBy * this.#rows.layer;
  }

  snapshotWritten(bytes: number): void {
    this.#snapshotBytes += bytes;
  }

  /** Holds back bulk writes while both layers are full. They would otherwise overrun the layer, and make all batches wait. */
  whenCaughtUp(then: () => void): void {
    if (this.#sealed === undefined || !this.#isLayerFull) return then();
    this.#waiting.push(then);
    this.#o.wake();
  }

  /** See `ShardLog.noteBulkTurn`. */
  noteBulkTurn(isAlone: boolean): boolean {
    this.#bulkUntilMs = isAlone ? this.#o.clock.monotonicMs() + bulkMs : Number.NEGATIVE_INFINITY;
    return this.#sealed !== undefined && this.#isLayerFull;
  }

  /** True while background work gives way to a bulk change. */
  get isBulkFirst(): boolean {
    return this.#o.clock.monotonicMs() < this.#bulkUntilMs;
  }

  get #isLayerFull(): boolean {
    return Math.max(this.#o.store.activeRows, this.#snapshotBytes / snapshotRowBytes) >= this.#rows.layer;
  }

  get isFull(): boolean {
    if (this.#sealed !== undefined) return false;
    const isLate = this.#batches >= batchesMax || this.#requestedBatch > this.appliedBatch;
    return this.#isLayerFull || (isLate && this.#isBehind);
  }

  /**
   * Seals the active layer. No other layer may be sealed.
   * @param batch the last batch whose rows are in the layer
   * @param saidBy the first batch that records all of the layer as applied
   */
  begin(batch: number, saidBy: number, applied: (shard: ShardId) => AppliedPosition): void {
    const { store } = this.#o;
    const rowsLeft = store.activeRows;
    store.seal();
    const positions = new Map([...this.#changed].map((shard) => [shard, applied(shard)] as const));
    this.#changed = new Set();
    this.#batches = 0;
    this.#snapshotBytes = 0;
    this.#sealed = { batch, saidBy, positions, rowsLeft, isOverdue: rowsLeft >= overrunBy * this.#rows.layer };
  }

  /** Records a new batch. @param rows the rows that entered the layer since the previous batch */
  batchMade(rows: number): void {
    this.#batches++;
    if (this.#sealed !== undefined) this.#owedRows += Math.ceil(outrunBy * rows);
  }

  /** Returns the slice to write now, if any. Call `sliceWritten` afterwards. @param durable the last durable batch */
  slice(durable: number): readonly StoreOp[] | undefined {
    if (this.#sealed === undefined || this.#isSlicing || durable < this.#sealed.saidBy) return undefined;
    const rows = this.#rowsDue(this.#sealed);
    if (rows === 0) return undefined;
    const { ops, isLast } = this.#o.store.nextSlice(rows);
    this.#owedRows = Math.max(0, this.#owedRows - rows);
    this.#sealed.rowsLeft -= ops.length;
    this.#isSlicing = true;
    this.#isLastSlice = isLast;
    const { batch, positions } = this.#sealed;
    return isLast ? [...ops, ...appliedRows(batch, positions)] : ops;
  }

  #rowsDue({ rowsLeft, isOverdue }: Sealed): number {
    const { slice } = this.#rows;
    const most = slicesAtOnce * slice;
    if (this.#isOverrun || isOverdue) return most;
    // Do not delay the last slice, which may hold only the applied positions.
    const isRest = rowsLeft < slice;
    if (this.#isUrgent || isRest || this.#waiting.length > 0) return slice;
    if (this.#owedRows < slice) return 0;

    // A user waits for a bulk change, so the rows stay owed while the layers have room.
    const hasRoom = !this.#isLayerFull && rowsLeft + this.#o.store.activeRows < 2 * this.#rows.layer;
    return hasRoom && this.isBulkFirst ? 0 : Math.min(this.#owedRows, most);
  }

  /** @returns the checkpointed positions, if this was the last slice */
  sliceWritten(): Positions | undefined {
    this.#isSlicing = false;
    if (!this.#isLastSlice || this.#sealed === undefined) return undefined;
    const { batch, positions } = this.#sealed;
    this.appliedBatch = batch;
    this.#sealed = undefined;
    this.#owedRows = 0;
    this.#o.store.endCheckpoint();
    for (const then of this.#waiting.splice(0)) then();
    return positions;
  }

  /** Records that a batch is about to be written, so the node is not idle. */
  noteBusy(): void {
    this.#isIdle = false;
  }

  /** Restarts the idle timer after a write. */
  waitForIdle(): void {
    const { clock, wake } = this.#o;
    const hasWork = this.#isBehind;
    // The node stays idle until the checkpoint is complete or a new batch arrives.
    if (this.#isIdle && hasWork) return;
    this.#isIdle = false;
    this.#cancelIdle?.();
    this.#cancelIdle = undefined;
    if (!hasWork) return;
    this.#cancelIdle = clock.after(idleMs, () => {
      this.#cancelIdle = undefined;
      this.#isIdle = true;
      wake();
    });
  }
}

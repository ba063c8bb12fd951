/**
 * When rows go from the layers into the tree, and how many at a time.
 *
 *     layer is full, or nothing comes -> sealed -> the batch that says what of it is applied is durable -> slices, one at a time
 *                                                                               last slice: with "applied up to here" -> ended
 *
 * Slices go past the log, which has their rows already: a power loss may keep a batch without the slices that were made
 * before it, and the other way round.
 *
 * Promises: the tree is never ahead of what durable batches say to be applied; the mark that says how far it is comes with the
 * last slice, so it is never ahead of its rows; layers are bounded, since batches wait for slices (`mustWait`).
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { ShardId } from '../../../runtime/base/ids.ts';
import type { LayeredStore } from '../../../runtime/store/layered-store.ts';
import type { StoreOp } from '../../../runtime/store/store.ts';
import { appliedRows } from './applied-rows.ts';
import type { AppliedPosition } from '../hosted-group.ts';

export interface CheckpointRows {
  /** Of a layer before it is sealed. More share their pages better and cost memory. */
  readonly layer: number;
  /** Of a slice. They are owed until there are so many: each slice writes its own copy of the pages above its rows. */
  readonly slice: number;
}

/**
 * About 4,000 mails, some 20 MB. The loop stands still for a slice: with 500 rows, of others' mail beside a `STORE 1:*` one in a hundred
 * took 37 ms, with 2,000 it took 47.
 */
const usualRows: CheckpointRows = { layer: 40_000, slice: 500 };
/** Batches wait for the checkpoint that is under way once the next layer is so many times as large as it should be. */
const overrunBy = 2;
/** A checkpoint writes so many rows for each that comes in: it must be through before the next layer is full. */
const outrunBy = 1.25;
/** Of a node whose entries bring no rows (a witness), so that its batches go in time, too. */
const batchesMax = 4_096;
/** So many slices are written at once at most, however many rows are owed: the loop stands still for some 2 us a row. */
const slicesAtOnce = 2;
/** A node with nothing to do brings its tree up to date after this. */
const idleMs = 200;

export type Positions = ReadonlyMap<ShardId, AppliedPosition>;

export interface CheckpointsOptions {
  readonly store: LayeredStore;
  readonly clock: Clock;
  readonly rows?: CheckpointRows | undefined;
  /** There may be something to write now. */
  readonly wake: () => void;
}

interface Sealed {
  /** The last one whose rows are in the layer. */
  readonly batch: number;
  /** The first one that says all of it to be applied. */
  readonly saidBy: number;
  readonly positions: Positions;
  /** That are in no slice yet. */
  rowsLeft: number;
  /**
   * It is too large, so it goes at full pace. A start puts all that no checkpoint has ended for into one layer: at the pace
   * of what comes in, a node that dies again and again under load would never end one, and have more to replay each time.
   */
  readonly isOverdue: boolean;
}

export class Checkpoints {
  readonly #o: CheckpointsOptions;
  readonly #rows: CheckpointRows;
  /** All batches up to this one are in the tree. */
  appliedBatch = 0;
  /** Shards with entries since the last seal. */
  #changed = new Set<ShardId>();
  #sealed: Sealed | undefined;
  #owedRows = 0;
  #batches = 0;
  #isSlicing = false;
  #isLastSlice = false;
  #isIdle = false;
  #isHurried = false;
  #cancelIdle: (() => void) | undefined;

  constructor(options: CheckpointsOptions) {
    this.#o = options;
    this.#rows = options.rows ?? usualRows;
  }

  changed(shard: ShardId): void {
    this.#changed.add(shard);
  }

  /** Everything into the tree as soon as can be, from now on: the node stops. */
  hurry(): void {
    this.#isHurried = true;
  }

  /** The node goes on after all. */
  calm(): void {
    this.#isHurried = false;
  }

  /** Nobody waits for the disk, and the tree is behind. */
  get isDue(): boolean {
    return (this.#isIdle || this.#isHurried) && this.#isBehind;
  }

  /** A witness has positions and no rows. */
  get #isBehind(): boolean {
    return this.#sealed !== undefined || this.#changed.size > 0 || this.#o.store.activeRows > 0;
  }

  get isSealed(): boolean {
    return this.#sealed !== undefined;
  }

  /** A slice is on its way to the tree. */
  get isSlicing(): boolean {
    return this.#isSlicing;
  }

  /** Rows come in faster than the tree takes them: only slices, now. There is one to be written then, or on its way. */
  mustWait(durable: number): boolean {
    return this.#isOverrun && this.#sealed !== undefined && durable >= this.#sealed.saidBy;
  }

  get #isOverrun(): boolean {
    return this.#o.store.activeRows >= overrunBy * this.#rows.layer;
  }

  get isFull(): boolean {
    if (this.#sealed !== undefined) return false;
    return this.#o.store.activeRows >= this.#rows.layer || (this.#batches >= batchesMax && this.#isBehind);
  }

  /**
   * Seals the active layer. None may be sealed.
   * @param batch the last one whose rows are in it
   * @param saidBy the first one that says all of it to be applied
   */
  begin(batch: number, saidBy: number, applied: (shard: ShardId) => AppliedPosition): void {
    const { store } = this.#o;
    const rowsLeft = store.activeRows;
    store.seal();
    const positions = new Map([...this.#changed].map((shard) => [shard, applied(shard)] as const));
    this.#changed = new Set();
    this.#batches = 0;
    this.#sealed = { batch, saidBy, positions, rowsLeft, isOverdue: rowsLeft >= overrunBy * this.#rows.layer };
  }

  /** So many rows came into the layer since the batch before. */
  batchMade(rows: number): void {
    this.#batches++;
    if (this.#sealed !== undefined) this.#owedRows += Math.ceil(outrunBy * rows);
  }

  /** What is to be written now; undefined: nothing. `durable` is the last batch that is. Ends with `sliceWritten`. */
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
    // There is no use in waiting with the rest, which may be nothing but the marks.
    const isRest = rowsLeft < slice;
    if (this.#isIdle || this.#isHurried || isRest) return slice;
    return this.#owedRows < slice ? 0 : Math.min(this.#owedRows, most);
  }

  /** @returns what the tree has applied now, when it was the last slice */
  sliceWritten(): Positions | undefined {
    this.#isSlicing = false;
    if (!this.#isLastSlice || this.#sealed === undefined) return undefined;
    const { batch, positions } = this.#sealed;
    this.appliedBatch = batch;
    this.#sealed = undefined;
    this.#owedRows = 0;
    this.#o.store.endCheckpoint();
    return positions;
  }

  /** Entries are to be written. */
  isBusy(): void {
    this.#isIdle = false;
  }

  /** Something was written: from now on it may come to rest. */
  waitForIdle(): void {
    const { clock, wake } = this.#o;
    const hasWork = this.#isBehind;
    // It stays so until all is in the tree or a commit comes.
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

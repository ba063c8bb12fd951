/**
 * One shard's part of a cut, at the shard's leader: its state, its deadline, and the before-images that it adds to entries.
 *
 * The state in memory follows the appended entries, committed or not, like an actor's overlay. Deadlines are kept only in memory
 * and start again at each new leader. They limit the cost of an abandoned cut, and consistency does not depend on them.
 */
import type { Clock } from '../../base/clock.ts';
import { type LogIndex, logIndex, type ShardId } from '../../base/ids.ts';
import type { ReadableStore } from '../../store/layered-store.ts';
import type { StoreOp } from '../../store/store.ts';
import { decodeIfIntact } from '../damaged-rows.ts';
import type { BodyHold, ShardLog, WriteSet } from '../log.ts';
import type { ShardState } from '../shard-state.ts';
import { BeforeImages, type Images } from './before-images.ts';
import { ChangedKeys, type KeyMemory, markOf } from './changed-keys.ts';
import { CutRows, type CutState, type EndReason, endedState } from './cut-rows.ts';
import { ImageCleaner } from './image-cleaner.ts';
import { leaseMs, pauseMsMax } from './protocol.ts';
import type { HashPrefixes } from './reference-index.ts';

export interface ShardCutOptions {
  readonly store: ReadableStore;
  /** The log itself, which adds no before-images. */
  readonly log: ShardLog;
  readonly clock: Clock;
  readonly entryBytesMax: number;
  /** True if the body is stored here, or the shard has a location for it. */
  readonly canHold: (shard: ShardId, hash: string) => boolean;
  /** As in `EngineOptions.isStorageFull`, but it also considers the replicas that the shard needs. */
  readonly lacksSpace: (shard: ShardId, bringsBodies: boolean) => boolean;
  readonly entryTime: (shard: ShardId) => number;
  /** Runs the work in a loop turn of the dispatcher. */
  readonly enqueue: (work: () => void) => void;
}

const noCut: CutState = { cutId: '', attempt: 0, phase: 'over' };

export class ShardCut {
  readonly shard: ShardState;
  readonly rows: CutRows;
  readonly changedKeys: ChangedKeys;
  /** Set by `ReferenceIndex`, and dropped whenever the state changes. */
  references: HashPrefixes | undefined;
  readonly #o: ShardCutOptions;
  readonly #cleaner: ImageCleaner;
  #state = noCut;
  #images: BeforeImages | undefined;
  #cancelDeadline: (() => void) | undefined;
  #isStopped = false;

  constructor(shard: ShardState, options: ShardCutOptions, memory: KeyMemory) {
    this.shard = shard;
    this.rows = new CutRows(shard.shard);
    this.changedKeys = new ChangedKeys(memory);
    this.#o = options;
    this.#cleaner = new ImageCleaner({
      ...options,
      shard,
      rows: this.rows,
      liveAttempt: () => (this.#images === undefined ? undefined : this.#state.attempt),
    });
  }

  get state(): CutState {
    return this.#state;
  }

  get isPaused(): boolean {
    return this.#state.phase === 'prepared' || this.#state.phase === 'marked';
  }

  /** Continues from the state row that an earlier leader wrote. */
  recover(row: Uint8Array): void {
    const state = decodeIfIntact<CutState>(row, () => undefined);
    // The end must be written, because another replica may have an intact row and would continue the cut.
    if (state === undefined) return this.end('corrupt');
    this.#enter(state);
    if (state.isIncomplete === true) this.end('interrupted');
  }

  /** Appends an entry that changes the state. */
  write(state: CutState): void {
    this.#appendRows([this.rows.stateRow(state)]);
    if (state.phase === 'marked') this.changedKeys.marked(markOf(state));
    this.#enter(state);
  }

  end(reason: EndReason): void {
    this.write(endedState(this.#state, reason));
  }

  /** Restarts the deadline of the current phase. */
  renew(): void {
    this.#cancelDeadline?.();
    if (this.#state.phase === 'over' || this.#isStopped) return;
    const cancel = this.#o.clock.after(this.isPaused ? pauseMsMax : leaseMs, () =>
      this.#o.enqueue(() => {
        if (this.#cancelDeadline === cancel && !this.#isStopped && this.#state.phase !== 'over') this.end('expired');
      }),
    );
    this.#cancelDeadline = cancel;
  }

  /** Ends all background work. Entries still get their before-images. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelDeadline?.();
    this.#cleaner.stop();
    this.changedKeys.forget();
  }

  /** Appends an entry of the engine. It gets the next index, as it would without a cut. */
  append(writeSet: WriteSet): LogIndex {
    const { log, lacksSpace } = this.#o;
    const { shard } = this.shard;
    this.changedKeys.appended(writeSet);
    const tracked = this.#images;
    if (tracked === undefined) return log.append(shard, writeSet);
    const index = logIndex(log.lastIndex(shard) + 1);
    tracked.committed(log.committedIndex(shard));
    if (this.#state.phase === 'prepared') {
      tracked.beforeMark(writeSet, index);
      return log.append(shard, writeSet);
    }
    const images = tracked.afterMark(writeSet, index);
    if (images.isCorrupt) return this.#giveWay(writeSet, 'corrupt');
    if (images.holds.length > 0 && lacksSpace(shard, true)) return this.#giveWay(writeSet, 'lowDisk');
    if (images.rows.length > 0 && lacksSpace(shard, false)) return this.#giveWay(writeSet, 'lowDisk');
    return this.#appendWith(writeSet, images, tracked);
  }

  #appendWith(writeSet: WriteSet, images: Images, tracked: BeforeImages): LogIndex {
    const { log, entryBytesMax } = this.#o;
    const { shard } = this.shard;
    const rows = [...writeSet.rows, ...images.references];
    const holds = [...images.holds, ...writeSet.holds];
    const roomBytes = entryBytesMax - rowBytes(rows) - holdBytes(holds);
    if (rowBytes(images.rows) <= roomBytes) {
      return log.append(shard, { ...writeSet, rows: [...rows, ...images.rows], holds });
    }
    if (roomBytes < 0) return this.#giveWay(writeSet, 'tooLarge');
    // The turn already knows its index, so the before-images follow it. A leader that finds only some of them ends the cut.
    rows.push(this.rows.stateRow({ ...this.#state, isIncomplete: true }));
    const index = log.append(shard, { ...writeSet, rows, holds });
    for (const batch of batchesOf(images.rows, entryBytesMax / 2)) tracked.moved(batch, this.#appendRows(batch));
    this.#appendRows([this.rows.stateRow(this.#state)]);
    return index;
  }

  /** Ends the cut in the same entry as a change for which it keeps no before-image. */
  #giveWay(writeSet: WriteSet, reason: EndReason): LogIndex {
    const state = endedState(this.#state, reason);
    const rows = [...writeSet.rows, this.rows.stateRow(state)];
    const index = this.#o.log.append(this.shard.shard, { ...writeSet, rows });
    this.#enter(state);
    return index;
  }

  #appendRows(rows: readonly StoreOp[]): LogIndex {
    const { shard } = this.shard;
    return this.#o.log.append(shard, { timeMs: this.#o.entryTime(shard), rows, holds: [], bodies: [] });
  }

  #enter(state: CutState): void {
    const { store, canHold } = this.#o;
    const hasBody = (hash: string): boolean => canHold(this.shard.shard, hash);
    const { attempt, phase } = state;
    const isLive = phase !== 'released' && phase !== 'over';
    const continues = isLive && this.#images !== undefined && attempt === this.#state.attempt;
    this.#state = state;
    this.references = undefined;
    this.renew();
    if (continues) return;
    this.#images = isLive ? new BeforeImages({ store, rows: this.rows, attempt, hasBody }) : undefined;
    this.#cleaner.start();
  }
}

/** An upper bound for the encoding of one row or hold, besides its content. */
const overheadBytes = 32;

function rowBytes(rows: readonly StoreOp[]): number {
  return rows.reduce((bytes, { key, value }) => bytes + key.length + (value?.byteLength ?? 0) + overheadBytes, 0);
}

/** An entry names the hash of a held body twice. */
function holdBytes(holds: readonly BodyHold[]): number {
  return holds.reduce((bytes, { hash, owner }) => bytes + 2 * hash.length + owner.join().length + overheadBytes, 0);
}

/** A row that is larger than `bytesMax` gets a batch of its own. */
function* batchesOf(rows: readonly StoreOp[], bytesMax: number): Iterable<StoreOp[]> {
  let batch: StoreOp[] = [];
  let bytes = 0;
  for (const row of rows) {
    const size = rowBytes([row]);
    if (batch.length > 0 && bytes + size > bytesMax) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(row);
    bytes += size;
  }
  yield batch;
}

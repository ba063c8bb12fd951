/**
 * Deletes expired events, dropped dead letters and the dedup records of silent callers, one shard at a time. The deletions go
 * through the log, so no replica decides by its own clock.
 */
import type { Clock } from '../base/clock.ts';
import { type ShardId, shardId } from '../base/ids.ts';
import { after, below, keyParts, keyspace, type RowKey, rowKey } from '../store/keys.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import type { RangeOptions, StoreOp } from '../store/store.ts';
import { decodeIfIntact } from './damaged-rows.ts';
import { deadLetterRemoval, isOver, type ListedDeadLetter, listedLetterOf, readAtOnce } from './dead-letters.ts';
import type { StoredDedup } from './dedup.ts';
import type { ShardLog } from './log.ts';
import type { ShardTable } from './shard-state.ts';
import type { StoredEvents } from './turn-runner.ts';
import { isFuture, type TimeRange } from '../base/time-range.ts';

const dayMs = 86_400_000;
/** How long a mail's history can be asked for. */
export const eventsKeptMs = 30 * dayMs;
/** How long a retry of a command still meets its record, when its caller sent nothing since. */
export const dedupKeptMs = dayMs;
/** One shard at a time, this often: 256 shards take about twenty minutes. */
const strideMs = 5_000;
/** Rows of each kind looked at in one stride. */
const rowsMax = 500;
/**
 * Where so many were old, more are: all mail to one large domain has its events in one shard, hundreds of rows a second. The
 * same shard is swept again after this, some 2,000 rows a second.
 */
const againMs = 250;

export interface JanitorOptions {
  readonly store: ReadableStore;
  readonly log: ShardLog;
  readonly shards: ShardTable;
  readonly clock: Clock;
  readonly enqueue: (work: () => void) => void;
}

export class Janitor {
  readonly #o: JanitorOptions;
  #next = 0;
  #cancel: (() => void) | undefined;
  #isStopped = false;
  /** Where the next stride over a shard goes on: not over what the last ones have taken away. Undefined: at the front. */
  readonly #eventsFrom: (RowKey | undefined)[] = [];
  readonly #dedupFrom: (RowKey | undefined)[] = [];
  readonly #lettersFrom: (RowKey | undefined)[] = [];

  constructor(options: JanitorOptions) {
    this.#o = options;
  }

  start(): void {
    this.#sweepIn(strideMs);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  #sweepIn(delayMs: number): void {
    this.#cancel?.();
    if (this.#isStopped) return;
    this.#cancel = this.#o.clock.after(delayMs, () => {
      const shard = shardId(this.#next);
      this.#next = (shard + 1) % this.#o.shards.count;
      const sweep = (): void => {
        if (!this.#isStopped) this.#o.enqueue(() => this.#sweep(shard));
      };
      const isServed = this.#o.shards.find(shard) !== undefined;
      this.#o.store.warm(
        isServed ? [this.#nextEvents(shard), this.#nextDedup(shard), this.#nextLetters(shard)] : [],
        sweep,
        'janitor',
      );
      this.#sweepIn(strideMs);
    });
  }

  /** One stride over one shard, where it is served. */
  #sweep(shard: ShardId): void {
    const time = this.#o.shards.find(shard)?.time();
    if (time === undefined) return;
    const rows = [...this.#oldEvents(shard, time), ...this.#oldDedup(shard, time.earliestMs)];
    const removals = this.#oldLetters(shard, time.earliestMs).map(deadLetterRemoval);
    rows.push(...removals.flatMap((each) => each.rows));
    const holds = removals.flatMap((each) => each.holds);
    if (rows.length > 0) this.#o.log.append(shard, { timeMs: time.entryMs, rows, holds, bodies: [] });
    if (rows.length < rowsMax && removals.length < readAtOnce) return;
    this.#next = shard;
    this.#sweepIn(againMs);
  }

  #nextEvents(shard: ShardId): RangeOptions {
    const { start, end } = below(rowKey([keyspace.event, shard]));
    return { start: this.#eventsFrom[shard] ?? start, end, limit: rowsMax };
  }

  #nextDedup(shard: ShardId): RangeOptions {
    const { start, end } = below(rowKey([keyspace.dedup, shard]));
    return { start: this.#dedupFrom[shard] ?? start, end, limit: rowsMax };
  }

  #nextLetters(shard: ShardId): RangeOptions {
    const { start, end } = below(rowKey([keyspace.deadLetter, shard]));
    return { start: this.#lettersFrom[shard] ?? start, end, limit: readAtOnce };
  }

  #oldLetters(shard: ShardId, earliestMs: number): ListedDeadLetter[] {
    const rows = this.#o.store.range(this.#nextLetters(shard));
    this.#lettersFrom[shard] = rows.length < readAtOnce ? undefined : after(rows.at(-1)!.key);
    return rows.map(listedLetterOf).filter((letter) => isOver(letter, earliestMs));
  }

  /** Subjects sort by their time, so the oldest stand in front. */
  #oldEvents(shard: ShardId, time: TimeRange): StoreOp[] {
    const ops: StoreOp[] = [];
    /** They are as old as the next one that can be read. */
    let rotten: StoreOp[] = [];
    const rows = this.#o.store.range(this.#nextEvents(shard));
    this.#eventsFrom[shard] = undefined;
    for (const row of rows) {
      const op = { key: row.key, value: null };
      const stored = decodeIfIntact<StoredEvents>(row.value, () => void rotten.push(op));
      if (stored === undefined) continue;
      // A row with a wrong date must not keep those behind it.
      if (isFuture(time, stored.atMs)) continue;
      if (stored.atMs > time.earliestMs - eventsKeptMs) return ops;
      ops.push(...rotten, op);
      rotten = [];
    }
    if (rows.length === rowsMax) this.#eventsFrom[shard] = rows.at(-1)!.key;
    return ops;
  }

  #oldDedup(shard: ShardId, nowMs: number): StoreOp[] {
    const ops: StoreOp[] = [];
    const rows = this.#o.store.range(this.#nextDedup(shard));
    for (const row of rows) {
      // One that has rotted here may be young, and sound on other nodes. It stays: one row.
      const stored = decodeIfIntact<StoredDedup>(row.value, () => undefined);
      if (stored === undefined || stored.atMs > nowMs - dedupKeptMs) continue;
      const [, , caller, slot] = keyParts(row.key) as [string, number, string, number];
      if (this.#o.shards.of(shard).dedup.forget(caller, stored, slot)) ops.push({ key: row.key, value: null });
    }
    this.#dedupFrom[shard] = rows.length < rowsMax ? undefined : rows.at(-1)!.key;
    return ops;
  }
}

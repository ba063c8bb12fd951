/**
 * Derives the recovery point of each shard from consecutive probe rounds. It has no I/O and no clock.
 *
 * A message moves between shards after it is acknowledged, for example from a spool to a mailbox, and the spool then deletes it. A
 * standby that has the deletion but not the delivery has lost the message. Each complete round takes every message at least one
 * such step further. So the start of a round becomes a recovery point only with the indexes of the round `hopsMax` later.
 */
import type { ShardId } from '../../runtime/base/ids.ts';
import type { Round } from './probe-rounds.ts';

/** A replica that has the log up to `index` has its part of every message that was acknowledged before `atMs`. */
export interface RecoveryPoint {
  readonly index: number;
  readonly atMs: number;
}

/** Spool, mailbox, queue of a redirect, queue of an IP pool, sub-queue: four steps between five shards. */
export const hopsMax = 4;
const candidatesMax = 64;

export class RecoveryPoints {
  readonly #reached: Map<ShardId, RecoveryPoint>;
  /** The starts of the latest `hopsMax` rounds. */
  readonly #starts: number[] = [];
  /** Points that a replica may not have reached yet, oldest first. */
  readonly #candidates: { readonly number: number; readonly atMs: number; readonly indexes: readonly number[] }[] = [];
  #added = 0;

  constructor(saved: Iterable<readonly [ShardId, RecoveryPoint]>) {
    this.#reached = new Map(saved);
  }

  /** Rounds must not overlap, and must be added in order. */
  add({ startedMs, indexes }: Round): void {
    this.#starts.push(startedMs);
    if (this.#starts.length <= hopsMax) return;
    this.#candidates.push({ number: this.#added++, atMs: this.#starts.shift()!, indexes });
    if (this.#candidates.length > candidatesMax) this.#thin();
  }

  /** A replica that is far behind needs old candidates, so the gaps between them grow in proportion to their age. */
  #thin(): void {
    const all = this.#candidates;
    const gaps = all
      .slice(1, -1)
      .map(({ number }, i) => (all[i + 2]!.number - all[i]!.number) / (this.#added - number));
    all.splice(1 + gaps.indexOf(Math.min(...gaps)), 1);
  }

  /**
   * Returns the newest point that the replica has reached, or null if there is none.
   * @param index the last entry that the replica has on disk and knows to be committed
   */
  advance(shard: ShardId, index: number): RecoveryPoint | null {
    const newest = this.#candidates.findLast(({ indexes }) => indexes[shard]! <= index);
    const known = this.#reached.get(shard);
    if (newest !== undefined && newest.indexes[shard]! >= (known?.index ?? 0)) {
      this.#reached.set(shard, { index: newest.indexes[shard]!, atMs: newest.atMs });
    }
    return this.#reached.get(shard) ?? null;
  }

  get reached(): readonly (readonly [ShardId, RecoveryPoint])[] {
    return [...this.#reached];
  }
}

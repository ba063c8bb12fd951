/**
 * Checks that this node would notice a change in each shard whose rows have subscribers. Silence alone proves nothing: a node that
 * is cut off, lags or has a full disk sees no change either.
 *
 *     proof within 3 checks ──────────────────────────> quiet
 *     none ── a confirmed read, through any peer ─────> `maybeChanged`: subscribers read for themselves
 *          └─ none of those either, for 10 checks ────> `unreachable`, until the next proof
 *
 * A proof is that this node leads the shard, that its replica is current, or that the leader has answered for the rows.
 * Checks are counted and no clock is read, so a paused machine first gets the time to link again.
 * Leaves to others: finding the changes (`row-updates.ts`), and ending the connections of clients (the edges).
 */
import type { ShardId } from '../../runtime/base/ids.ts';

export interface ShardDoubtsOptions {
  /** Calls `done` with true once a majority has confirmed the shard's leader, or with false when that has failed. */
  readonly probe: (shard: ShardId, done: (isReached: boolean) => void) => void;
  readonly maybeChanged: (shard: ShardId) => void;
  readonly unreachable: (shard: ShardId) => void;
}

/** Longer than an election, which would otherwise make all subscribers read at once. */
const probeAfterChecks = 3;
const unreachableAfterChecks = 10;

export class ShardDoubts {
  readonly #o: ShardDoubtsOptions;
  /** The checks since the last proof. A shard without doubt has no entry. */
  readonly #checks = new Map<ShardId, number>();
  readonly #probing = new Set<ShardId>();

  constructor(options: ShardDoubtsOptions) {
    this.#o = options;
  }

  isUnreachable(shard: ShardId): boolean {
    return (this.#checks.get(shard) ?? 0) >= unreachableAfterChecks;
  }

  proven(shard: ShardId): void {
    const wasUnreachable = this.isUnreachable(shard);
    this.forget(shard);
    if (wasUnreachable) this.#o.maybeChanged(shard);
  }

  /** Counts a check that found no proof. Call it about once a second. */
  unproven(shard: ShardId): void {
    const checks = (this.#checks.get(shard) ?? 0) + 1;
    this.#checks.set(shard, checks);
    if (checks === unreachableAfterChecks) this.#o.unreachable(shard);
    if (checks < probeAfterChecks || this.#probing.has(shard)) return;

    this.#probing.add(shard);
    this.#o.probe(shard, (isReached) => {
      this.#probing.delete(shard);
      if (isReached && this.#checks.delete(shard)) this.#o.maybeChanged(shard);
    });
  }

  forget(shard: ShardId): void {
    this.#checks.delete(shard);
  }
}

/**
 * The actor's side of a lease, which gives a job to one node at a time. `lease-runner.ts` is the node's side.
 *
 * The actor stores the lease in a row of its own choice. Every command of the holder names the lease by its `id`, and the actor
 * ignores a command with another `id`.
 */
import type { Turn } from './actor.ts';

export interface StoredLease {
  readonly id: string;
  readonly node: string;
  /** In the time of the actor's shard. */
  readonly expiresMs: number;
}

export function newLease(turn: Pick<Turn, 'nowMs' | 'newId'>, node: string, leaseMs: number): StoredLease {
  return { id: turn.newId(), node, expiresMs: turn.nowMs + leaseMs };
}

/** An expired lease may be renewed too, as long as no other has replaced it. */
export function renewedLease<Lease extends StoredLease>(lease: Lease, nowMs: number, leaseMs: number): Lease {
  return { ...lease, expiresMs: nowMs + leaseMs };
}

/** No lease is this long, so a clock that was ahead has dated it. */
const leftMsMax = 120_000;

export function isExpired(lease: StoredLease, nowMs: number): boolean {
  return lease.expiresMs <= nowMs || lease.expiresMs > nowMs + leftMsMax;
}

/**
 * Carries the bulletins of the built-in alerts between the HTTP workers of all nodes. It needs no quorum and no commit.
 * A bulletin is JSON text that only `actors/operations/alerts/` reads; `cluster/` stores and forwards it.
 */
import { coreMethod } from '../threads/core-method.ts';

export interface PeerBulletin {
  readonly node: string;
  readonly isAlive: boolean;
  /** The latest one, which may be from before the peer's death. Null for an older release, or a peer that was never heard. */
  readonly text: string | null;
  /** Time since the peer's worker wrote it. */
  readonly ageMs: number;
}

export interface Bulletins {
  readonly self: string;
  readonly clusterId: string;
  readonly peers: readonly PeerBulletin[];
}

export const alertsPort = {
  /** Sends this node's bulletin to every peer that is up, and returns theirs. With null, it only returns those that have arrived. */
  exchange: coreMethod<string | null, Bulletins>('alertsExchange'),
};

/** Returns the numbers that the services of this node report for their alert rules. */
export const alertLevels = coreMethod<void, Readonly<Record<string, number>>>('alertLevels');

/** Finds the last known leader of a shard and a route to it. The result is a hint: the receiver checks its own leadership. */
import type { NodeId, ShardId } from '../../runtime/base/ids.ts';

export interface LeaderLocatorOptions {
  readonly leaderOf: (shard: ShardId) => NodeId | null;
  readonly isAlive: (node: NodeId) => boolean;
  readonly isLinked: (node: NodeId) => boolean;
  readonly linkedPeers: () => readonly NodeId[];
  /** The peers that are known to have a readable replica, nearest first. */
  readonly holders?: (shard: ShardId) => readonly NodeId[];
}

export class LeaderLocator {
  readonly #o: LeaderLocatorOptions;

  constructor(options: LeaderLocatorOptions) {
    this.#o = options;
  }

  leaderOf(shard: ShardId): NodeId | null {
    return this.#o.leaderOf(shard);
  }

  isLinked(node: NodeId): boolean {
    return this.#o.isLinked(node);
  }

  /** True if the node is linked and not suspected. */
  isOpen(node: NodeId): boolean {
    return this.#o.isLinked(node) && this.#o.isAlive(node);
  }

  peers(): readonly NodeId[] {
    return this.#o.linkedPeers();
  }

  /** Returns the peers to ask for a local read, in order: known replicas by distance, the leader, then any other. */
  readSources(shard: ShardId): readonly NodeId[] {
    const leader = this.leaderOf(shard);
    return [...(this.#o.holders?.(shard) ?? []), ...(leader === null ? [] : [leader]), ...this.peers()];
  }

  hasPeers(): boolean {
    return this.#o.linkedPeers().length > 0;
  }

  /** Returns a peer that may be able to relay to a leader that this node cannot reach. */
  relayTo(leader: NodeId, not: readonly NodeId[]): NodeId | null {
    return this.peers().find((peer) => peer !== leader && !not.includes(peer) && this.isOpen(peer)) ?? null;
  }
}

/**
 * Pauses the replicas of a node whose disk is full, in each shard that has a majority without it.
 *
 * The full node ignores appends, so it acknowledges nothing. Its peers learn from the cluster map that it is full, and tell Raft
 * that it is down. Log retention and the witness then treat it like any absent member, and it catches up in the same way.
 *
 * Where the others have no majority, the full node keeps replicating and the leader accepts only deletions. The metadata shard is
 * never paused. Safety does not depend on the nodes agreeing: to Raft, a pause is message loss or a false suspicion.
 *
 * Leaves to others: reporting to the map (`free-space-watch.ts`), moving leadership (`next-move.ts`).
 */
import { metadataShard } from '../../runtime/actor/shard.ts';
import { type NodeId, type ShardId, shardId } from '../../runtime/base/ids.ts';
import { feature, isOn } from '../membership/metadata/features.ts';
import { type ClusterMap, isDiskFull } from '../membership/metadata/protocol.ts';
import type { GroupHost } from '../replication/host.ts';
import type { Intake } from '../replication/host-options.ts';

export interface FullReplicasOptions {
  readonly self: NodeId;
  readonly shardCount: number;
  readonly host: () => Pick<GroupHost, 'alive' | 'statusOf'>;
  /** The state of this node's own disk, which is newer than the map. */
  readonly isFull: () => boolean;
  readonly isExhausted: () => boolean;
}

const noShards: ReadonlySet<ShardId> = new Set();

export class FullReplicas {
  readonly #o: FullReplicasOptions;
  #full: ReadonlySet<NodeId> = new Set();
  /** An older leader commits with the witness only while the other node is down, so a pause would stop its shards. */
  #countsWitness = false;
  readonly #down = new Set<NodeId>();
  /** For each live peer, the shards in which Raft was told that it is down. */
  readonly #paused = new Map<NodeId, ReadonlySet<ShardId>>();

  constructor(options: FullReplicasOptions) {
    this.#o = options;
  }

  mapChanged(map: Pick<ClusterMap, 'nodes' | 'features'>): void {
    const { nodes } = map;
    this.#countsWitness = isOn(map, feature.fullDiskPause);
    this.#full = new Set(nodes.filter((node) => node.state !== 'removed' && isDiskFull(node)).map(({ id }) => id));
    this.update();
  }

  /** Passes a liveness change to the host. */
  alive(node: NodeId, isAlive: boolean): void {
    this.#paused.delete(node);
    if (isAlive) this.#down.delete(node);
    else this.#down.add(node);
    // Resume the replicas that are needed now before reporting the failure, or their leaders would step down.
    if (!isAlive) this.update();
    this.#o.host().alive(node, isAlive);
    if (isAlive) this.update();
  }

  /** Recomputes the paused replicas. Call it when the members of a shard have changed. */
  update(): void {
    if (this.#full.size === 0 && this.#paused.size === 0) return;
    const { self, host } = this.#o;
    const peers = [...new Set([...this.#paused.keys(), ...this.#full])].filter((node) => {
      return node !== self && !this.#down.has(node);
    });
    const changes = peers.map((node) => {
      const before = this.#paused.get(node) ?? noShards;
      const after = this.#full.has(node) ? this.#shardsSparing(node) : noShards;
      if (after.size === 0) this.#paused.delete(node);
      else this.#paused.set(node, after);
      return { node, resumed: without(before, after), paused: without(after, before) };
    });
    for (const { node, resumed } of changes) if (resumed.length > 0) host().alive(node, true, resumed);
    for (const { node, paused } of changes) if (paused.length > 0) host().alive(node, false, paused);
  }

  /** Returns what this node's replica accepts from its leader. */
  intake(shard: ShardId): Intake {
    const { self, shardCount, isFull, isExhausted } = this.#o;
    if (shard === metadataShard(shardCount) || !isFull()) return 'everything';
    if (this.#hasMajorityWithout(self, shard)) return 'nothing';
    return isExhausted() ? 'entriesWithoutBodies' : 'entries';
  }

  /** True if the shard can commit only with a full node. It must then accept nothing but deletions. */
  needsFullNode(shard: ShardId): boolean {
    if (this.#full.size === 0) return false;
    const { voters } = this.#o.host().statusOf(shard).configuration;
    return (
      voters.some((node) => node !== this.#o.self && this.#full.has(node)) && !this.#hasMajorityWithout(null, shard)
    );
  }

  #shardsSparing(node: NodeId): ReadonlySet<ShardId> {
    const shards = Array.from({ length: this.#o.shardCount }, (_, shard) => shardId(shard));
    return new Set(shards.filter((shard) => this.#hasMajorityWithout(node, shard)));
  }

  /** True if the voters that are up and not full are a majority, not counting `node`. */
  #hasMajorityWithout(node: NodeId | null, shard: ShardId): boolean {
    const { voters, witness } = this.#o.host().statusOf(shard).configuration;
    const counted = this.#countsWitness ? voters : voters.filter((voter) => voter !== witness);
    const able = counted.filter((voter) => voter !== node && !this.#down.has(voter) && !this.#full.has(voter));
    return 2 * able.length > voters.length;
  }
}

const without = (all: ReadonlySet<ShardId>, some: ReadonlySet<ShardId>): ShardId[] =>
  [...all].filter((shard) => !some.has(shard));

/**
 * Computes from the cluster map where the replicas of each shard should be, and the order of its leader candidates.
 *
 *     nodes that hold shards   replicas of a shard    voters of the metadata shard
 *     1                        1                      1
 *     2                        2                      2
 *     3, 4                     3                      3
 *     5 and more               3, or 5 by the map     5
 *     2, and a witness         2, and the witness     3
 *
 * A node holds shards once it is a `member` and has started. All other nodes are learners of the metadata shard, including a
 * leaving one, which needs the map to know when it may stop. An `absent` node ranks last: its replicas, even manually placed
 * ones, go to the next node if there is one. A node that is low on space keeps its replicas and leads only where no other can.
 *
 * Guarantees: pure, so all nodes compute the same goals from the same map. The number of voters is odd, except with two nodes.
 * Leaves to others: reading the map (`../membership/membership.ts`), reaching the goals (`next-move.ts`).
 */
import { metadataShard } from '../../runtime/actor/shard.ts';
import { type NodeId, nodeId, type ShardId } from '../../runtime/base/ids.ts';
import {
  type ClusterMap,
  isDiskFull,
  isWitness,
  type MovedCopy,
  type NodeRecord,
} from '../membership/metadata/protocol.ts';
import type { Configuration } from '../raft/protocol.ts';
import { assignLeaders } from './leaders.ts';
import { preferenceLists } from './ring.ts';
import { takesWitness, witnessOf } from './witness.ts';

/** How a shard should look. */
export interface Goal {
  /** In the order of preference. Empty: nobody holds shards yet, and nothing is to be done. */
  readonly voters: readonly NodeId[];
  /** The last of `voters`, where it is to hold no mail. */
  readonly witness?: NodeId;
  readonly learners: readonly NodeId[];
  /** Null: no matter. */
  readonly assigned: NodeId | null;
}

const metadataVotersMax = 5;
/** Of a list: more than vote at once. The whole of it would cost a cluster of 64 nodes a third of a second at each map. */
const preferenceNodesMax = 8;

export class DesiredPlacement {
  readonly generation: number;
  readonly version: number;
  readonly metadataShard: ShardId;
  readonly #nodes: ReadonlyMap<NodeId, NodeRecord>;
  /** Of all shards, the metadata's last. */
  readonly #preferences: readonly (readonly NodeId[])[];
  /** All that the ring was made of. */
  readonly #ringOf: string;
  readonly #goals: readonly Goal[];

  /** @param before of an earlier map: its ring is kept where the nodes are the same, since most maps tell of a start only */
  constructor(
    { generation, version, shardCount, replicas, nodes, moves = [] }: ClusterMap,
    before: DesiredPlacement | null = null,
  ) {
    this.generation = generation;
    this.version = version;
    this.metadataShard = metadataShard(shardCount);
    this.#nodes = new Map(nodes.map((node) => [node.id, node]));
    const started = nodes.filter(({ state, started }) => state !== 'removed' && started !== null);
    const holders = started.filter((node) => node.state === 'member' && !isWitness(node));
    const witness = witnessOf(started);
    this.#ringOf = JSON.stringify([
      shardCount,
      ...holders.map(({ id, place, zone, host, absentSinceMs }) => [
        id,
        place,
        zone,
        host,
        absentSinceMs !== undefined,
      ]),
    ]);
    this.#preferences =
      before !== null && before.#ringOf === this.#ringOf ? before.#preferences : preferencesOf(holders, shardCount + 1);
    const isPresent = (id: NodeId): boolean => this.#nodes.get(id)?.absentSinceMs === undefined;
    const takesMoves = (id: NodeId): boolean => isPresent(id) && holders.some((holder) => holder.id === id);
    const copies = this.#preferences.map((list, shard) => {
      const wanted = list.slice(0, votersOf(holders.length, shard === shardCount ? metadataVotersMax : replicas));
      return moves.filter((move) => move.shard === shard && takesMoves(move.to)).reduce(withMove, wanted);
    });
    const voters = copies.map((list) => (witness !== null && takesWitness(list) ? [...list, witness] : list));
    const last = voters[shardCount]!;
    const mayLead = copies.slice(0, shardCount).map((list) => {
      const present = preferring(list, isPresent);
      const least = Math.min(...present.map((id) => this.shortage(id)));
      return present.filter((id) => this.shortage(id) === least);
    });
    const assigned = holders.length === 0 ? [] : [...assignLeaders(mayLead)];
    // It may lead the metadata for a while, when it has more of that than the one full node that is left.
    if (last.length > copies[shardCount]!.length) assigned.push(last[0]!);
    const learners = started.map(({ id }) => id).filter((id) => !last.includes(id));
    this.#goals = voters.map((list, shard) => ({
      voters: list,
      learners: shard === shardCount ? learners : [],
      assigned: assigned[shard] ?? null,
      ...(shard < shardCount && list.length > copies[shard]!.length ? { witness: list.at(-1)! } : {}),
    }));
  }

  get metadataVoters(): readonly NodeId[] {
    return this.voters(this.metadataShard);
  }

  /** Of each shard, the metadata's last. */
  get goals(): readonly Goal[] {
    return this.#goals;
  }

  goal(shard: ShardId): Goal {
    return this.#goals[shard]!;
  }

  /** In the order of preference. */
  voters(shard: ShardId): readonly NodeId[] {
    return this.goal(shard).voters;
  }

  /** Nodes in the order in which the shard prefers them, eight at most; `voters` is where it begins. */
  preference(shard: ShardId): readonly NodeId[] {
    return this.#preferences[shard]!;
  }

  /** Who should lead. Null: no matter, or nobody holds shards yet. */
  assigned(shard: ShardId): NodeId | null {
    return this.goal(shard).assigned;
  }

  /**
   * `nodes` in the order in which they should try to lead: first who is assigned, so that a restart of all needs no moves;
   * then by preference, so that what a dead node led is spread; last those that are far from holding the shard, by name.
   * Nodes that are short of disk space come after all others.
   */
  candidates(shard: ShardId, nodes: readonly NodeId[]): NodeId[] {
    const assigned = this.assigned(shard);
    const order = this.preference(shard);
    const rank = (node: NodeId): number => {
      if (node === assigned) return -1;
      const at = order.indexOf(node);
      return at === -1 ? order.length : at;
    };
    return [...nodes].sort((a, b) => this.shortage(a) - this.shortage(b) || rank(a) - rank(b) || (a < b ? -1 : 1));
  }

  /** How short of disk space a node is: 0 if it has enough, 1 if it is low, 2 if it is full. */
  shortage(node: NodeId): number {
    const record = this.#nodes.get(node);
    if (record?.isRoomLow !== true) return 0;
    return isDiskFull(record) ? 2 : 1;
  }

  /** False: it was admitted later than this map was made, so nothing is known of it. */
  isKnown(node: NodeId): boolean {
    return this.#nodes.has(node);
  }

  /** By the map's word: removed for ever, or dead for long. What it held need not wait for it. */
  isGone(node: NodeId): boolean {
    const record = this.#nodes.get(node);
    return record?.state === 'removed' || record?.absentSinceMs !== undefined;
  }
}

/** What the mover needs of it. */
export type Goals = Pick<DesiredPlacement, 'metadataShard' | 'goal' | 'candidates' | 'isKnown' | 'isGone' | 'shortage'>;

/** @param before what was made of an earlier map: kept when this one is the same */
export function desiredOf(map: ClusterMap, before: DesiredPlacement | null): DesiredPlacement {
  if (before !== null && before.version === map.version && before.generation === map.generation) return before;
  return new DesiredPlacement(map, before);
}

/** All of them, where none is so. */
const preferring = (nodes: readonly NodeId[], is: (node: NodeId) => boolean): readonly NodeId[] =>
  nodes.some(is) ? nodes.filter(is) : nodes;

function votersOf(nodes: number, wanted: number): number {
  const count = Math.min(nodes, wanted);
  return count > 2 && count % 2 === 0 ? count - 1 : count;
}

/** Who is absent comes last, in the order of the ring too. */
function preferencesOf(holders: readonly NodeRecord[], shardCount: number): readonly (readonly NodeId[])[] {
  const present = holders.filter(({ absentSinceMs }) => absentSinceMs === undefined);
  const lists = ringOf(present, shardCount);
  if (present.length === holders.length) return lists;
  return ringOf(holders, shardCount).map((all, shard) => [
    ...lists[shard]!,
    ...all.filter((id) => !lists[shard]!.includes(id)),
  ]);
}

/** By the places that nodes have in the ring: who replaced another one gets just what that one had. */
function ringOf(holders: readonly NodeRecord[], shardCount: number): readonly (readonly NodeId[])[] {
  const byPlace = new Map(holders.map((holder) => [holder.place ?? holder.id, holder.id]));
  const nodes = holders.map(({ id, place = id, zone, host }) => ({ id: nodeId(place), zone, host }));
  const lists = preferenceLists(nodes, shardCount, preferenceNodesMax);
  return lists.map((list) => list.map((place) => byPlace.get(place)!));
}

const withMove = (voters: readonly NodeId[], { from, to }: MovedCopy): readonly NodeId[] =>
  voters.includes(to) ? voters : voters.map((voter) => (voter === from ? to : voter));

/** Returns the leader candidates of a shard, in order. Without a map (`desired` is null) the order rotates by shard. */
export function candidatesOf(
  desired: DesiredPlacement | null,
  shard: ShardId,
  { voters, witness }: Configuration,
): readonly NodeId[] {
  const mayLead = voters.filter((node) => node !== witness);
  if (desired !== null) return desired.candidates(shard, mayLead);
  const sorted = mayLead.sort();
  const first = sorted.length === 0 ? 0 : shard % sorted.length;
  return [...sorted.slice(first), ...sorted.slice(0, first)];
}

/**
 * Spreads the replicas of each shard over regions.
 *
 *     regions that store mail         voters of a shard                   survives the loss of
 *     3 or more                       no region has more than half        any region
 *     2, and a witness in a third     one in each, and the witness        any region
 *     2                               a majority in the main region       the other region
 *
 * Guarantees: pure. The limit for each region depends on membership only. So a repair replaces an absent node within its region, or
 * in a region that is below its limit, and otherwise waits for the node.
 * Leaves to others: zones and hosts within a region (`ring.ts`), leaders and manual moves (`desired-placement.ts`).
 */
import { type NodeId, nodeId } from '../../runtime/base/ids.ts';
import { type ClusterMap, isWitness, type NodeRecord } from '../membership/metadata/protocol.ts';
import { placesByRegion } from '../membership/metadata/regions.ts';
import { assignLeaders } from './leaders.ts';
import { preferenceLists } from './ring.ts';

/** How many full replicas a shard has, and how many of them each region may hold. */
export interface Quota {
  readonly count: number;
  readonly limits: ReadonlyMap<string, number>;
}

/** The most voters that a shard can have. No region needs a longer list of candidates. */
const votersMax = 5;

const regionOf = ({ region = '' }: NodeRecord): string => region;
const placeOf = ({ id, place = id }: NodeRecord): NodeId => nodeId(place);

export class RegionLayout {
  /** The witness in a third region, if exactly two regions store mail. */
  readonly witness: NodeId | null;
  readonly #regions: ReadonlyMap<string, readonly NodeRecord[]>;
  readonly #leaderRegion: string | undefined;

  /**
   * Returns null if regions do not affect where replicas are.
   * @param started the nodes that have started and are not removed
   * @param holders those of them that hold voting replicas
   */
  static of(map: ClusterMap, started: readonly NodeRecord[], holders: readonly NodeRecord[]): RegionLayout | null {
    return placesByRegion(map) ? new RegionLayout(started, holders, map.leaderRegion) : null;
  }

  private constructor(started: readonly NodeRecord[], holders: readonly NodeRecord[], leaderRegion?: string) {
    const regions = Map.groupBy(holders, regionOf);
    const named = [...regions.keys()].filter((region) => region !== '');
    const isInThird = (node: NodeRecord): boolean => regionOf(node) !== '' && !regions.has(regionOf(node));
    const witness = started.find((node) => isWitness(node) && node.state === 'member' && isInThird(node));
    this.witness = named.length === 2 ? (witness?.id ?? null) : null;
    // A node without a label may be in any region. It holds replicas only if no third region is known.
    if (named.length > 2 || this.witness !== null) regions.delete('');
    this.#regions = regions;
    this.#leaderRegion = leaderRegion;
  }

  /** Returns the quota with the most replicas, up to `wanted`, that the regions have enough nodes for. */
  quota(wanted: number, isMetadata: boolean): Quota {
    // A witness votes beside exactly two replicas of mail. It holds the metadata shard in full, like any other voter.
    const most = this.witness === null || isMetadata ? wanted : Math.min(wanted, 3);
    for (let voters = most % 2 === 0 ? most - 1 : most; voters >= 3; voters -= 2) {
      const quota = this.#quotaOf(voters);
      const available = [...this.#regions].map(([region, { length }]) => Math.min(length, quota.limits.get(region)!));
      if (available.reduce((sum, each) => sum + each) >= quota.count) return quota;
    }
    return { count: Math.min(wanted, 2), limits: this.#limits(() => 1) };
  }

  /** Returns the preference list of each shard. Its first `count` nodes are the shard's full replicas. */
  preferences(shardCount: number, quotaOf: (shard: number) => Quota): readonly (readonly NodeId[])[] {
    const lists = new Map([...this.#regions].map(([region, nodes]) => [region, listsInRegion(nodes, shardCount)]));
    return this.#regionOrders(shardCount).map((order, shard) => {
      const candidates = inTurns(order.map((region) => lists.get(region)![shard]!));
      const chosen = withinQuota(presentFirst(candidates), quotaOf(shard));
      return [...chosen, ...candidates.filter((node) => !chosen.includes(node))].map(({ id }) => id);
    });
  }

  #quotaOf(voters: number): Quota {
    const minority = (voters - 1) / 2;
    if (this.witness !== null) return { count: voters - 1, limits: this.#limits(() => minority) };
    const main = this.#regions.size === 2 ? this.#mainRegion() : null;
    return { count: voters, limits: this.#limits((region) => (region === main ? minority + 1 : minority)) };
  }

  #limits(limitOf: (region: string) => number): ReadonlyMap<string, number> {
    return new Map([...this.#regions.keys()].map((region) => [region, limitOf(region)]));
  }

  /** One of two regions must hold a majority. It is the same for all shards, or the loss of either region would stop some. */
  #mainRegion(): string {
    const size = (region: string): number => this.#regions.get(region)?.length ?? 0;
    if (this.#leaderRegion !== undefined && size(this.#leaderRegion) > 1) return this.#leaderRegion;
    return [...this.#regions.keys()].sort((a, b) => size(b) - size(a) || (a < b ? -1 : 1))[0]!;
  }

  /** Returns the regions in the order in which each shard uses them: the leader region, then as the ring meets their nodes. */
  #regionOrders(shardCount: number): readonly (readonly string[])[] {
    const nodes = [...this.#regions.values()].flat();
    const regionAt = new Map(nodes.map((node) => [placeOf(node), regionOf(node)]));
    const ring = [...regionAt].map(([id, region]) => ({ id, zone: region, host: '' }));
    const rank = (region: string): number => Number(region !== this.#leaderRegion);
    return preferenceLists(ring, shardCount, this.#regions.size).map((places) =>
      places.map((place) => regionAt.get(place)!).sort((a, b) => rank(a) - rank(b)),
    );
  }
}

/** Whether these full replicas are within the limits. */
export function fitsQuota(regions: readonly string[], { limits }: Quota): boolean {
  return regions.every((region) => regions.filter((other) => other === region).length <= (limits.get(region) ?? 0));
}

/**
 * Returns each shard's candidates in one region. First choices are balanced, because a region often holds one replica of a shard,
 * and that choice then also decides which node leads.
 */
function listsInRegion(nodes: readonly NodeRecord[], shardCount: number): readonly (readonly NodeRecord[])[] {
  const byPlace = new Map(nodes.map((node) => [placeOf(node), node]));
  const ring = [...byPlace].map(([id, { zone, host }]) => ({ id, zone, host }));
  const absent = nodes.filter(({ absentSinceMs }) => absentSinceMs !== undefined);
  const lists = preferenceLists(ring, shardCount, votersMax + absent.length);
  // The metadata shard is last, and does not count towards the balance.
  const firsts = assignLeaders(lists.slice(0, -1).map((list) => list.slice(0, 2)));
  return lists.map((list, shard) => {
    const first = firsts[shard] ?? list[0]!;
    return presentFirst([first, ...list.filter((place) => place !== first)].map((place) => byPlace.get(place)!));
  });
}

function presentFirst(nodes: readonly NodeRecord[]): readonly NodeRecord[] {
  const rank = ({ absentSinceMs }: NodeRecord): number => Number(absentSinceMs !== undefined);
  return nodes.toSorted((a, b) => rank(a) - rank(b));
}

/** Returns the first node of each list, then the second of each, and so on. */
function inTurns(lists: readonly (readonly NodeRecord[])[]): readonly NodeRecord[] {
  return Array.from({ length: votersMax }, (_, turn) => lists.flatMap((list) => list[turn] ?? [])).flat();
}

function withinQuota(candidates: readonly NodeRecord[], quota: Quota): readonly NodeRecord[] {
  const chosen: NodeRecord[] = [];
  for (const node of candidates) {
    if (chosen.length < quota.count && fitsQuota([...chosen, node].map(regionOf), quota)) chosen.push(node);
  }
  return chosen;
}

/**
 * Applies the replica sets of the cluster map to the preference lists of the ring.
 *
 * Guarantees: pure. An absent node stays in its sets, and the ring supplies a substitute for each of its shards. So a repair copies
 * only that node's replicas, spreads them over all nodes, and is undone when the node returns.
 * Leaves to others: the sets (`../membership/metadata/replica-sets.ts`), leaders and manual moves (`desired-placement.ts`).
 */
import type { NodeId } from '../../runtime/base/ids.ts';
import { holdingsOf, withReplicaSets } from '../membership/metadata/layout.ts';
import type { ClusterMap, NodeRecord } from '../membership/metadata/protocol.ts';
import { crowding } from '../membership/metadata/replica-sets.ts';

type Lists = readonly (readonly NodeId[])[];

const isPresent = ({ absentSinceMs }: NodeRecord): boolean => absentSinceMs === undefined;

/** Returns lists that begin with the set of each shard. The metadata shard keeps its list. */
export function preferringSets(map: ClusterMap, holders: readonly NodeRecord[], ring: Lists): Lists {
  // The map of a forecast has other nodes than its table.
  const { replicaSets } = withReplicaSets(map);
  // While every node holds every shard, both layouts are the same.
  if (replicaSets === undefined || holders.length <= replicaSets.table.sets[0]!.length) return ring;
  const { table } = replicaSets;
  const holdings = holdingsOf(replicaSets);
  const byId = new Map(holders.map((node) => [node.id, node]));
  const byPlace = new Map(holders.map((node) => [node.place ?? node.id, node]));
  const turns = table.sets.map(() => 0);
  return ring.map((list, shard) => {
    const index = table.setOfShard[shard];
    if (index === undefined) return list;
    const [leader, ...followers] = holdings[shard]!.map((place) => byPlace.get(place)!);
    // The followers take turns as the second choice, so that they share the shards of a failed leader.
    const turn = turns[index]!++ % Math.max(1, followers.length);
    const set = [leader!, ...followers.slice(turn), ...followers.slice(0, turn)];
    const others = list.map((id) => byId.get(id)!).filter((node) => !set.includes(node));
    return [...new Set([...withSubstitutes(set, others), ...set, ...others])].map(({ id }) => id);
  });
}

function withSubstitutes(set: readonly NodeRecord[], others: readonly NodeRecord[]): readonly NodeRecord[] {
  const chosen = set.filter(isPresent);
  const spares = others.filter(isPresent);
  while (chosen.length < set.length && spares.length > 0) {
    spares.sort((a, b) => crowding(a, chosen) - crowding(b, chosen));
    chosen.push(spares.shift()!);
  }
  return chosen;
}

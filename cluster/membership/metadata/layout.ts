/**
 * Records the layout of replicas in the cluster map, and keeps the table of the layout `sets` up to date.
 *
 * Guarantees: pure. The table changes only with the nodes that store mail or their labels, so a release with another algorithm moves
 * no data. A map has a table only if every node can read it.
 * Leaves to others: computing the table (`replica-sets.ts`), placement (`cluster/placement/`).
 */
import { hash } from 'node:crypto';
import type { NodeId } from '../../../runtime/base/ids.ts';
import type { FeatureFlag } from '../../../runtime/node/feature-flags.ts';
import { badRecord } from './codes.ts';
import { asPlaced, holdsShards } from './duties.ts';
import { isOn, requireFeature } from './features.ts';
import { type ClusterMap, type Layout, layouts, type ReplicaSets, type SetTable } from './protocol.ts';
import { deferredShards, type Holdings, nextTable, type SetNode, setOf } from './replica-sets.ts';

const since: FeatureFlag = '0.2.0';

export const layoutOf = ({ replicaSets }: ClusterMap): Layout => (replicaSets === undefined ? 'ring' : 'sets');

/** Returns how many of these nodes vote in a shard. The number is odd, except for two. */
export function votersOf(nodes: number, wanted: number): number {
  const count = Math.min(nodes, wanted);
  return count > 2 && count % 2 === 0 ? count - 1 : count;
}

/**
 * Returns the same object if the map has this layout already.
 * @param voters the nodes that hold each shard now, as far as known
 * @throws {OperationError} `featureOff`
 */
export function withLayout(map: ClusterMap, layout: Layout, voters: readonly (readonly NodeId[])[] = []): ClusterMap {
  if (!layouts.includes(layout)) throw badRecord('layout is not ring or sets.');
  if (layout === layoutOf(map)) return map;
  const { replicaSets: _, ...others } = map;
  if (layout === 'ring') return others;
  requireFeature(map, since);
  const { nodes, size, basis } = inputOf(map);
  const placeOf = (node: NodeId): string => map.nodes.find(({ id }) => id === node)?.place ?? node;
  const held = Array.from({ length: map.shardCount }, (_shard, shard) => voters[shard]?.map(placeOf) ?? []);
  return { ...others, replicaSets: { basis, table: nextTable(nodes, size, held) } };
}

/** Gives a new cluster the layout `sets` when its first node starts. That start also turns on the level that keeps older nodes out. */
export function withFirstLayout(before: ClusterMap, map: ClusterMap): ClusterMap {
  const isFirstStart = before.nodes.every(({ started }) => started === null) && map.nodes.some(holdsShards);
  return isFirstStart && isOn(map, since) ? withLayout(map, 'sets') : map;
}

/** Returns the map with `replicaSets` up to date. */
export function withReplicaSets(map: ClusterMap): ClusterMap {
  if (map.replicaSets === undefined) return map;
  const { nodes, size, basis } = inputOf(map);
  if (nodes.length === 0) return map;
  const low = new Set(
    map.nodes.filter((node) => holdsShards(node) && node.isRoomLow === true).map(({ id, place = id }) => place),
  );
  const { table, previous = table, deferred = [] } = map.replicaSets;
  if (basis === map.replicaSets.basis) {
    const left = deferred.filter(({ shard, places }) =>
      setOf(table, shard).some((place) => low.has(place) && !places.includes(place)),
    );
    return left.length === deferred.length ? map : { ...map, replicaSets: { ...map.replicaSets, deferred: left } };
  }
  const hasSameNodes = ({ sets }: SetTable): boolean =>
    sets.length === nodes.length && nodes.every(({ place }) => sets.some(([first]) => first === place));
  const renamed = renaming(table, nodes);
  const next = nextTable(
    nodes,
    size,
    [table, previous].find(hasSameNodes) ?? { ...table, sets: table.sets.map(renamed) },
  );
  return {
    ...map,
    replicaSets: {
      basis,
      table: next,
      previous: hasSameNodes(table) ? previous : table,
      deferred: deferredShards(nodes, low, holdingsOf(map.replicaSets).map(renamed), next),
    },
  };
}

/** Returns the places that should hold each shard now. */
export function holdingsOf({ table, deferred = [] }: ReplicaSets): Holdings {
  const holdings = table.setOfShard.map((index) => table.sets[index]!);
  for (const { shard, places } of deferred) holdings[shard] = places;
  return holdings;
}

/** A node that replaces one that was removed earlier changes only the name of its place, and keeps its replicas. */
function renaming({ sets }: SetTable, nodes: readonly SetNode[]): (places: readonly string[]) => readonly string[] {
  const now = new Set(nodes.map(({ place }) => place));
  const added = [...now].filter((place) => !sets.some(([first]) => first === place));
  const isRenamed = sets.length === now.size && added.length === 1;
  return (places) => places.map((place) => (isRenamed && !now.has(place) ? added[0]! : place));
}

function inputOf(map: ClusterMap) {
  const nodes = asPlaced(map)
    .nodes.filter(holdsShards)
    .map(({ id, place = id, zone, host }) => ({ place, zone, host }))
    .sort((a, b) => (a.place < b.place ? -1 : 1));
  const size = votersOf(nodes.length, map.replicas);
  return { nodes, size, basis: hash('sha256', JSON.stringify([size, nodes]), 'base64url') };
}

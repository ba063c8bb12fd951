/**
 * Region labels in the cluster map, and the two settings that depend on them: `copies.leaderRegion` and `copies.durability`.
 *
 * The settings are stored in the map and not in the settings actor. All nodes must agree on them to compute the same placement, and
 * the operator must be able to change them while the mail shards refuse writes.
 *
 * Guarantees: pure. A setting is accepted only if the nodes in the map can satisfy it. Returning to a default is always accepted.
 * Leaves to others: placement (`cluster/placement/`), enforcing durability (`cluster/raft/`).
 */
import { asPlaced, holdsShards } from './duties.ts';
import { feature, isOn, requireFeature } from './features.ts';
import type { ClusterMap, NodeRecord, RegionPolicy } from './protocol.ts';
import { badRecord, noSuchRegion, tooFewRegions, unlabelledNodes } from './codes.ts';

/** Returns the region of a node, or '' if it has none. Labels have no effect until all nodes support them. */
export const regionOf = (map: Pick<ClusterMap, 'features'>, node: Pick<NodeRecord, 'region'>): string =>
  isOn(map, feature.regions) ? (node.region ?? '') : '';

/** Returns the members that hold voting replicas of mail, whether they are up or not. */
export const storingNodes = (map: ClusterMap): readonly NodeRecord[] => asPlaced(map).nodes.filter(holdsShards);

/** Returns the sorted regions of `storingNodes`. */
export function storingRegions(map: ClusterMap): readonly string[] {
  const regions = new Set(storingNodes(map).map((node) => regionOf(map, node)));
  return [...regions].filter((region) => region !== '').sort();
}

/**
 * Whether replicas are spread over regions. That starts when all nodes that store mail have a label, so that labelling a cluster one
 * node at a time moves data only once. It then lasts while there are two regions, so that one node without a label cannot end it.
 */
export function placesByRegion(map: ClusterMap): boolean {
  if (storingRegions(map).length < 2) return false;
  return map.isPlacedByRegion === true || storingNodes(map).every((node) => regionOf(map, node) !== '');
}

/** Returns the map with `isPlacedByRegion` up to date. */
export function withRegionPlacement(map: ClusterMap): ClusterMap {
  const { isPlacedByRegion: _, ...others } = map;
  return placesByRegion(map) ? { ...others, isPlacedByRegion: true } : others;
}

/** Returns the record with this label. An empty label is not stored. */
export function withRegion<T extends Pick<NodeRecord, 'region'>>(record: T, region: string | undefined): T {
  const { region: _, ...others } = record;
  return (region === undefined || region === '' ? others : { ...others, region }) as T;
}

/**
 * @returns the map with the new settings and the same version, or null if nothing changes
 * @throws {OperationError} `featureOff`, `noSuchRegion`, `tooFewRegions`, `unlabelledNodes`
 */
export function withPolicy(map: ClusterMap, change: Partial<RegionPolicy>): ClusterMap | null {
  const { leaderRegion: leaderBefore = '', durability: durabilityBefore = 'majority', ...others } = map;
  const { leaderRegion = leaderBefore, durability = durabilityBefore } = change;
  if (durability !== 'majority' && durability !== 'regions') throw badRecord('durability is not majority or regions.');
  if (typeof leaderRegion !== 'string') throw badRecord('leaderRegion is not a string.');
  if (leaderRegion === leaderBefore && durability === durabilityBefore) return null;
  if (leaderRegion !== leaderBefore && leaderRegion !== '') requireLeaderRegion(map, leaderRegion);
  if (durability !== durabilityBefore && durability === 'regions') requireTwoRegions(map);
  return {
    ...others,
    ...(leaderRegion === '' ? {} : { leaderRegion }),
    ...(durability === 'majority' ? {} : { durability }),
  };
}

function requireLeaderRegion(map: ClusterMap, region: string): void {
  requireFeature(map, feature.regions);
  const regions = storingRegions(map);
  if (!regions.includes(region)) throw noSuchRegion(region, regions);
}

function requireTwoRegions(map: ClusterMap): void {
  requireFeature(map, feature.regions);
  const regions = storingRegions(map);
  if (regions.length < 2) throw tooFewRegions(regions);
  const unlabelled = storingNodes(map).filter((node) => regionOf(map, node) === '');
  if (unlabelled.length > 0) throw unlabelledNodes(unlabelled.map(({ id }) => id));
}

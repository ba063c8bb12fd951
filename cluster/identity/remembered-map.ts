/** The part of the cluster map that `mesh.json` keeps, so that a node finds its peers before it has read its store. */
import type { ClusterMap } from '../membership/metadata/protocol.ts';
import type { Identity, Members } from './identity-files.ts';

/** @param generation the node's own: after a promotion it is ahead of the map's */
export function rememberedOf(map: ClusterMap, identity: Identity, generation: number): Members {
  const { role, isWitness = false } = identity;
  const { clusterId } = map;
  // The first map of a restored cluster has no features, but its data needs those of the backup.
  const features = map.features?.length ? map.features : (identity.features ?? []);
  const nodes = map.nodes.filter(({ state }) => state !== 'removed').map(({ id, address }) => ({ id, address }));
  return { clusterId, generation, role, isWitness, features, nodes };
}

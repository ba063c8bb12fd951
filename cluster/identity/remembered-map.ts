/** The part of the cluster map that `mesh.json` keeps, so that a node finds its peers before it has read its store. */
import type { ClusterMap } from '../membership/metadata/protocol.ts';
import type { Identity, Members } from './identity-files.ts';

/** @param generation the node's own: after a promotion it is ahead of the map's */
export function rememberedOf(map: ClusterMap, { role, isWitness = false }: Identity, generation: number): Members {
  const { clusterId, features = [] } = map;
  const nodes = map.nodes.filter(({ state }) => state !== 'removed').map(({ id, address }) => ({ id, address }));
  return { clusterId, generation, role, isWitness, features, nodes };
}

/** Extracts from the cluster map what the backup schedule needs to know. */
import type { ClusterView } from '../../runtime/node/backup-port.ts';
import { feature, isOn } from '../membership/metadata/features.ts';
import { type ClusterMap, isWitness } from '../membership/metadata/protocol.ts';

export function backupViewOf(map: ClusterMap | null): ClusterView | null {
  if (map === null) return null;
  const runners = map.nodes.filter((node) => node.state !== 'removed' && !isWitness(node)).map(({ id }) => id);
  return { isFeatureOn: isOn(map, feature.backupCut), generation: map.generation, runners };
}

/** Extracts from the cluster map what the backup schedule and the renewal of certificates need to know. */
import type { ClusterView } from '../../runtime/node/backup-port.ts';
import type { FeatureFlag } from '../../runtime/node/feature-flags.ts';
import { feature, isOn } from '../membership/metadata/features.ts';
import { type ClusterMap, isWitness } from '../membership/metadata/protocol.ts';

export const backupViewOf = (map: ClusterMap | null): ClusterView | null => viewOf(map, feature.backupCut);

export function viewOf(map: ClusterMap | null, needed: FeatureFlag): ClusterView | null {
  if (map === null) return null;
  const runners = map.nodes.filter((node) => node.state !== 'removed' && !isWitness(node)).map(({ id }) => id);
  return { isFeatureOn: isOn(map, needed), generation: map.generation, runners };
}

/** The facts about the cluster that a backup records. */
import type { ClusterFacts } from '../../runtime/backup/source.ts';
import type { Application } from '../../runtime/store/data-header-file.ts';
import { mapUnknown } from '../admin/operations/codes.ts';
import { feature, requireFeature } from '../membership/metadata/features.ts';
import type { ClusterMap } from '../membership/metadata/protocol.ts';

/** @throws {OperationError} `featureOff` until all nodes support backups, `mapUnknown` */
export function backupFactsOf(map: ClusterMap | null, application?: Application): ClusterFacts {
  if (map === null) throw mapUnknown();
  requireFeature(map, feature.backupCut);
  const { clusterId, generation, shardCount, replicas, features = [] } = map;
  return { ...(application === 'library' && { application }), clusterId, generation, shardCount, replicas, features };
}

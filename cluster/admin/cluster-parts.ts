/** The parts of a running cluster node that administration reads and commands. `Cluster` (`../cluster.ts`) provides them. */
import type { NodeId, ShardId } from '../../runtime/base/ids.ts';
import type { Liveness } from '../membership/liveness/liveness.ts';
import type { Membership } from '../membership/membership.ts';
import type { AbsenceWatch } from '../placement/absence.ts';
import type { DesiredPlacement } from '../placement/desired-placement.ts';
import type { GroupHost } from '../replication/host.ts';
import type { PeerCalls } from '../rpc/peer-calls.ts';

export interface ClusterParts {
  readonly host: GroupHost;
  readonly liveness: Liveness;
  readonly calls: PeerCalls;
  readonly membership: Membership;
  readonly absence: AbsenceWatch;
  /** Null until this node has a cluster map. */
  readonly desired: DesiredPlacement | null;
  /** Returns the last known leader of the shard, which may be out of date. */
  leaderOf(shard: ShardId): NodeId | null;
}

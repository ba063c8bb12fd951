/**
 * Finds replicas that this node holds but should not: it missed its removal, or will be removed soon.
 *
 * Leaves to others: asking the leader, and deleting the replica (`../replication/recovery/replica-purger.ts`).
 */
import type { NodeId, ShardId } from '../../runtime/base/ids.ts';
import type { GroupStatus } from '../replication/status.ts';
import type { Goals } from './desired-placement.ts';

export function leftoversOf(groups: readonly GroupStatus[], desired: Goals, self: NodeId): readonly ShardId[] {
  return groups.filter((group) => isLeftover(group, desired, self)).map(({ shard }) => shard);
}

function isLeftover(
  { shard, role, last, isPurged, configuration }: GroupStatus,
  desired: Goals,
  self: NodeId,
): boolean {
  if (role === 'leader' || isPurged || isWanted(desired, shard, self)) return false;
  const { voters, learners } = configuration;
  return last > 0 || voters.includes(self) || learners.includes(self);
}

/** Also where no map says who should have it. */
export function isWanted(desired: Goals, shard: ShardId, node: NodeId): boolean {
  const { voters, learners } = desired.goal(shard);
  return voters.length === 0 || voters.includes(node) || learners.includes(node);
}

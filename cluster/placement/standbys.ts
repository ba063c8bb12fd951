/**
 * Assigns each shard to one standby node, which holds it as a Raft learner. Pure, so all nodes compute the same assignment.
 *
 * An absent standby keeps its shards unless another standby can take them: it then catches up from what it has when it returns.
 */
import { keepsMail } from '../membership/metadata/duties.ts';
import type { NodeRecord } from '../membership/metadata/protocol.ts';
import type { Goal } from './desired-placement.ts';
import { preferenceLists } from './ring.ts';

/**
 * Returns the standby's part of the goal of each shard except the metadata shard.
 * @param started the nodes that have started and are not removed
 */
export function standbyGoalsOf(
  started: readonly NodeRecord[],
  shardCount: number,
): (shard: number) => Pick<Goal, 'learners' | 'standbys'> {
  const all = started.filter(({ isStandby }) => isStandby === true);
  const staying = all.filter((node) => node.state === 'member' && keepsMail(node));
  if (staying.length === 0) return () => ({ learners: [] });
  const present = staying.filter(({ absentSinceMs }) => absentSinceMs === undefined);
  const ring = (present.length > 0 ? present : staying).map(({ id, zone, host }) => ({ id, zone, host }));
  const lists = preferenceLists(ring, shardCount, 1);
  const standbys = all.map(({ id }) => id);
  return (shard) => ({ learners: lists[shard]!, standbys });
}

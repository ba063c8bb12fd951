/** The status problem of a node whose shards refuse changes because of `copies.durability = regions`. */
import type { ShardId } from '../../runtime/base/ids.ts';
import { formatPlural } from '../../runtime/cli/units.ts';
import type { NodeProblem } from '../../runtime/node/cluster-port.ts';

export function durabilityProblems(closed: readonly ShardId[]): NodeProblem[] {
  if (closed.length === 0) return [];
  return [
    {
      code: 'secondRegionMissing',
      what: `writes are refused in ${formatPlural(closed.length, 'shard')}: copies.durability is regions, and no second region can store them`,
      cure: 'start or replace the nodes that are down, or restore the link between the regions; to accept writes with one region, run "ringpost set copies.durability majority"',
    },
  ];
}

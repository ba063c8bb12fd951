/** Who of a shard's members should lead it, in order. Pure. */
import type { NodeId, ShardId } from '../../runtime/base/ids.ts';
import type { Configuration } from '../raft/protocol.ts';
import type { DesiredPlacement } from './desired-placement.ts';

/** @param desired null: there is no map yet, and each has its turn */
export function candidatesOf(
  desired: DesiredPlacement | null,
  shard: ShardId,
  { voters, witness }: Configuration,
): readonly NodeId[] {
  const mayLead = voters.filter((node) => node !== witness);
  if (desired !== null) return desired.candidates(shard, mayLead);
  const sorted = mayLead.sort();
  const first = sorted.length === 0 ? 0 : shard % sorted.length;
  return [...sorted.slice(first), ...sorted.slice(0, first)];
}

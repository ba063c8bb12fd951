/**
 * Chooses the recovery source of each shard: the replica that Raft would vote for [R §3.6.1]. Pure.
 *
 * `agreement.ts` ensures that the replicas do not change after they were reported.
 */
import { type ChannelEnds, type ChannelFloors, floorsOf } from '../../../runtime/actor/channel-repair.ts';
import { logIndex, type NodeId, term } from '../../../runtime/base/ids.ts';
import type { RecoverySource } from '../../replication/recovery/forced-recovery.ts';
import { isNewer } from '../../raft/log-heads.ts';
import { type Copy, keptKinds, type Holdings } from './holdings.ts';

export interface Division {
  readonly survivors: readonly NodeId[];
  /** By shard; the metadata's last. */
  readonly sources: readonly RecoverySource[];
  readonly floors: ChannelFloors;
}

/** @param all of halted nodes, the one that was asked first */
export function divisionOf(all: readonly Holdings[]): Division {
  const ends: ChannelEnds[] = [];
  const sources = all[0]!.copies.map((_, shard): RecoverySource => {
    const { node, copy } = bestCopyOf(all, shard);
    const reached = all.map(({ copies }) => copies[shard]!.reached);
    const behind = {
      index: logIndex(Math.max(...reached.map((each) => each.index))),
      term: term(Math.max(...reached.map((each) => each.term))),
    };
    ends.push(copy.channels);
    return { node, behind, isEmpty: copy.kept === 'none' };
  });
  // The metadata have no channels.
  return { survivors: all.map(({ node }) => node), sources, floors: floorsOf(ends.slice(0, -1)) };
}

/** Of those that are alike, the first. */
export function bestCopyOf(all: readonly Holdings[], shard: number): { readonly node: NodeId; readonly copy: Copy } {
  return all
    .map(({ node, copies }) => ({ node, copy: copies[shard]! }))
    .reduce((best, other) => (isBetter(other.copy, best.copy) ? other : best));
}

function isBetter(one: Copy, other: Copy): boolean {
  if (one.kept === 'none' || other.kept === 'none') return one.kept !== 'none';
  if (isNewer(other.last, one.last)) return false;
  return isNewer(one.last, other.last) || keptKinds.indexOf(one.kept) > keptKinds.indexOf(other.kept);
}

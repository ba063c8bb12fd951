/**
 * What a leader knows about the regions that store its log. Only voters with a complete state count: a witness has no payloads,
 * and a learner may be dropped at any time.
 *
 * The commit rule does not depend on regions. The host uses these facts to delay acknowledgements
 * (`../replication/region-gate.ts`).
 */
import type { NodeId } from '../../runtime/base/ids.ts';
import type { RaftGroup } from './group.ts';
import type { Progress } from './progress.ts';

/** Returns null for a node whose replica counts for no region. */
export type RegionOf = (node: NodeId) => string | null;

const isFullVoter = ({ isVoter, isWitness }: Progress): boolean => isVoter && !isWitness;

/** True if full voters in two regions have the log up to `index` on disk. */
export function isInTwoRegions(group: RaftGroup, index: number, regionOf: RegionOf): boolean {
  return spansTwoRegions(group, group.durable >= index, (other) => other.counts >= index, regionOf);
}

/** True if full voters in two regions are up and need no snapshot, so that they can store a new entry. */
export function reachesTwoRegions(group: RaftGroup, regionOf: RegionOf): boolean {
  const isAble = ({ isAlive, isInstalling, state }: Progress): boolean =>
    isAlive && !isInstalling && state !== 'snapshot';
  return spansTwoRegions(group, true, isAble, regionOf);
}

function spansTwoRegions(
  group: RaftGroup,
  countsSelf: boolean,
  counts: (other: Progress) => boolean,
  regionOf: RegionOf,
): boolean {
  let first = countsSelf && group.isVoter(group.self) ? regionOf(group.self) : null;
  for (const other of group.others) {
    const region = isFullVoter(other) && counts(other) ? regionOf(other.node) : null;
    if (region === null || region === first) continue;
    if (first !== null) return true;
    first = region;
  }
  return false;
}

/**
 * Checks the version and clock of a joining machine before its token and name are used up. Pure.
 *
 * Leaves to others: token and name (`../membership/metadata/cluster-rules.ts`), free space (`join-free-space.ts`).
 */
import type { OperationError } from '../../runtime/base/errors.ts';
import { isOfRows, judgeKinds, missingFeatures } from '../membership/metadata/features.ts';
import type { ClusterMap } from '../membership/metadata/protocol.ts';
import { clocksApart, versionUnfit } from './codes.ts';
import type { JoinerFacts, JoinRequest } from './join-protocol.ts';

/** Well above the ten seconds that a joiner may take to connect, which count as if its clock were behind. */
const clocksApartMsMax = 60_000;

/** @param arrivedMs when the request came, by the member's clock */
export function judgeFitness(
  { node, version, facts }: JoinRequest,
  map: ClusterMap,
  arrivedMs: number,
): OperationError | null {
  if (facts === undefined) return null;
  const aheadMs = facts.nowMs - arrivedMs;
  if (Math.abs(aheadMs) > clocksApartMsMax) return clocksApart(aheadMs, arrivedMs);
  return judgeKinds(map.features ?? [], node, facts.features) ?? judgeProgram(version, facts, map);
}

function judgeProgram(
  version: string,
  { meshProtocol, features }: JoinerFacts,
  map: ClusterMap,
): OperationError | null {
  const lacking = missingFeatures(map.features ?? [], features);
  for (const { id, state, started } of map.nodes) {
    if (state === 'removed' || started === null) continue;
    const { protocol = [1, 1], features: theirs = [] } = started;
    const unfit = (what: string): OperationError => versionUnfit(version, what, id, started.version);
    if (meshProtocol[1] < protocol[0]) return unfit(`is too old to communicate with ${id}`);
    if (meshProtocol[0] > protocol[1]) return unfit(`is too new to communicate with ${id}`);
    if (lacking.length > 0) return unfit(`lacks features that the cluster uses (${lacking.join(', ')})`);
    const unread = features.filter((name) => isOfRows(name) && !theirs.includes(name));
    if (unread.length > 0) return unfit(`writes rows that ${id} cannot read (${unread.join(', ')})`);
  }
  return null;
}

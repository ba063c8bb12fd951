/** Checks what a membership operation does to the spread over regions. Pure, and uses the real placement rules. */
import { asPlaced } from '../../membership/metadata/duties.ts';
import type { ClusterMap } from '../../membership/metadata/protocol.ts';
import { placesByRegion, storingRegions } from '../../membership/metadata/regions.ts';
import type { Newcomer } from '../../membership/member-plan.ts';
import { DesiredPlacement } from '../../placement/desired-placement.ts';
import { lastOfRegion, moveAcrossRegions } from './codes.ts';
import type { MemberOrder } from './orders.ts';

/**
 * @param next the map after the operation
 * @returns warnings
 * @throws {OperationError} `moveAcrossRegions`, `lastOfRegion`
 */
export function judgeRegions(order: MemberOrder, map: ClusterMap, next: ClusterMap): readonly string[] {
  const [regions, regionsAfter] = [storingRegions(map), storingRegions(next)];
  if (regions.length === 0 || next === map) return [];
  const before = new DesiredPlacement(asPlaced(map));
  const after = new DesiredPlacement(asPlaced(next), before);
  if (order.kind === 'move' && placesByRegion(map)) {
    const { shard, from, to } = order;
    const isIgnored = before.voters(shard).includes(from) && !after.voters(shard).includes(to);
    if (isIgnored) throw moveAcrossRegions(shard, after.regionOf(from), after.regionOf(to));
  }
  const warnings: string[] = [];
  if (order.kind === 'rebalance' && order.layout !== undefined && placesByRegion(map)) {
    warnings.push('This cluster places replicas by region, so the layout has no effect.');
  }
  if (map.durability === 'regions' && regions.length > 1 && regionsAfter.length < 2) {
    // A node that is removed is usually lost already, and the operator must be able to remove it.
    const isVoluntary = order.kind === 'leave' || order.kind === 'standby';
    if (isVoluntary) throw lastOfRegion(regions.find((region) => !regionsAfter.includes(region))!);
    warnings.push(
      'Only one region will store data, so writes will be refused until you add a node in a second region or run ' +
        '"ringpost set copies.durability majority".',
    );
  }
  const criticalBefore = criticalRegions(before);
  for (const region of criticalRegions(after).filter((each) => !criticalBefore.includes(each))) {
    warnings.push(
      `The cluster will no longer survive the loss of region ${region}. That needs nodes in three regions, of which one may be a witness.`,
    );
  }
  const { leaderRegion = '' } = map;
  if (regions.includes(leaderRegion) && !regionsAfter.includes(leaderRegion)) {
    warnings.push(`No node will remain in ${leaderRegion} (copies.leaderRegion), so the other regions will lead.`);
  }
  return warnings;
}

/** Returns warnings about the region label of a joining node. */
export function judgeNewcomerRegion(map: ClusterMap, { id, region, keepsMail }: Newcomer): readonly string[] {
  if (region !== undefined || !keepsMail || !placesByRegion(map)) return [];
  return [`${id} has no region, but this cluster places replicas by region. Set node.region before you start it.`];
}

/** Returns the regions without which some shard would have no majority. */
function criticalRegions(desired: DesiredPlacement): readonly string[] {
  const critical = desired.goals.flatMap(({ voters }) => {
    const regions = voters.map((node) => desired.regionOf(node));
    return regions.filter((region) => 2 * regions.filter((other) => other === region).length >= voters.length);
  });
  return [...new Set(critical)].filter((region) => region !== '').sort();
}

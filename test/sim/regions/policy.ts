/** Changes `copies.leaderRegion` and `copies.durability` as an operator does. */
import { type RegionPolicy, theCluster } from '../../../cluster/membership/metadata/protocol.ts';
import { asMember } from '../forming.ts';
import type { SimWorld } from '../world/sim-world.ts';

const lookMs = 50;

/** Resolves when every running node has the new cluster map. */
export async function setPolicy(world: SimWorld, change: Partial<RegionPolicy>): Promise<void> {
  const core = world.newCore(`policy ${world.nowMs}`);
  const { version } = await core.ask(theCluster, { kind: 'regionPolicy', change }, asMember);
  while (world.machines.some(({ node }) => node !== null && (node.cluster.membership.map?.version ?? 0) < version)) {
    await world.timeline.sleep(lookMs);
  }
}

/** An operator moves copies against the ring; half of the time he takes it back by `rebalance`, often while they are on their way. */
import { holdsShards } from '../../cluster/membership/metadata/member-rules.ts';
import type { MovedCopy } from '../../cluster/membership/metadata/protocol.ts';
import { shardId } from '../../runtime/base/ids.ts';
import { until } from './forming.ts';
import { order } from './leaving.ts';
import type { Fault } from './plan.ts';
import type { SimWorld } from './world/sim-world.ts';

export async function moveCopies(world: SimWorld, { number, forMs }: Fault): Promise<void> {
  await until(world, () => possibleMoves(world).length > 0);
  const possible = possibleMoves(world);
  if (possible.length === 0 || world.isClosing) return;
  const dice = world.dice.split(`move ${number}`);
  // The world is not at rest before the last order is given.
  world.joining++;
  for (const move of dice.some(possible, dice.whole(1, 3))) {
    world.tell('move', `the copy of shard ${move.shard} moves from ${move.from} to ${move.to}`);
    await order(world, { kind: 'move', ...move });
  }
  if (dice.chance(0.5)) {
    await world.timeline.sleep(forMs);
    world.note('all copies go back to where the ring wants them');
    if (await order(world, { kind: 'rebalance' })) world.count('rebalances');
  }
  world.joining--;
}

/** By the map of the first node that has one, which may be an old one. */
function possibleMoves({ machines, plan }: SimWorld): MovedCopy[] {
  const cluster = machines.find(({ node }) => node?.cluster.desired != null)?.node?.cluster;
  const holders = cluster?.membership.map?.nodes.filter(holdsShards).map(({ id }) => id) ?? [];
  const goals = cluster?.desired?.goals.slice(0, plan.shardCount) ?? [];
  return goals.flatMap(({ voters }, shard) =>
    holders
      .filter((to) => !voters.includes(to))
      .flatMap((to) => voters.map((from) => ({ shard: shardId(shard), from, to }))),
  );
}

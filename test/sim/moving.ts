/** An operator moves copies against the ring; half of the time he takes it back by `rebalance`, often while they are on their way. */
import { holdsShards } from '../../cluster/membership/metadata/duties.ts';
import { isOn } from '../../cluster/membership/metadata/features.ts';
import { layoutOf } from '../../cluster/membership/metadata/layout.ts';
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

/** Changes to the other layout. New sets ignore where the shards are, so that some shards change all their replicas. */
export async function changeLayout(world: SimWorld): Promise<void> {
  const map = world.machines
    .map(({ node }) => node?.cluster.membership.map ?? null)
    .find((each) => isOn(each, '0.2.0'));
  if (map == null || world.isClosing) return;
  const layout = layoutOf(map) === 'ring' ? 'sets' : 'ring';
  world.joining++;
  world.tell('layout', `the layout changes to ${layout}`);
  if (await order(world, { kind: 'rebalance', layout })) world.count(`changes to ${layout}`);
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

/**
 * The status of every running node, for drawn patterns of dead nodes, cut links and one-way closed ports on 2 to 5 nodes:
 *
 * - No node is called down that this node reaches through any others, or that knocks at or answers one of those. Every other one is.
 * - Each missing link between such nodes is named, with the address and the cause.
 * - No shard counts as without a leader while one of the reached nodes serves it.
 * - `promote` is advised only if a shard has no majority among the nodes that are known to run, and then after a check.
 * - A tolerated failure leaves every shard with a voter that is linked to a majority.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { factsOf } from '../../../cluster/admin/status/facts.ts';
import type { ClusterReport } from '../../../cluster/admin/status/report.ts';
import { statusJson, statusScreen } from '../../../cluster/admin/status/screens.ts';
import { judgeOrder } from '../../../cluster/admin/operations/safety-checks.ts';
import type { Machine } from '../../../library/simulator/machine.ts';
import { addressOf, BrokenNetwork, obstacles } from './broken-network.ts';

const seeds = process.env['SEED']
  ? [Number(process.env['SEED'])]
  : Array.from({ length: Number(process.env['SEEDS'] ?? 40) }, (_, i) => i + 1);

function breakNetwork(world: BrokenNetwork): void {
  const dice = world.dice.split('pattern');
  const { machines } = world;
  const closedPart = dice.pick([0, 0.15, 0.3, 0.6]);
  for (const from of machines) {
    for (const to of machines) if (from !== to && dice.chance(closedPart)) world.close(from, to, dice.pick(obstacles));
  }
  const deadCount = dice.chance(0.5) ? 0 : dice.whole(1, machines.length - 1);
  for (const machine of dice.some(machines, deadCount)) world.stop(machine, 1, dice.chance(0.5));
}

/** Returns the situations that it has met. */
function check(world: BrokenNetwork, self: Machine, report: ClusterReport): string[] {
  const { machines } = world;
  const reached = new Set([self]);
  for (const one of reached) for (const other of machines) if (world.isLinked(one, other)) reached.add(other);
  const isOpen = (a: Machine, b: Machine): boolean => world.obstacle(a, b) === null || world.obstacle(b, a) === null;
  const running = machines.filter(
    (one) => reached.has(one) || (one.isUp && [...reached].some((to) => isOpen(one, to))),
  );
  const { problems, faultTolerance } = statusJson(report);
  const facts = factsOf(report);
  const met: string[] = [];

  const down = problems.filter(({ code }) => code === 'nodeDown').flatMap(({ nodes }) => nodes);
  const lost = machines.filter((one) => !running.includes(one)).map(({ id }) => id);
  assert.deepEqual(down, lost, 'the wrong nodes are called down');

  const named = problems.flatMap(({ connections = [] }) => connections);
  for (const from of running) {
    for (const to of running) {
      // One end of the attempt must be reached, and a dialler outside says why only in answer to a knock.
      const isKnown = reached.has(from) || (reached.has(to) && world.obstacle(to, from) === null);
      if (from.id >= to.id || world.isLinked(from, to) || !isKnown) continue;
      const expected = { from: from.id, to: to.id, address: addressOf(to), cause: world.obstacle(from, to) };
      assert.deepEqual(
        named.find((each) => each.from === from.id && each.to === to.id),
        expected,
        'a cause is not named',
      );
      met.push(reached.has(from) && reached.has(to) ? 'cut link' : 'closed port');
    }
  }

  for (const shard of world.shards) {
    const isServed = [...reached].some(({ node }) => node === world.leaderOf(shard));
    assert.ok(!isServed || facts.shards[shard]!.leader !== null, `the leader of shard ${shard} is not shown`);
  }

  const voters = report.placement!.voters.map((ids) => machines.filter(({ id }) => ids.includes(id)));
  const isMajorityGone = voters.some((all) => 2 * all.filter((one) => running.includes(one)).length <= all.length);
  const advice = problems.find(({ cure }) => cure.includes('promote'))?.cure ?? null;
  if (advice !== null) {
    assert.ok(isMajorityGone && running.length === reached.size, 'promote is advised while nodes are known to run');
    assert.match(advice, /check that first with "ringpost cluster status" on n\d.*promote/);
    met.push('promote');
  }
  if (!isMajorityGone) assert.doesNotMatch(refusalOfRebalance(report), /promote/);

  for (const failed of faultTolerance > 0 ? machines : []) {
    const hasMajority = (all: Machine[]) => (one: Machine) =>
      one !== failed && 2 * all.filter((other) => other !== failed && world.isLinked(one, other)).length > all.length;
    assert.ok(
      voters.every((all) => all.some(hasMajority(all))),
      `the failure of ${failed.id} is not tolerated`,
    );
  }
  return met;
}

function refusalOfRebalance(report: ClusterReport): string {
  try {
    return judgeOrder({ kind: 'rebalance' }, factsOf(report)).join();
  } catch (error) {
    return (error as Error).message;
  }
}

async function play(world: BrokenNetwork): Promise<string[]> {
  await world.form();
  breakNetwork(world);
  await world.keepTrying(20);

  const met: string[] = [];
  for (const machine of world.machines.filter(({ isUp }) => isUp)) {
    const report = await world.reportAt(machine);
    try {
      met.push(...check(world, machine, report));
    } catch (error) {
      throw new Error(`${(error as Error).message}\n${statusScreen(report)}`, { cause: error });
    }
  }
  return met;
}

void test('status names the true cause from every node', async () => {
  const met = new Set<string>();
  for (const seed of seeds) {
    const world = new BrokenNetwork(seed, 2 + (seed % 4));
    let isDone = false;
    const played = play(world)
      .then((found) => found.forEach((each) => met.add(each)))
      .catch((error: Error) => world.fail(error.message, error))
      .finally(() => (isDone = true));
    await world.timeline.run(world.nowMs + 300_000, () => isDone);
    assert.ok(isDone && world.failure === null, `SEED=${seed}: ${world.failure?.what ?? 'no end'}`);
    await played;
  }
  if (seeds.length >= 40) assert.deepEqual([...met].sort(), ['closed port', 'cut link', 'promote']);
});

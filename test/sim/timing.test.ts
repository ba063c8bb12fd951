/** Availability on slow links and starved machines, and failover times on a LAN. All times are virtual. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TimingScenario } from './timing-scenario.ts';
import type { LinkQuality } from '../../library/simulator/link-quality.ts';
import type { Machine } from '../../library/simulator/machine.ts';
import { starve } from '../../library/simulator/starvation.ts';
import { nature } from '../../library/simulator/timeline.ts';

const seed = Number(process.env['SEED'] ?? 1);
const loadMs = 60_000 * Number(process.env['MINUTES'] ?? 1);

const links: Readonly<Record<string, LinkQuality>> = {
  'a round trip of 400 ms': { roundTripMs: 400, lossPart: 0 },
  'a round trip of 200 ms and 5 % loss': { roundTripMs: 200, lossPart: 0.05 },
  'a round trip of 400 ms and 5 % loss': { roundTripMs: 400, lossPart: 0.05 },
};

for (const [name, quality] of Object.entries(links)) {
  void test(`with ${name}, commands succeed and there is no election after the first minute`, async () => {
    const scenario = await TimingScenario.formed(seed);
    const { network, machines } = scenario.world;
    network.degrade(machines, quality);
    await scenario.run(60_000);
    const terms = scenario.terms();
    const succeeded = await scenario.load(loadMs);
    assert.ok(succeeded >= 0.99, `${succeeded} of the commands succeeded`);
    assert.deepEqual(scenario.terms(), terms);
  });
}

for (const nodes of [3, 6]) {
  void test(`after a cold start of ${nodes} starved nodes, all shards are served within 30 s and stay served`, async () => {
    const scenario = await TimingScenario.formed(seed, nodes);
    const { world } = scenario;
    for (const machine of world.machines) world.stop(machine, 1);
    for (const machine of world.machines) {
      starve(world.timeline, machine, { cpuPart: 0.15, waitMsMax: 1_000 }, world.dice.split(`starve ${machine.id}`));
      world.start(machine);
    }
    await scenario.until('all shards are served', 30_000, () => scenario.isServed());
    // Leaders that won out of turn are transferred to their places.
    await scenario.untilBalanced();
    const terms = scenario.terms();
    assert.equal(await scenario.load(30_000), 1);
    assert.deepEqual(scenario.terms(), terms);
    assert.ok(scenario.isServed());
  });
}

void test('when all disks are slow at once, the nodes may still lead', async () => {
  const scenario = await TimingScenario.formed(seed);
  const { world } = scenario;
  for (const { disk } of world.machines) disk.stalledUntilMs = world.nowMs + 4_000;
  let mayLead: unknown[] = [];
  world.timeline.after(3_900, nature, () => {
    mayLead = world.machines.map(({ node }) => node?.cluster.liveness.mayLead);
  });
  assert.equal(await scenario.load(5_000), 1);
  assert.deepEqual(mayLead, [true, true, true]);
});

/** Starts a failure. @returns a function that ends it */
type Failure = (scenario: TimingScenario, victim: Machine) => () => void;

const failures: Readonly<Record<string, Failure>> = {
  kill({ world }, victim) {
    world.stop(victim, 1);
    return () => world.start(victim);
  },
  partition({ world: { network, machines } }, victim) {
    const others = machines.filter((other) => other !== victim);
    const ways = others.flatMap((other) => [[victim, other] as const, [other, victim] as const]);
    for (const [from, to] of ways) network.cut(from, to);
    return () => {
      for (const [from, to] of ways) network.heal(from, to, false);
    };
  },
  pause({ world }, victim) {
    victim.pausedUntilMs = world.nowMs + 60_000;
    return () => {
      victim.pausedUntilMs = 0;
      world.timeline.hurry(victim.life!);
    };
  },
};

void test('on a LAN, many failovers in a row each take under a second, or a little more after a split vote', async () => {
  const scenario = await TimingScenario.formed(seed);
  const { machines } = scenario.world;
  const dice = scenario.world.dice.split('failures');
  for (let round = 0; round < 10; round++) {
    for (const [name, failure] of Object.entries(failures)) {
      const victim = dice.pick(machines);
      const end = failure(scenario, victim);
      const terms = scenario.terms();
      const tookMs = await scenario.until(`failover after ${name} ${round}`, 1_250, () => scenario.isServed(victim));
      const isSplitVote = scenario.terms().some((term, shard) => term > terms[shard]! + 1);
      assert.ok(tookMs <= 1_000 || isSplitVote, `the failover after ${name} ${round} took ${tookMs} ms`);
      await scenario.run(dice.between(2_000, 6_000));
      end();
      await scenario.run(1_000);
      await scenario.untilBalanced();
    }
  }
});

/**
 * No subscriber stays on a stale value. Each node follows one actor in each shard, as an edge does for IDLE and push.
 *
 * Invariant: 20 seconds after a change was acknowledged, each subscriber on a running node has read it, or was last told that its
 * shard is unreachable. A node that has told so for most shards is not ready. `SEED` replays one seed, and `SEEDS` sets their number.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { watchCutOff } from '../../cluster/node/leaders-found.ts';
import type { Machine } from '../../library/simulator/machine.ts';
import { shardOf } from '../../runtime/actor/shard.ts';
import { probes } from './clients/probe-actor.ts';
import { TimingScenario } from './timing-scenario.ts';

const staleMsMax = 20_000;
const principal = { kind: 'operator', id: 'sim' } as const;

class Subscriber {
  readonly machine: Machine;
  readonly key: string;
  sum = 0;
  isCutOff = false;
  wasCutOff = false;
  reads = 0;

  constructor(machine: Machine, key: string) {
    this.machine = machine;
    this.key = key;
    machine.node!.target.subscribe(`row ${probes.kind} ${key} sum`, (isReachable) => {
      this.isCutOff = isReachable === false;
      if (this.isCutOff) this.wasCutOff = true;
      else this.#read();
    });
  }

  #read(): void {
    const { node, life } = this.machine;
    this.reads++;
    node!.query({ ...probes.ref(this.key), query: { kind: 'sum' }, principal }, (outcome) => {
      if (outcome.ok) this.sum = Math.max(this.sum, (outcome.answer as { sum: number }).sum);
      else if (!life!.isOver) life!.clock.after(500, () => void (this.isCutOff || this.#read()));
    });
  }
}

async function followedCluster(seed: number, nodes: number, standbys = 0) {
  const scenario = await TimingScenario.formed(seed, nodes, standbys);
  const { world } = scenario;
  const { machines, plan, network } = world;
  await scenario.until('all nodes run', 60_000, () => machines.every(({ node }) => node !== null));
  await scenario.untilBalanced();

  const names = Array.from({ length: 200 }, (_, number) => `followed${number}`);
  const keys = [...new Map(names.map((key) => [shardOf(probes.kind, key, plan.shardCount), key])).values()];
  const subscribers = machines.flatMap((machine) => keys.map((key) => new Subscriber(machine, key)));
  const unready = new Set<Machine>();
  for (const machine of machines) {
    watchCutOff(
      machine.node!.cluster,
      machine.life!.clock,
      (why) => void (why === null ? unready.delete(machine) : unready.add(machine)),
    );
  }

  const acknowledged: { readonly key: string; readonly sum: number; readonly atMs: number }[] = [];
  let seq = 0;
  const write = (): void => {
    const { node, life } = world.dice.pick(machines.filter(({ isUp }) => isUp));
    const key = world.dice.pick(keys);
    const id = { caller: `writer-${++seq}`, seq: 1 };
    const command = { kind: 'add', token: id.caller };
    const request = {
      ...probes.ref(key),
      command,
      id,
      settledBelow: 0,
      principal,
      trace: '',
      bodies: [],
      timeoutMs: 3_000,
    };
    life!.clock.soon(() =>
      node!.ask(request, (outcome) => {
        if (outcome.ok) acknowledged.push({ key, sum: (outcome.answer as { sum: number }).sum, atMs: world.nowMs });
      }),
    );
  };

  const cutOffAt = (machine: Machine): number =>
    subscribers.filter((each) => each.machine === machine && each.isCutOff).length;
  const check = (): void => {
    const dueMs = world.nowMs - staleMsMax;
    for (const { machine, key, sum, isCutOff } of subscribers) {
      if (isCutOff || !machine.isUp || machine.pausedUntilMs > dueMs) continue;
      const missed = acknowledged.find((each) => each.key === key && each.sum > sum && each.atMs <= dueMs);
      assert.equal(missed, undefined, `seed ${seed}: a subscriber on ${machine.id} is stale`);
    }
  };

  return {
    world,
    machines,
    subscribers,
    unready,
    cutOffAt,
    shardCount: keys.length,
    cut(side: readonly Machine[], others = machines.filter((machine) => !side.includes(machine))): void {
      for (const a of side) {
        for (const b of others) {
          network.cut(a, b);
          network.cut(b, a);
        }
      }
    },
    async run(seconds: number, writes = true): Promise<void> {
      for (let step = 0; step < 2 * seconds; step++) {
        if (writes) write();
        await scenario.run(500);
        check();
      }
    },
  };
}

type Followed = Awaited<ReturnType<typeof followedCluster>>;

for (const [nodes, standbys] of [
  [3, 0],
  [4, 1],
] as const) {
  void test(`a ${standbys > 0 ? 'standby' : 'node'} that is cut off says so for each shard, is not ready, and recovers`, async () => {
    const { world, machines, unready, cutOffAt, shardCount, cut, run } = await followedCluster(1, nodes, standbys);
    const last = machines.at(-1)!;
    await run(5);

    cut([last]);
    await run(16);
    assert.deepEqual(
      machines.map(cutOffAt),
      machines.map((machine) => (machine === last ? shardCount : 0)),
    );
    assert.deepEqual([...unready], [last]);

    world.network.healAll();
    await run(10);
    assert.deepEqual([cutOffAt(last), unready.size], [0, 0]);
  });
}

const harmless: readonly (readonly [what: string, nodes: number, act: (cluster: Followed) => unknown])[] = [
  ['a failover', 3, ({ world, machines }) => world.stop(machines[0]!, 0, true)],
  ['a failover of shards that other nodes do not hold', 5, ({ world, machines }) => world.stop(machines[0]!, 0, true)],
  ['one broken link', 3, ({ machines, cut }) => cut([machines[0]!], [machines[2]!])],
  ['a full disk', 3, ({ machines }) => machines[2]!.disk.setRoom(50_000)],
  ['a pause of half a minute', 3, ({ world, machines }) => (machines[2]!.pausedUntilMs = world.nowMs + 30_000)],
  ['a clock that jumps by a year', 3, ({ machines }) => (machines[2]!.hardware.skewMs += 365 * 86_400_000)],
  ['a clock that jumps back on a single node', 1, ({ machines }) => (machines[0]!.hardware.skewMs -= 86_400_000)],
  [
    'a partition of five seconds',
    3,
    async ({ world, machines, cut, run }) => {
      cut([machines[2]!]);
      await run(5);
      world.network.healAll();
    },
  ],
];

for (const [what, nodes, act] of harmless) {
  void test(`${what} disconnects no subscriber, and leaves none stale`, async () => {
    const cluster = await followedCluster(2, nodes);
    await cluster.run(5);

    await act(cluster);
    await cluster.run(55);
    assert.deepEqual(
      cluster.subscribers.filter(({ wasCutOff }) => wasCutOff).map(({ machine }) => machine.id),
      [],
    );
    assert.equal(cluster.unready.size, 0);
  });
}

void test('the subscribers of a healthy cluster read nothing while nothing changes', async () => {
  const { subscribers, run } = await followedCluster(3, 5);
  await run(30, false);
  assert.deepEqual(new Set(subscribers.map(({ reads }) => reads)), new Set([1]));
});

const firstSeed = Number(process.env['SEED'] ?? 1);
const seedCount = process.env['SEED'] === undefined ? Number(process.env['SEEDS'] ?? 4) : 1;

for (let seed = firstSeed; seed < firstSeed + seedCount; seed++) {
  void test(`seed ${seed}: no subscriber stays stale through cuts, pauses and full disks`, async () => {
    const nodes = [5, 3, 4, 6, 2][seed % 5]!;
    const { world, machines, unready, cutOffAt, shardCount, cut, run } = await followedCluster(
      seed,
      nodes,
      Number(nodes === 6),
    );
    const dice = world.dice.split('stale faults');
    const any = (): Machine => dice.pick(machines);
    const faults = [
      () => cut(dice.some(machines, dice.whole(1, Math.floor(nodes / 2)))),
      () => cut(dice.some(machines, Math.floor(nodes / 2))),
      () => world.network.cut(...(dice.some(machines, 2) as [Machine, Machine])),
      () => any().disk.setRoom(50_000),
      () => (any().pausedUntilMs = world.nowMs + dice.whole(1_000, 15_000)),
    ];

    for (let round = 0; round < 2; round++) {
      for (let left = dice.whole(1, 3); left > 0; left--) dice.pick(faults)();
      await run(35);
      for (const machine of machines.filter((each) => 2 * cutOffAt(each) > shardCount)) {
        assert.ok(unready.has(machine), `seed ${seed}: ${machine.id} sends its clients away, but is ready`);
      }

      world.network.healAll();
      for (const { disk } of machines) disk.setRoom(null);
      await run(15);
      assert.deepEqual([machines.filter(cutOffAt), unready.size], [[], 0], `seed ${seed}: all nodes recover`);
    }
  });
}

/**
 * n3 is down while n1 and n2 commit. Both crash, and n2 returns from an older copy of its disk, together with n3. n1 starts last,
 * and is the only node that has those commits. All times are virtual.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readOfflineState } from '../../cluster/replication/recovery/offline-state.ts';
import { groupCount, shardOf } from '../../runtime/actor/shard.ts';
import { errorData } from '../../runtime/base/errors.ts';
import { joinKey, statePrefix } from '../../runtime/store/keys.ts';
import { MemoryStore } from '../../runtime/store/memory-store.ts';
import { probes } from './clients/probe-actor.ts';
import { asOperator } from './clients/setup.ts';
import { formCluster, isIn } from './forming.ts';
import { Oracle } from './oracle/oracle.ts';
import { whatIsMisplaced } from './oracle/placement-check.ts';
import { runPhase } from './phase.ts';
import { drawPlan } from './plan.ts';
import { assembleNode, openNode } from '../../library/simulator/assemble-node.ts';
import type { Machine } from '../../library/simulator/machine.ts';
import { SimWorld } from './world/sim-world.ts';
import type { CoreApi } from '../../runtime/threads/core-api.ts';

interface Scenario {
  /** The number of commands that n2 and n3 commit before n1 returns. Many make them compact their logs. */
  readonly later: number;
  /** The machines that write a boot record in the lost period, by index. */
  readonly marking?: readonly number[];
  /** How often n1 restarts in the lost period, which raises its terms. */
  readonly restarts?: number;
}

const scenarios: Readonly<Record<string, Scenario>> = {
  'the new log is shorter': { later: 0 },
  'the new log is longer': { later: 8 },
  'the new log is compacted': { later: 150, marking: [0] },
  'n1 rejects the link to n2': { later: 8, marking: [0, 1] },
  'n1 has later terms': { later: 8, restarts: 3 },
};
const shardCount = 4;
const probe = probes.ref('p');
const lostTokens = ['a', 'b', 'c', 'd', 'e'];

async function revert(world: SimWorld, { later, marking = [], restarts = 0 }: Scenario): Promise<void> {
  const { timeline, machines } = world;
  const [n1, n2, n3] = machines as [Machine, Machine, Machine];
  const core: CoreApi = world.newCore('client');
  const add = (token: string): Promise<unknown> => core.ask(probe, { kind: 'add', token }, asOperator);
  await formCluster(world, core);
  while (!machines.every(isIn) || whatIsMisplaced(world) !== null) await timeline.sleep(100);
  world.stop(n3, 1);
  await timeline.sleep(3_000);
  const copy = n2.disk.rows.copy();
  for (let i = 0; i < restarts; i++) {
    world.stop(n1, 1);
    world.start(n1);
    await timeline.sleep(5_000);
  }
  for (const { node } of marking.map((index) => machines[index]!)) {
    await node!.marks.next();
    node!.cluster.membership.say();
    await timeline.sleep(500);
  }
  for (const token of lostTokens) await add(token);
  for (const machine of [n1, n2]) world.stop(machine, 0);
  n2.disk.rows = copy;
  for (const machine of [n2, n3]) world.start(machine);
  await timeline.sleep(5_000);
  for (let i = 0; i < later; i++) await add(`later ${i}`);
  world.start(n1);
  await timeline.sleep(15_000);
  await add('last');
}

for (const [name, scenario] of Object.entries(scenarios)) {
  void test(`the node with the lost commits stops, keeps them and tells the others: ${name}`, async () => {
    for (let seed = 1; seed <= 3; seed++) {
      const drawn = drawPlan(seed, { nodes: 3, profile: 'quiet', forming: 'founded' });
      const logs = { batchesKept: 30, awayTimes: 1, checkpointRows: { layer: 30, slice: 25 } };
      const world = new SimWorld({ ...drawn, ...logs, shardCount, witness: null, repairAfterMs: 0, faults: [] }, null);
      const stops: string[] = [];
      // A running node does not stop for the refusal of one peer here (`cluster/node/eviction-detector.ts`).
      world.network.refused = () => undefined;
      world.assembling = (machine, placeFor) => {
        // The ledgers would report the loss that this test causes.
        const usual = placeFor(new Oracle(() => undefined));
        const fatal = (error: unknown): void => {
          stops.push(`${machine.id} ${errorData(error).code}`);
          world.stop(machine, 1);
        };
        const place = { ...usual, events: { ...usual.events, fatal } };
        return Promise.resolve(assembleNode(place, openNode(place)));
      };
      const [n1, , n3] = world.machines as [Machine, Machine, Machine];
      world.start(n1);
      await runPhase(world, 'the scenario', revert(world, scenario), 300_000, () => null);
      assert.deepEqual([seed, stops, world.oracle.broken], [seed, ['n1 commitsLost'], null]);
      assert.equal(n3.node!.cluster.membership.map!.nodes[0]!.divergedIn, n1.lives, `seed ${seed}`);
      const { store } = readOfflineState(new MemoryStore({ disk: n1.disk.rows }), groupCount(shardCount));
      const prefix = statePrefix(shardOf(probe.kind, probe.key, shardCount), probe.kind, probe.key);
      assert.deepEqual(
        lostTokens.filter((token) => !store.has(joinKey(prefix, ['c', `add ${token}`]))),
        [],
        `seed ${seed}: commits were overwritten`,
      );
    }
  });
}

/** A simulated cluster without drawn faults, for tests that set the conditions themselves and measure in virtual time. */
import assert from 'node:assert/strict';
import { groupCount } from '../../runtime/actor/shard.ts';
import { type ShardId, shardId } from '../../runtime/base/ids.ts';
import { probes } from './clients/probe-actor.ts';
import { formCluster } from './forming.ts';
import { whatIsMisplaced } from './oracle/placement-check.ts';
import { runPhase } from './phase.ts';
import { drawPlan } from './plan.ts';
import type { Machine } from '../../library/simulator/machine.ts';
import { SimWorld } from './world/sim-world.ts';

const shardCount = 8;
const commandMsMax = 30_000;
const lookMs = 10;

export class TimingScenario {
  readonly world: SimWorld;
  readonly #shards: readonly ShardId[] = Array.from({ length: groupCount(shardCount) }, (_, i) => shardId(i));

  private constructor(seed: number, nodes: number, standbys: number) {
    const drawn = drawPlan(seed, { nodes, profile: 'quiet', forming: 'founded' });
    const usual = { witness: null, replicas: 3, repairAfterMs: 0, limits: {}, batchesKept: 256 };
    this.world = new SimWorld({ ...drawn, ...usual, standbys, shardCount, attemptMs: commandMsMax, faults: [] }, null);
  }

  /** Forms the cluster on a LAN, and waits until its leaders are in place. */
  static async formed(seed: number, nodes = 3, standbys = 0): Promise<TimingScenario> {
    const scenario = new TimingScenario(seed, nodes, standbys);
    const { world } = scenario;
    for (const machine of world.machines) world.start(machine);
    await runPhase(world, 'forming', formCluster(world, world.newCore('form')), 60_000, () => null);
    world.isSetUp = true;
    await scenario.untilBalanced();
    return scenario;
  }

  async run(forMs: number): Promise<void> {
    const { timeline, oracle } = this.world;
    await timeline.run(timeline.nowMs + forMs, () => oracle.broken !== null);
    assert.equal(oracle.broken, null);
  }

  /** @returns how long it took */
  async until(what: string, withinMs: number, isTrue: () => boolean): Promise<number> {
    const fromMs = this.world.nowMs;
    while (!isTrue()) {
      assert.ok(this.world.nowMs - fromMs < withinMs, `not within ${withinMs} ms: ${what}`);
      await this.run(lookMs);
    }
    return this.world.nowMs - fromMs;
  }

  async untilBalanced(): Promise<void> {
    const isBalanced = (): boolean => this.isServed() && whatIsMisplaced(this.world) === null;
    await this.until('leaders are where the map places them', 60_000, isBalanced);
  }

  /** Whether every shard is served, not counting the machine `without`. */
  isServed(without?: Machine): boolean {
    const others = this.world.machines.filter((machine) => machine !== without);
    return this.#shards.every((shard) => others.some(({ node }) => node?.log.serves(shard) === true));
  }

  /** The highest term of each shard. Any election raises one. */
  terms(): number[] {
    const { machines } = this.world;
    return this.#shards.map((shard) => Math.max(...machines.map(({ node }) => node?.host.statusOf(shard).term ?? 0)));
  }

  /** Sends ten commands a second, to each node in turn and without a retry. @returns the share that succeeded in time */
  async load(forMs: number, withinMs = Infinity): Promise<number> {
    const { timeline, machines } = this.world;
    const count = forMs / 100;
    const caller = `load-${timeline.nowMs.toFixed(0)}`;
    let succeeded = 0;
    for (let seq = 1; seq <= count; seq++) {
      const { life, node } = machines[seq % machines.length]!;
      const request = {
        ...probes.ref(`load${seq % 50}`),
        command: { kind: 'add', token: `${caller}.${seq}` },
        id: { caller, seq },
        settledBelow: Math.max(0, seq - commandMsMax / 100),
        principal: { kind: 'operator', id: 'sim' } as const,
        trace: caller,
        bodies: [],
        timeoutMs: commandMsMax,
      };
      const dueMs = timeline.nowMs + 100 * seq + withinMs;
      timeline.after(100 * seq, life!, () =>
        node!.ask(request, ({ ok }) => void (succeeded += Number(ok && timeline.nowMs <= dueMs))),
      );
    }
    await this.run(forMs + 10_000);
    return succeeded / count;
  }
}

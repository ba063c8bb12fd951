/**
 * The part that the mix `copies` adds to an ordinary run. Each step has a third of the faults.
 *
 *     copies.count = 5  ->  two disks are lost  ->  copies.count = 3
 *
 * The disks are lost as soon as the production status of any node reports that two failures are tolerated. Every shard must then
 * commit without them. The ordinary oracles check that no mail is lost.
 */
import { factsOf } from '../../cluster/admin/status/facts.ts';
import { faultToleranceOf } from '../../cluster/admin/status/fault-tolerance.ts';
import { mergedReport } from '../../cluster/admin/status/merged-report.ts';
import { StatusReporter } from '../../cluster/admin/status/status-reporter.ts';
import { clusterApi } from '../../cluster/admin/api.ts';
import { isOn } from '../../cluster/membership/metadata/features.ts';
import { theCluster } from '../../cluster/membership/metadata/protocol.ts';
import { simClusterId } from '../../library/simulator/greeter.ts';
import type { Machine } from '../../library/simulator/machine.ts';
import type { Dice } from '../../library/simulator/random.ts';
import { groupCount } from '../../runtime/actor/shard.ts';
import { OperationError } from '../../runtime/base/errors.ts';
import { type NodeId, shardId } from '../../runtime/base/ids.ts';
import { scheduleFaults, type Victims } from './faults.ts';
import { asMember, isIn } from './forming.ts';
import { joinAnew, order } from './leaving.ts';
import type { SimWorld } from './world/sim-world.ts';

const pollMs = 40;
const steps = 3;
/** Each step waits for its faults to end, so longer ones would only cost time. */
const faultMsMax = 1_500;

export class CopyCountRun {
  /** The condition that the run is waiting for. */
  awaited: string | null = null;
  readonly #world: SimWorld;
  readonly #victims: Victims;
  readonly #dice: Dice;
  #mapVersion = 0;

  constructor(world: SimWorld, victims: Victims) {
    this.#world = world;
    this.#victims = victims;
    this.#dice = world.dice.split('copy count');
  }

  async run(): Promise<void> {
    const world = this.#world;
    const dice = this.#dice;
    await this.#until('three replicas', () => this.#isFormed() && this.#hasVoters(3));
    await this.#until('the first message', () => world.oracle.mails.accepted > 0);

    await this.#startFaults(0);
    await this.#setCount(5);
    if (dice.chance(0.25)) {
      for (const count of [3, 5]) {
        await world.timeline.sleep(dice.spread(10, 1_000));
        await this.#setCount(count);
      }
    }

    // Otherwise the disks are lost right after the last replica has become a voter.
    const isLossLate = dice.chance(0.5);
    if (isLossLate) {
      await this.#untilTwoAreTolerated();
      await this.#startFaults(1);
    }
    await this.#untilTwoAreTolerated();
    let lost = this.#loseTwoDisks();
    if (!isLossLate) await this.#startFaults(1);
    await this.#untilServedWithout(lost);

    if (dice.chance(0.5)) {
      await this.#replace(lost);
      lost = [];
      await this.#untilTwoAreTolerated();
    }

    await this.#startFaults(2);
    await this.#setCount(3);
    if (lost.length > 0) world.count('decreases with two lost');
    else if (await this.#areTwoTolerated()) {
      lost = this.#loseTwoDisks();
      await this.#untilServedWithout(lost);
    }
    await world.timeline.sleep(world.plan.activeMs);
    await this.#replace(lost);
    await this.#until('three replicas again', () => this.#hasVoters(3));
  }

  /** Resolves while the faults are beginning. */
  async #startFaults(step: number): Promise<void> {
    const world = this.#world;
    const faults = world.plan.faults
      .filter(({ number }) => number % steps === step)
      .map((fault) => ({ ...fault, forMs: Math.min(fault.forMs, faultMsMax) }));
    scheduleFaults(world, faults, world.nowMs, this.#victims);
    await world.timeline.sleep(this.#dice.between(0, world.plan.activeMs / 2));
  }

  async #setCount(count: number): Promise<void> {
    const world = this.#world;
    const core = world.newCore(`copy count ${world.nowMs}`);
    world.tell(`changes to ${count} copies`, `copies.count is set to ${count}`);

    await this.#until(`copies.count = ${count}`, async () => {
      try {
        this.#mapVersion = (await core.ask(theCluster, { kind: 'replicas', count }, asMember)).version;
        return true;
      } catch (error) {
        if (error instanceof OperationError && error.transient) return false;
        throw error;
      }
    });
  }

  #loseTwoDisks(): Machine[] {
    const world = this.#world;
    const lost = this.#dice.some(world.machines, 2);
    world.tell('losses of two disks', `${lost.map(({ id }) => id).join(' and ')} are lost with their disks`);

    for (const machine of lost) {
      world.joining++;
      world.stop(machine, 0, true);
      machine.hasJoined = false;
    }
    return lost;
  }

  /** A leader without a quorum steps down when it notices the loss, and a new one serves only after a commit. */
  async #untilServedWithout(lost: readonly Machine[]): Promise<void> {
    const { machines, plan, oracle } = this.#world;
    const hasNoticed = ({ node }: Machine): boolean => lost.every(({ id }) => !node?.cluster.liveness.isAlive(id));
    await this.#until('the loss to be noticed', () => machines.every(hasNoticed));

    for (let shard = 0; shard < groupCount(plan.shardCount); shard++) {
      const serves = ({ node }: Machine): boolean => node?.log.serves(shardId(shard)) === true;
      await this.#until(`a leader of shard ${shard} after the loss of two disks`, () => machines.some(serves));
    }

    const { accepted } = oracle.mails;
    await this.#until('mail to be accepted after the loss of two disks', () => oracle.mails.accepted > accepted);
  }

  /** Removes the lost nodes, and lets their machines join again empty. */
  async #replace(lost: readonly Machine[]): Promise<void> {
    for (const machine of lost) {
      this.awaited = `waiting for the removal of ${machine.id}`;
      await order(this.#world, { kind: 'remove', node: machine.id });
      joinAnew(this.#world, machine);
    }
    await this.#until('the new nodes', () => lost.every(isIn));
  }

  #isFormed(): boolean {
    return this.#world.machines.every((each) => isIn(each) && isOn(each.node!.cluster.membership.map, '0.3.0'));
  }

  #hasVoters(count: number): boolean {
    const world = this.#world;
    const shards = Array.from({ length: world.plan.shardCount }, (_, shard) => shardId(shard));
    return shards.every((shard) => world.configurationOf(shard)?.voters.length === count);
  }

  #untilTwoAreTolerated(): Promise<void> {
    return this.#until('a status that tolerates two failures', () => this.#areTwoTolerated());
  }

  async #areTwoTolerated(): Promise<boolean> {
    const world = this.#world;
    const informed = world.machines.filter(
      (each) => isRunning(world, each) && (each.node!.cluster.membership.map?.version ?? 0) >= this.#mapVersion,
    );
    return informed.length > 0 && (await toleranceAt(world, this.#dice.pick(informed))) >= 2;
  }

  async #until(what: string, isReached: () => boolean | Promise<boolean>): Promise<void> {
    this.awaited = `waiting for ${what}`;
    while (!(await isReached())) await this.#world.timeline.sleep(pollMs);
  }
}

const isRunning = ({ nowMs }: SimWorld, { node, pausedUntilMs }: Machine): boolean =>
  node !== null && pausedUntilMs <= nowMs;

/** Returns `faultTolerance` of `cluster status` on this node. The peers that it can reach answer at once. */
async function toleranceAt(world: SimWorld, machine: Machine): Promise<number> {
  const ask = (node: NodeId, topic: string, which: unknown): Promise<unknown> => {
    const peer = world.machines.find(({ id }) => id === node);
    const isReached = peer !== undefined && isRunning(world, peer) && world.network.isTwoWay(machine, peer);
    const isAnswered = isReached && topic === clusterApi.ledGroups.name;
    return Promise.resolve(isAnswered ? reporterOf(world, peer).ledHere(which === 'lacking') : null);
  };

  const map = machine.node!.cluster.membership.map!;
  const report = await mergedReport(reporterOf(world, machine).report(map), {
    clock: machine.life!.clock,
    ask,
    waitMs: () => pollMs,
  });
  return faultToleranceOf(factsOf(report));
}

function reporterOf({ plan }: SimWorld, { id, life, node }: Machine): StatusReporter {
  const reporter = new StatusReporter({
    clock: life!.clock,
    self: id,
    version: 'sim',
    incarnation: node!.marks.incarnation,
    meshAddress: () => null,
    clusterId: simClusterId,
    shardCount: plan.shardCount,
  });
  reporter.of(node!.cluster, { links: () => [], refusals: () => [] }, { table: () => [] });
  const { map } = node!.cluster.membership;
  if (map !== null) reporter.mapChanged(map);
  return reporter;
}

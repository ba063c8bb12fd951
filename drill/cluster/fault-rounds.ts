/**
 * One round of the cluster drill: inject a fault into a leader, probe its recipients, undo the fault, and wait for recovery.
 *
 * A fault timed to a reply is injected in the same turn as `happened`. A node that exits unexpectedly is recorded with its
 * last log lines and restarted. A failed recovery is recorded too.
 */
import { pause } from '../harness/wait.ts';
import { systemClock } from '../../runtime/base/clock.ts';
import type { ClusterNode } from '../harness/process-cluster-node.ts';
import type { ProcessCluster } from '../harness/process-cluster.ts';
import { formatExit } from '../harness/process-node.ts';
import type { SeededRandom } from '../seeded-random.ts';
import type { DrillMail } from '../mails.ts';
import { ledBoxes } from './addresses.ts';
import { judgeFullNode } from './disk-full.ts';
import { inTurn, Probe, type ProbeResult } from './failover.ts';
import { drawFault, type FaultKind, type PlannedFault } from './fault-plan.ts';
import { inflict } from './faults.ts';
import type { SendRecords } from './sending.ts';

export interface FaultRecord {
  readonly nr: number;
  readonly kind: FaultKind;
  readonly victim: string;
  readonly text: string;
  /** On the monotonic clock: the fault, its end, and when all was served again (null: not in time). */
  readonly atMs: number;
  readonly healedMs: number;
  readonly backMs: number | null;
  readonly probes: readonly ProbeResult[];
}

export interface FaultRoundsOptions {
  readonly cluster: ProcessCluster;
  /** Mailbox address -> its shard. */
  readonly shardOfBox: ReadonlyMap<string, number>;
  readonly makeProbeMail: (address: string) => DrillMail;
  readonly books: SendRecords;
  readonly chance: SeededRandom;
  readonly kinds: readonly FaultKind[];
  readonly progress: (line: string) => void;
  /** Told with the progress. */
  readonly counts: () => string;
}

const probesMax = 4;
const replyMsMax = 3_000;
/** A killed node stays away at least until its recipients are served, but not for ever. */
const takeoverMsMax = 5_000;
const triesMax = 3;
/** Rounds in a row after which the cluster did not come back: then the rest of the drill would show nothing more. */
const notBackMax = 3;

export class FaultRounds {
  readonly #o: FaultRoundsOptions;
  readonly records: FaultRecord[] = [];
  /** Nodes that ended by themselves, and clusters that did not come back, in words. */
  readonly failures: string[] = [];
  #onReply: () => void = () => undefined;
  #notBack = 0;

  constructor(options: FaultRoundsOptions) {
    this.#o = options;
  }

  happened(): void {
    this.#onReply();
  }

  /**
   * Each kind comes once, however long that takes: a short drill on a slow machine would else pass without having tried most.
   * Then chance decides, until `endMs`.
   * @param between called after each round
   */
  async runUntil(endMs: number, between: () => Promise<void>): Promise<void> {
    const { chance, kinds } = this.#o;
    const owed = [...kinds];
    while ((owed.length > 0 || systemClock.monotonicMs() < endMs) && this.#notBack < notBackMax) {
      await this.#round(drawFault(chance, owed.length > 0 ? owed.splice(0, 1) : kinds));
      await between();
    }
  }

  async #round(fault: PlannedFault): Promise<void> {
    const { cluster, progress, counts } = this.#o;
    const led = await this.#ledBoxes();
    const leaders = cluster.nodes.filter(({ id }) => (led.get(id)?.length ?? 0) > 0);
    const victim = drawn(leaders.length > 0 ? leaders : cluster.nodes, fault.victimDraw);
    const others = cluster.nodes.filter((node) => node !== victim);
    const other = drawn(others, fault.otherDraw);
    const probes = await this.#prepareProbes(led.get(victim.id) ?? [], other, others);

    await this.#moment(fault);
    const atMs = systemClock.monotonicMs();
    const inflicted = inflict(cluster, fault, victim, other);
    const probed = Promise.all(probes.map((probe) => probe.run()));
    if (fault.kind === 'kill') await Promise.race([probed, pause(takeoverMsMax)]);
    await pause(fault.holdMs);
    if (fault.kind === 'diskFull') {
      const late = await this.#prepareProbes(led.get(victim.id) ?? [], other, others);
      const wrong = await judgeFullNode(victim, other, late);
      this.failures.push(...wrong.map((what) => `fault ${this.records.length + 1}: ${what}`));
    }
    let isEntered = false;
    try {
      await inflicted.heal();
    } catch (error) {
      // A node that does not end or failed to start: it is entered, and started once more.
      this.failures.push(`fault ${this.records.length + 1}: ${(error as Error).message}`);
      isEntered = true;
    }
    const healedMs = systemClock.monotonicMs();
    const results = await probed;
    await this.reviveTheDead(isEntered ? victim : null);
    const backMs = await this.#back([victim, other]);
    const { kind } = fault;
    const nr = this.records.length + 1;
    this.records.push({
      nr,
      kind,
      victim: victim.id,
      text: inflicted.text,
      atMs,
      healedMs,
      backMs,
      probes: results,
    });
    const when = fault.atReply === null ? '' : `, at a 250,`;
    const lasted = `${seconds(healedMs - atMs)} s${when} recovered after ${backMs === null ? 'NEVER' : `${seconds(backMs - healedMs)} s`}`;
    const served = results.map(({ ms }) => seconds(ms)).join(' ');
    progress(`${nr} ${kind} ${inflicted.text}: ${lasted}; failover took ${served || '-'} s; ${counts()}`);
  }

  async #ledBoxes(): Promise<Map<string, string[]>> {
    try {
      return await ledBoxes(this.#o.cluster, this.#o.shardOfBox);
    } catch (error) {
      // Then this round hits anybody, and has no probes.
      this.#o.progress(`cannot determine the leaders: ${(error as Error).message.split('\n')[0]}`);
      return new Map();
    }
  }

  async #prepareProbes(boxes: readonly string[], first: ClusterNode, others: readonly ClusterNode[]): Promise<Probe[]> {
    const { chance, makeProbeMail, books } = this.#o;
    const through = [first, ...others.filter((node) => node !== first)];
    const endpoints = through.map(({ id, smtpPort }) => ({ node: id, port: smtpPort }));
    const probes = chance
      .pickSome(boxes, probesMax)
      .map((box) => new Probe({ endpoint: inTurn(() => endpoints), mail: makeProbeMail(box), books }));
    await Promise.all(probes.map((probe) => probe.prepare()));
    return probes;
  }

  #moment({ atReply }: PlannedFault): Promise<void> {
    if (atReply === null) return Promise.resolve();
    return new Promise((resolve) => {
      let left = atReply;
      const go = (): void => {
        this.#onReply = () => undefined;
        cancel();
        resolve();
      };
      const cancel = systemClock.after(replyMsMax, go);
      this.#onReply = () => {
        if (--left === 0) go();
      };
    });
  }

  /** @returns when; null: not in time */
  async #back(through: readonly ClusterNode[]): Promise<number | null> {
    for (let tries = 1; ; tries++) {
      try {
        await this.#o.cluster.waitServed({ through });
        this.#notBack = 0;
        return systemClock.monotonicMs();
      } catch (error) {
        const hasDied = through.some(({ life }) => life.exit !== undefined);
        await this.reviveTheDead();
        // What exited unexpectedly is entered by now, and the rest may still come back.
        if (hasDied && tries < triesMax) continue;
        this.#notBack++;
        this.failures.push(`fault ${this.records.length + 1}: did not recover: ${(error as Error).message}`);
        return null;
      }
    }
  }

  /** @param entered it is known why this one is down */
  async reviveTheDead(entered: ClusterNode | null = null): Promise<void> {
    for (const node of this.#o.cluster.nodes) {
      const { exit, lastWords } = node.life;
      if (exit === undefined) continue;
      if (node !== entered) {
        this.failures.push(`${node.id} exited unexpectedly: ${formatExit(exit)}\n${lastWords}`);
        this.#o.progress(`${node.id} exited unexpectedly: ${formatExit(exit)}`);
      }
      try {
        await node.start();
      } catch (error) {
        // The next round tries again; `notBackMax` ends this.
        this.failures.push(`${node.id} failed to start: ${(error as Error).message}`);
      }
    }
  }
}

function drawn(nodes: readonly ClusterNode[], draw: number): ClusterNode {
  return nodes[Math.floor(draw * nodes.length)] as ClusterNode;
}

const seconds = (ms: number): string => (ms / 1000).toFixed(2);

/** The state that membership steps share: the current members, the nodes that clients use, and the CLI. */
import { awakeMs, evenAsleep } from '../harness/awake.ts';
import { until } from '../harness/wait.ts';
import { factsOf } from '../../cluster/admin/status/facts.ts';
import type { ProcessCluster } from '../harness/process-cluster.ts';
import type { ClusterNode } from '../harness/process-cluster-node.ts';
import { expectDone } from '../harness/process-command.ts';
import { ledBoxes } from '../cluster/addresses.ts';
import type { MailTraffic } from '../cluster/mail-traffic.ts';
import type { PauseMonitor } from './watch.ts';

/** Copies of 256 shards are made, on few cores, beside the load and what else the machine does. */
export const copiesMsMax = 600_000;
const seenMsMax = 30_000;
/** Between two looks at the whole cluster. A look costs a node and the drill some milliseconds each, which mail would wait for. */
export const lookMs = 500;
/** Between two looks where the time counts. */
const closeLookMs = 50;

export interface StageOptions {
  readonly cluster: ProcessCluster;
  /** In this order they joined. The first one stays through all steps. */
  readonly members: ClusterNode[];
  readonly traffic: MailTraffic;
  readonly watch: PauseMonitor;
  readonly progress: (line: string) => void;
}

/** They join one after the other, let in by the first member. */
export async function joinAll(cluster: ProcessCluster, members: ClusterNode[], ids: readonly string[]): Promise<void> {
  for (const id of ids) {
    const node = cluster.node(id);
    await evenAsleep(() => (node.hasStarted ? node.start() : cluster.join(node, members[0]!)));
    members.push(node);
  }
}

export class Stage {
  readonly #o: StageOptions;
  /** The longest pause of each mailbox whose leader was made to move, in milliseconds. */
  readonly moves: number[] = [];
  /** From the order to drain until the node led nothing. */
  readonly drains: number[] = [];

  constructor(options: StageOptions) {
    this.#o = options;
  }

  get watch(): PauseMonitor {
    return this.#o.watch;
  }

  get members(): readonly ClusterNode[] {
    return this.#o.members;
  }

  node(id: string): ClusterNode {
    return this.#o.cluster.node(id);
  }

  /** A command on that node's machine, to its end. @throws {Error} with what it said, when it fails */
  async order(id: string, ...words: readonly string[]): Promise<string> {
    const { result, said } = await evenAsleep(async () => {
      const told = await this.node(id).cli(words, '', copiesMsMax);
      return { result: told, said: expectDone(told, `${id}: ringpost ${words.join(' ')}`).toString('utf8') };
    });
    const lines = `${result.stderr}${said}`.split('\n').filter((line) => line.trim() !== '');
    for (const line of lines.slice(0, 1).concat(lines.slice(1).slice(-1))) {
      this.#o.progress(`  ${id}$ ringpost ${words.join(' ')}: ${line}`);
    }
    return said;
  }

  /** Clients go to them too as soon as they run. */
  join(...ids: readonly string[]): Promise<void> {
    return joinAll(this.#o.cluster, this.#o.members, ids);
  }

  /** One that has joined by other ways than `join` is started, and clients go to it too. */
  async welcome(id: string): Promise<void> {
    await this.start(id);
    this.#o.members.push(this.node(id));
  }

  start(id: string): Promise<void> {
    return evenAsleep(() => this.node(id).start());
  }

  /** It dies for good; until the others miss it. */
  async lose(id: string): Promise<void> {
    await this.node(id).kill();
    await this.missed(id);
    this.forget(id);
  }

  /** The DNS names it no more. */
  forget(...ids: readonly string[]): void {
    const { members } = this.#o;
    members.splice(0, members.length, ...members.filter(({ id }) => !ids.includes(id)));
  }

  /** Until all members are there, or all but one, and every shard is served. */
  async served(besides?: string): Promise<void> {
    const through = this.members.filter(({ id }) => id !== besides);
    await this.#o.cluster.waitServed({ through, timeoutMs: copiesMsMax, everyMs: lookMs });
  }

  /** Until all members are there, and every shard is served and has its copies where they belong. */
  async whole(): Promise<void> {
    await this.#o.cluster.waitServed({
      through: this.members,
      isAtGoal: true,
      timeoutMs: copiesMsMax,
      everyMs: lookMs,
    });
  }

  /** Until `id` has all that any of the others has committed by now: with it alone, nothing would be lost. */
  async hasAll(id: string): Promise<void> {
    const committed = new Map<number, number>();
    for (const node of this.members.filter(({ isRunning }) => isRunning)) {
      for (const group of (await node.report())?.groups ?? []) {
        committed.set(group.shard, Math.max(committed.get(group.shard) ?? 0, group.committed));
      }
    }
    const isThere = async (): Promise<boolean> => {
      const groups = (await this.node(id).report())?.groups.filter(({ node }) => node === id) ?? [];
      const applied = new Map(groups.map((group) => [group.shard as number, group.applied]));
      return [...committed].every(([shard, index]) => (applied.get(shard) ?? 0) >= index);
    };
    await until(`${id} has all committed entries`, isThere, copiesMsMax, lookMs);
  }

  /** Until the others take it for dead. */
  async missed(id: string): Promise<void> {
    const { cluster } = this.#o;
    const isMissed = async (): Promise<boolean> =>
      (await cluster.status(this.#other(id))).nodes.some((node) => node.id === id && !node.alive);
    await until(`${id} is reported as down`, isMissed, seenMsMax, lookMs);
  }

  /** Shards that it votes in, as another one sees it; none when it has gone. */
  async copies(id: string): Promise<number> {
    const report = await this.#other(id).report();
    const facts = report === undefined ? undefined : factsOf(report);
    return facts?.members.find((member) => member.id === id)?.replicas ?? 0;
  }

  /** For people who wait. */
  async howFar(): Promise<string> {
    try {
      const { served, atGoal, total } = (await this.#o.cluster.status()).shards;
      return `${served} of ${total} shards available, ${atGoal} fully replicated`;
    } catch (error) {
      return `shard status unavailable: ${(error as Error).message.split('\n')[0]}`;
    }
  }

  async leads(id: string): Promise<number> {
    return (await this.#o.cluster.leaders(this.#other(id))).filter(({ leader }) => leader === id).length;
  }

  /**
   * Drains it, until it leads nothing, and lets it serve again, until it leads something. Orders it as the command line does, whose own
   * start would count.
   */
  async drain(id: string): Promise<void> {
    const sinceMs = awakeMs();
    const order = (kind: 'drain' | 'undrain'): Promise<unknown> =>
      this.node(id).life.admin('member-order', { order: { kind }, isPlan: false });
    await order('drain');
    await until(`${id} leads no shards`, async () => (await this.leads(id)) === 0, seenMsMax, closeLookMs);
    this.drains.push(awakeMs() - sinceMs);
    await order('undrain');
    await until(`${id} leads shards again`, async () => (await this.leads(id)) > 0, copiesMsMax, lookMs);
  }

  /** Does what makes a node give away what it leads, and enters how long its mailboxes stood still. */
  async moving(id: string, act: () => Promise<unknown>): Promise<void> {
    const { cluster, traffic, watch } = this.#o;
    const boxes = (await ledBoxes(cluster, traffic.addresses.shardOfBox)).get(id) ?? [];
    const sinceMs = awakeMs();
    await act();
    await watch.allServed();
    this.moves.push(...watch.pausesSince(sinceMs, boxes).map(({ ms }) => ms));
  }

  /** A member that runs and is not this one. */
  #other(id: string): ClusterNode {
    const other = this.members.find((node) => node.id !== id && node.isRunning && !node.isWitness);
    if (other === undefined) throw new Error(`${id} is the only node.`);
    return other;
  }
}

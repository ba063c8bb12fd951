/**
 * A cluster of real nodes on this machine: made by the command line as an operator makes it, with a network between them
 * that can be broken link by link.
 *
 *     const cluster = await startCluster({ nodes: 3, directory, proxies: true });
 *     await cluster.node('n2').kill();
 *     cluster.cutOneWay('n1', 'n3');
 *     cluster.heal();
 *     await cluster.waitServed();
 *
 * Promises: with proxies, each node dials each other one at a proxy of its own; a node that is down refuses there too;
 * no process is left behind when ours ends.
 * Leaves to others: mail (`process-mailboxes.ts`), temp directories (`test/support/process-place.ts`).
 */
import { join } from 'node:path';
import { until } from './wait.ts';
import { factsOf } from '../../cluster/admin/status/facts.ts';
import type { ClusterReport } from '../../cluster/admin/status/report.ts';
import { leadersJson, statusJson } from '../../cluster/admin/status/screens.ts';
import { ClusterNode } from './process-cluster-node.ts';
import { expectDone } from './process-command.ts';
import { type Direction, type Healing, MeshProxy } from './mesh-proxy.ts';
import type { Impairment } from './mesh-proxy-pipe.ts';
import { formatExit, type NodeSpec, type RingpostNode } from './process-node.ts';
import { steadyPort } from './process-ports.ts';

export interface ClusterSpec {
  readonly nodes: number;
  /** Those that make the cluster; the others join later. Default: all. */
  readonly formed?: number;
  /** Default: 256, as in production. */
  readonly shards?: number;
  /** Each node's data directory and log go into it. */
  readonly directory: string;
  /** Further listeners, each on a port of its own: keys such as `pop3s`, for `listen`. */
  readonly listeners?: readonly string[];
  /** A proxy on every directed link. */
  readonly proxies: boolean;
  /** Without proxies: where the meshes listen, and where they are dialled. Default: loopback. */
  readonly meshHosts?: MeshHosts;
  /** The node that holds no mail; default: all do. */
  readonly witness?: string;
  /** Further node keys of every node. */
  readonly sets?: readonly string[];
  /** Those of single nodes, by name; they override all others. */
  readonly setsOf?: Readonly<Record<string, readonly string[]>>;
  readonly spec?: Pick<NodeSpec, 'program' | 'wrapper' | 'environment'>;
}

interface MeshHosts {
  readonly listenHost: string;
  readonly dialHost: string;
}

const loopback: MeshHosts = { listenHost: '127.0.0.1', dialHost: '127.0.0.1' };

/** A row of `ringpost cluster leaders --json`. */
export interface LeaderRow {
  readonly shard: number;
  readonly leader: string | null;
}

/** `ringpost cluster status --json`, as far as it is read. */
export interface ClusterStatus {
  readonly nodes: readonly {
    readonly id: string;
    readonly state: string;
    readonly alive: boolean;
    readonly isReachable?: boolean;
  }[];
  readonly shards: {
    readonly total: number;
    readonly served: number;
    readonly atGoal: number;
    /** Living copies -> shards. */
    readonly copies: Readonly<Record<string, number>>;
  };
}

interface Link {
  readonly from: string;
  readonly to: string;
  readonly proxy: MeshProxy;
}

/** Shards grow to three copies, a few at a time, on a busy machine. */
const goalMsMax = 300_000;
const servedMsMax = 60_000;
/** Copies take seconds, and a look takes time from who makes them. */
export const copiesEveryMs = 250;
const tokenMsMax = 3_600_000;

export async function startCluster(spec: ClusterSpec): Promise<ProcessCluster> {
  const cluster = await ProcessCluster.lay(spec);
  try {
    await cluster.form(spec.formed);
    return cluster;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

export class ProcessCluster {
  readonly nodes: readonly ClusterNode[];
  readonly #links: readonly Link[];
  readonly #meshHosts: MeshHosts;

  private constructor(nodes: readonly ClusterNode[], links: readonly Link[], meshHosts: MeshHosts) {
    this.#meshHosts = meshHosts;
    this.nodes = nodes;
    this.#links = links;
  }

  /** Ports, proxies and directories; no process yet. */
  static async lay({
    nodes: count,
    shards,
    directory,
    proxies,
    meshHosts = loopback,
    witness,
    sets = [],
    setsOf = {},
    listeners = [],
    spec = {},
  }: ClusterSpec): Promise<ProcessCluster> {
    const places: {
      id: string;
      mesh: number;
      smtp: number;
      submission: number;
      http: number;
      more: Map<string, number>;
    }[] = [];
    for (let i = 1; i <= count; i++) {
      const [mesh, smtp] = [await steadyPort(), await steadyPort()];
      const more = new Map<string, number>();
      for (const listener of listeners) more.set(listener, await steadyPort());
      places.push({ id: `n${i}`, mesh, smtp, submission: await steadyPort(), http: await steadyPort(), more });
    }
    const links: Link[] = [];
    for (const from of places) {
      for (const to of places) {
        if (!proxies || from === to) continue;
        const proxy = await MeshProxy.start({ port: await steadyPort(), targetPort: to.mesh });
        links.push({ from: from.id, to: to.id, proxy });
      }
    }
    const running = (): RingpostNode[] => nodes.filter(({ isRunning }) => isRunning).map(({ life }) => life);
    const nodes: ClusterNode[] = places.map(({ id, mesh, smtp, submission, http, more }) => {
      const dials = links.filter(({ from }) => from === id).map(({ to, proxy }) => `${to}=127.0.0.1:${proxy.port}`);
      const toIt = links.filter(({ to }) => to === id);
      return new ClusterNode({
        id,
        dir: join(directory, id),
        isWitness: id === witness,
        shards,
        spec: { ...spec, running },
        meshPort: mesh,
        smtpPort: smtp,
        submissionPort: submission,
        httpPort: http,
        morePorts: more,
        sets: [
          ...[`mesh.listen=${meshHosts.listenHost}:${mesh}`, `submission.listen=127.0.0.1:${submission}`],
          ...(meshHosts === loopback ? [] : [`mesh.advertise=${meshHosts.dialHost}:${mesh}`]),
          ...[...more].map(([listener, port]) => `${listener}.listen=127.0.0.1:${port}`),
          ...(dials.length === 0 ? [] : [`mesh.dial=${dials.join(',')}`]),
          ...sets,
          ...(setsOf[id] ?? []),
        ],
        ends: () => toIt.forEach(({ proxy }) => proxy.targetDies()),
        begins: () => toIt.forEach(({ proxy }) => proxy.targetLives()),
      });
    });
    return new ProcessCluster(nodes, links, meshHosts);
  }

  /** The address at which one node dials another, which is their proxy if there is one. */
  meshAddress(from: ClusterNode, to: ClusterNode): string {
    const link = this.#links.find((each) => each.from === from.id && each.to === to.id);
    return `${this.#meshHosts.dialHost}:${link?.proxy.port ?? to.meshPort}`;
  }

  /** `init`, `join`, `start`; until the cluster has settled. @param count of nodes that are there then */
  async form(count = this.nodes.length): Promise<void> {
    const [first, ...others] = this.nodes.slice(0, count) as [ClusterNode, ...ClusterNode[]];
    await first.make(['init']);
    await first.start();
    for (const node of others) await this.join(node, first);
    await this.waitSettled([first, ...others]);
  }

  /** @param member admits the node, at `address` */
  async join(
    node: ClusterNode,
    member: ClusterNode,
    address = `${this.#meshHosts.dialHost}:${member.meshPort}`,
  ): Promise<void> {
    const token = await tokenOf(member);
    const as = node.isWitness ? ['--witness'] : [];
    await node.make(['join', address, '--token', token, ...as]);
    await node.start();
  }

  /** @throws {Error} when there is none of that name */
  node(id: string): ClusterNode {
    const found = this.nodes.find((node) => node.id === id);
    if (found === undefined) throw new Error(`Node ${id} does not exist.`);
    return found;
  }

  /** Nothing passes between two nodes. */
  cut(a: string, b: string): void {
    this.cutOneWay(a, b);
    this.cutOneWay(b, a);
  }

  /** What `from` sends does not reach `to`, whoever dialled. */
  cutOneWay(from: string, to: string): void {
    this.#eachWay(from, to, (proxy, direction) => proxy.hold(direction));
  }

  /** From one node to all others, and back, as far as is said. */
  isolate(id: string, ways: 'both' | 'in' | 'out' = 'both'): void {
    for (const { id: other } of this.nodes) {
      if (other === id) continue;
      if (ways !== 'in') this.cutOneWay(id, other);
      if (ways !== 'out') this.cutOneWay(other, id);
    }
  }

  /** What goes from one to the other arrives so much later. */
  delay(from: string, to: string, delayMs: number): void {
    this.#eachWay(from, to, (proxy, direction) => proxy.delay(delayMs, direction));
  }

  /** Makes every link slow or lossy in both directions. */
  impair(impairment: Impairment): void {
    for (const { proxy } of this.#links) proxy.impair(impairment);
  }

  /** Ends all cuts and delays. */
  heal(how: Healing = 'deliver'): void {
    for (const { proxy } of this.#links) proxy.heal(how);
  }

  /** As a node that lives sees it. */
  async leaders(through = this.#someone()): Promise<readonly LeaderRow[]> {
    const report = await through.report();
    return report === undefined ? through.ask<LeaderRow[]>(['cluster', 'leaders']) : leadersJson(factsOf(report));
  }

  async status(through = this.#someone()): Promise<ClusterStatus> {
    const report = await through.report();
    return report === undefined ? through.ask<ClusterStatus>(['cluster', 'status']) : statusJson(report);
  }

  /**
   * Waits until as many nodes as `through` names are there, all are alive and each shard has a leader that serves, as each of
   * `through` sees it.
   * @returns milliseconds that it took
   * @throws {Error} with what was seen last
   */
  async waitServed({
    through = this.nodes,
    isAtGoal = false,
    timeoutMs = servedMsMax,
    everyMs = isAtGoal ? copiesEveryMs : undefined,
  }: {
    readonly through?: readonly ClusterNode[];
    readonly isAtGoal?: boolean;
    readonly timeoutMs?: number;
    /** Between two looks: each costs a node some milliseconds. */
    readonly everyMs?: number | undefined;
  } = {}): Promise<number> {
    let last = 'no status received yet';
    let next = 0;
    const isServed = async (): Promise<boolean> => {
      for (; next < through.length; next++) {
        const node = through[next] as ClusterNode;
        // Nobody starts it while we wait.
        if (node.life.exit !== undefined) throw new Error(`${node.id} has exited: ${formatExit(node.life.exit)}`);
        try {
          const { nodes: all, shards } = await this.status(node);
          const nodes = all.filter(({ state }) => state !== 'removed');
          // Releases before 0.4.0 lack `isReachable`, and count only direct links as alive.
          const dead = nodes.filter(({ alive, isReachable = alive }) => !isReachable).map(({ id }) => id);
          last = `${node.id} sees ${JSON.stringify(shards)}, not alive: ${dead.join(' ') || 'none'}`;
          const isWhole = shards.served === shards.total && (!isAtGoal || shards.atGoal === shards.total);
          if (!isWhole || dead.length > 0 || nodes.length < through.length) return false;
        } catch (error) {
          // A node that is busy, or has just ended: it is asked again.
          last = (error as Error).message;
          return false;
        }
      }
      return true;
    };
    try {
      return await until('every shard is available', isServed, timeoutMs, everyMs);
    } catch (error) {
      throw new Error(`${(error as Error).message}: ${last}`, { cause: error });
    }
  }

  /**
   * Waits until nothing changes by itself any more: each shard has all its replicas and its assigned leader, and each node
   * has the cluster map that records every start. Features are switched on with those records.
   */
  async waitSettled(through: readonly ClusterNode[] = this.nodes): Promise<void> {
    await this.waitServed({ through, isAtGoal: true, timeoutMs: goalMsMax });
    await untilReports('the cluster has settled', through, (report, all) => {
      const { map, placement } = report;
      const unrecorded = all.find(
        ({ self }) => map?.nodes.find(({ id }) => id === self.id)?.started?.incarnation !== self.incarnation,
      );
      if (unrecorded !== undefined) return `its map lacks the start of ${unrecorded.self.id}`;
      const moving = leadersJson(factsOf(report)).filter(
        ({ shard, leader }) => leader === null || leader !== (placement?.assigned[shard] ?? leader),
      );
      return moving.length === 0 ? null : `${moving.length} shards lack their assigned leader`;
    });
  }

  /** Waits until each running node has noticed that the others are down, and knows a running leader for every shard. */
  async waitFailedOver(): Promise<void> {
    const running = this.nodes.filter(({ isRunning }) => isRunning);
    const isDown = (id: string | null): boolean => !running.some((node) => node.id === id);
    await untilReports('the running nodes serve every shard', running, (report) => {
      const { nodes, shards } = statusJson(report);
      const unnoticed = nodes.find(({ id, alive }) => alive && isDown(id));
      if (unnoticed !== undefined) return `it sees ${unnoticed.id} as alive`;
      if (leadersJson(factsOf(report)).some(({ leader }) => isDown(leader))) return 'some shards have no leader';
      return shards.served === shards.total ? null : `${shards.served} of ${shards.total} shards are served`;
    });
  }

  /** Waits until the running nodes serve every shard, and none has work in hand or due now. */
  rest(timeoutMs?: number): Promise<void> {
    return this.#someone().life.rest(timeoutMs);
  }

  async close(): Promise<void> {
    for (const node of this.nodes) await node.end();
    for (const { proxy } of this.#links) proxy.close();
  }

  #someone(): ClusterNode {
    const node = this.nodes.find(({ isRunning }) => isRunning);
    if (node === undefined) throw new Error('No node is running.');
    return node;
  }

  #eachWay(from: string, to: string, act: (proxy: MeshProxy, direction: Direction) => void): void {
    for (const link of this.#links) {
      if (link.from === from && link.to === to) act(link.proxy, 'forward');
      if (link.from === to && link.to === from) act(link.proxy, 'backward');
    }
  }
}

/** Polls the nodes until `problemOf` returns null for all their reports. A stand-in has no report, and always passes. */
async function untilReports(
  what: string,
  nodes: readonly ClusterNode[],
  problemOf: (report: ClusterReport, all: readonly ClusterReport[]) => string | null,
): Promise<void> {
  let problems: string[] = [];
  const isReached = async (): Promise<boolean> => {
    problems = [];
    const reports: ClusterReport[] = [];
    for (const node of nodes) {
      if (node.life.exit !== undefined) throw new Error(`${node.id} has exited: ${formatExit(node.life.exit)}`);
      const report = await node.report().catch((error: Error) => void problems.push(`${node.id}: ${error.message}`));
      if (report !== undefined) reports.push(report);
    }
    for (const report of reports) {
      const problem = problemOf(report, reports);
      if (problem !== null) problems.push(`${report.self.id}: ${problem}`);
    }
    return problems.length === 0;
  };
  await until(what, isReached, goalMsMax, copiesEveryMs).catch((error: Error) => {
    throw new Error([error.message, ...problems].join('; '), { cause: error });
  });
}

export async function tokenOf({ life }: ClusterNode): Promise<string> {
  const made = await life.admin<{ readonly token: string }>('join-token-create', { expiresInMs: tokenMsMax });
  if (made !== undefined) return made.token;
  return expectDone(await life.cli(['token', 'create']), 'token create')
    .toString('utf8')
    .trim();
}

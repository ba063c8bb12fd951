/** Real nodes in the namespaces of a `RegionNetwork`, formed and configured through the command line. */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { statusJson } from '../../cluster/admin/status/screens.ts';
import type { Endpoint } from '../cluster/sending.ts';
import { ClusterNode } from '../harness/process-cluster-node.ts';
import { copiesEveryMs, tokenOf } from '../harness/process-cluster.ts';
import { expectDone } from '../harness/process-command.ts';
import { until } from '../harness/wait.ts';
import type { Layout, RegionSpec } from './layouts.ts';
import { clientHost, RegionNetwork } from './region-network.ts';

export type Status = ReturnType<typeof statusJson>;

interface Member {
  readonly node: ClusterNode;
  readonly region: RegionSpec;
  /** Unique within the region. */
  readonly number: number;
}

/** Long enough for a busy machine. It is not a target. */
const waitMsMax = 240_000;

/** Forms the cluster, runs `act`, and ends all its processes. The caller adds the delay between the regions. */
export async function withRegionCluster<Result>(
  layout: Layout,
  directory: string,
  program: string,
  act: (cluster: RegionCluster) => Promise<Result>,
): Promise<Result> {
  mkdirSync(directory);
  const network = await RegionNetwork.open(layout.map(({ name }) => name));
  const cluster = new RegionCluster(layout, network, directory, program);
  try {
    await cluster.form();
    return await act(cluster);
  } finally {
    await cluster.close();
  }
}

export class RegionCluster {
  readonly layout: Layout;
  readonly network: RegionNetwork;
  readonly #directory: string;
  readonly #program: string;
  #members: readonly Member[];
  readonly #destroyed: Member[] = [];

  constructor(layout: Layout, network: RegionNetwork, directory: string, program: string) {
    this.layout = layout;
    this.network = network;
    this.#directory = directory;
    this.#program = program;
    this.#members = layout.flatMap((region) =>
      Array.from({ length: region.nodes }, (_, i) => this.#member(region, i + 1)),
    );
  }

  async form(): Promise<void> {
    const [founder, ...others] = this.#members as [Member, ...Member[]];
    await founder.node.make(['init']);
    await founder.node.start();
    await this.until('the first node serves', founder.node, isServed);
    // Set first, so that no leader has to move.
    await this.set('copies.leaderRegion', founder.region.name);
    await this.#join(others);
    await this.untilRecovered();
  }

  /** The nodes that store mail and are not destroyed. */
  nodes(isIn: (region: string) => boolean = () => true): ClusterNode[] {
    return this.#storing(isIn).map(({ node }) => node);
  }

  endpoints(isIn: (region: string) => boolean = () => true): Endpoint[] {
    const started = this.#storing(isIn).filter(({ node }) => node.hasStarted);
    return started.map(({ node, region }) => {
      return { node: node.id, host: this.network.hostOf(region.name), port: node.smtpPort };
    });
  }

  async set(key: string, value: string): Promise<void> {
    expectDone(await this.nodes()[0]!.cli(['set', key, value]), `set ${key} ${value}`);
  }

  /** Kills all nodes of the region at the same moment, and deletes their data. */
  async destroy(name: string): Promise<void> {
    const lost = this.#members.filter(({ region }) => region.name === name);
    this.#members = this.#members.filter((member) => !lost.includes(member));
    this.#destroyed.push(...lost);
    await Promise.all(lost.map(({ node }) => node.kill()));
    for (const { node } of lost) rmSync(node.dir, { recursive: true });
  }

  /** Joins a new node for each destroyed one, and returns the names of both. */
  async joinReplacements(): Promise<{ readonly lost: string; readonly added: string }[]> {
    const lost = this.#destroyed.splice(0);
    const added = lost.map(({ region, number }) => this.#member(region, number + region.nodes));
    this.#members = [...this.#members, ...added];
    await this.#join(added);
    return lost.map(({ node }, i) => ({ lost: node.id, added: added[i]!.node.id }));
  }

  /** Returns the first status of `node` in which exactly the nodes of `region` are down, and which satisfies `isTrue`. */
  untilDown(region: string, node: ClusterNode, isTrue: (status: Status) => boolean = () => true): Promise<Status> {
    const up = this.#members.filter((member) => member.region.name !== region).map((member) => member.node.id);
    return this.until(`the cluster runs without ${region}`, node, (status) => {
      return status.nodes.every(({ id, alive }) => alive === up.includes(id)) && isTrue(status);
    });
  }

  /** Waits until all nodes are up, all replicas are in place, and the leader region leads every shard. */
  untilRecovered(): Promise<Status> {
    const leaders = this.nodes((region) => region === this.layout[0].name).map(({ id }) => id);
    return this.until('the cluster has recovered', this.nodes()[0]!, (status) => {
      const { nodes, nodeCounts, shards, metadata, standby } = status;
      const led = nodes.reduce((sum, { id, leads }) => sum + (leaders.includes(id) ? leads : 0), 0);
      const counts = [led, shards.served, shards.atGoal, shards.fullyReplicated];
      const isPlaced = counts.every((count) => count === shards.total) && metadata.state === 'ok';
      return nodeCounts.alive === this.#members.length && isPlaced && standby?.isComplete !== false;
    });
  }

  /** Returns the first status of `node` that satisfies `isTrue`. @throws {Error} with the last status after the timeout */
  async until(what: string, node: ClusterNode, isTrue: (status: Status) => boolean): Promise<Status> {
    let status: Status | undefined;
    let last = 'no status received';
    const check = async (): Promise<boolean> => {
      const exited = this.#members.find((member) => member.node.hasStarted && !member.node.isRunning)?.node;
      if (exited !== undefined) throw new Error(`${exited.id} has exited:\n${exited.life.lastWords}`);
      // A busy node may answer too late. It is asked again.
      const report = await node.report().catch((error: Error) => void (last = error.message));
      if (report === undefined) return false;
      status = statusJson(report);
      const leads = status.nodes.map(({ id, leads }) => `${id} leads ${leads}`);
      last = [JSON.stringify(status.shards), ...leads, ...status.problems.map(({ text }) => text)].join('; ');
      return isTrue(status);
    };
    try {
      await until(what, check, waitMsMax, copiesEveryMs);
    } catch (error) {
      throw new Error(`${(error as Error).message}\n${node.id} reports: ${last}`, { cause: error });
    }
    return status!;
  }

  async close(): Promise<void> {
    await Promise.all(this.#members.map(({ node }) => node.end()));
    this.network.close();
  }

  async #join(members: readonly Member[]): Promise<void> {
    const { node: inviter, region: inviting } = this.#storing(() => true)[0]!;
    const address = `${this.network.hostOf(inviting.name)}:${inviter.meshPort}`;
    const start = async ({ node, region }: Member): Promise<void> => {
      const role = region.role === 'full' ? [] : [`--${region.role}`];
      await node.make(['join', address, '--token', await tokenOf(inviter), ...role]);
      await node.start();
    };
    await Promise.all(members.map(start));
  }

  #storing(isIn: (region: string) => boolean): Member[] {
    return this.#members.filter(({ region }) => region.role !== 'witness' && isIn(region.name));
  }

  /** The namespace is new, so every port is free. */
  #member(region: RegionSpec, number: number): Member {
    const { name, role } = region;
    const [id, host] = [`${name}${number}`, this.network.hostOf(name)];
    const [smtpPort, meshPort] = [2_500 + number, 2_580 + number];
    const node = new ClusterNode({
      id,
      dir: join(this.#directory, id),
      isWitness: role === 'witness',
      spec: { program: this.#program, wrapper: this.network.enter(name) },
      smtpPort,
      meshPort,
      submissionPort: 0,
      httpPort: 0,
      morePorts: new Map(),
      sets: [
        ...[`node.region=${name}`, `node.host=${id}`, 'http.listen=off', `smtp.listen=${host}:${smtpPort}`],
        // `init` and `join` run in the clients' namespace, which does not have the region's address.
        ...[`mesh.listen=0.0.0.0:${meshPort}`, `mesh.advertise=${host}:${meshPort}`],
        // The namespaces have no DNS, and the clients are treated like those on loopback.
        `smtp.trustedNetworks=${clientHost}/32`,
      ],
      ends: () => undefined,
      begins: () => undefined,
    });
    return { node, region, number };
  }
}

export const isServed = ({ shards, metadata }: Status): boolean => shards.served === shards.total && metadata.isServed;

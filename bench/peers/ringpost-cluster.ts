/**
 * Our own program as a cluster: `init` on the first node, `join` on the others, all on this machine.
 *
 * Promises: it is under load only once every shard is fully replicated and leaders are spread; nothing of it stays behind
 * when it does not get that far. Accounts are made through the first node. It forms a new cluster each time, so it wants an
 * empty directory.
 */
import { join } from 'node:path';
import { mailboxes } from '../../actors/user-data/mailbox/protocol.ts';
import { shardOf } from '../../runtime/actor/shard.ts';
import { systemClock } from '../../runtime/base/clock.ts';
import { type ClusterFacts, factsOf } from '../../cluster/admin/status/facts.ts';
import type { ClusterReport } from '../../cluster/admin/status/report.ts';
import { ringpostVersion } from '../measure/machine.ts';
import { allFinished, pause, until } from '../../drill/harness/wait.ts';
import { adminCall } from '../../drill/harness/admin-call.ts';
import { Child, freePort, settleByCpu } from '../../drill/harness/child.ts';
import type { MailboxPlace } from '../scaling/roles.ts';
import { isSpread, leadsOf, missingOf, newestLeaders, type ShardLeader } from './cluster-shape.ts';
import { nodeCounts } from './node-counts.ts';
import { clearSets, isReady } from './ringpost.ts';
import { addDomain, importAccounts, listMailboxes, setPassword } from './ringpost-accounts.ts';
import { nodeCommand, programOf, ringpostCli } from './ringpost-cli.ts';
import type { RunningServer, StartOptions } from './server.ts';

const startMsMax = 60_000;
/** 256 shards are copied twice, and may hold gigabytes. */
const growMsMax = 3_600_000;
/** Long enough for nodes with a slowed clock. */
const spreadMsMax = 900_000;
/**
 * Looking costs CPU, which the cluster needs to grow: each node makes a report of all shards, and mail waits for that. So where growing
 * takes long it is looked at seldom: after each tenth of the time that it took so far, and not later than after 20 s, since the load
 * goes on until somebody has seen the end.
 */
const lookEveryMs = { min: 1_000, max: 20_000 } as const;
const lookShare = 0.1;
const stopMsMax = 30_000;
/** A cluster at rest does work, so that it is never as quiet as a lone server; it is not waited for long. */
const settleOptions = { shareMax: 0.1, timeoutMs: 5_000 };

/** @throws {Error} when it is not whole in time, with what is missing */
export async function startRingpostCluster(options: StartOptions, nodeCount: number): Promise<RunningServer> {
  if (options.outbound !== undefined) throw new Error('Cluster benchmarks support only inbound mail.');
  const startedMs = systemClock.monotonicMs();
  const nodes: BenchClusterMember[] = [];
  const userPorts = options.hasImap === true && { imapPort: await freePort(), submissionPort: await freePort() };
  const userSets = userPorts
    ? [...clearSets('imap', userPorts.imapPort), ...clearSets('submission', userPorts.submissionPort)]
    : [];
  try {
    for (let number = 1; number <= nodeCount; number++) {
      const node = await BenchClusterMember.place(options, `n${number}`);
      nodes.push(node);
      const [first] = nodes;
      if (first === node) await node.init(userSets);
      else await node.join(first as BenchClusterMember);
      await node.start(options.sets, options.wrapper);
    }
    const [first] = nodes as [BenchClusterMember];
    await untilWhole(first, nodes);
    const startMs = systemClock.monotonicMs() - startedMs;
    await addDomain(first.socketPath);
    await importAccounts(first.socketPath, 0, options.accounts);
    if (userPorts) await setPassword(first.socketPath);
    return { ...runningServer(nodes, options, startMs), ...userPorts };
  } catch (error) {
    // What was started of it ends with it; why it did not come up is what counts.
    await Promise.allSettled(nodes.map((node) => node.kill()));
    throw error;
  }
}

function runningServer(nodes: BenchClusterMember[], options: StartOptions, startMs: number): RunningServer {
  const [first] = nodes as [BenchClusterMember];
  const pids = nodes.map(({ pid }) => pid);
  return {
    name: 'ringpost',
    version: `${ringpostVersion(options.checkout)} on ${nodes.length} nodes`,
    smtpPort: first.smtpPort,
    socketPath: first.socketPath,
    rootPids: pids,
    startMs,
    nodes: nodes.map((node) => ({
      name: node.name,
      smtpPort: node.smtpPort,
      counts: () => nodeCounts(node.name, node.httpPort),
      kill: () => node.kill(),
    })),
    leaders: async () => newestLeaders(await Promise.all(nodes.map(leadersOf))),
    mailboxes: () => mailboxPlaces(first),
    grow: async () => {
      const node = await BenchClusterMember.place(options, `n${nodes.length + 1}`);
      await node.join(first);
      // From here on whoever ends the others ends it.
      nodes.push(node);
      await node.start(options.sets, options.wrapper);
      return { server: runningServer(nodes, options, startMs), whole: () => untilWhole(first, nodes) };
    },
    restart: async (wrapper) => {
      await allFinished(
        nodes.filter(({ hasExited }) => hasExited).map((node) => node.start(options.sets, wrapper, spreadMsMax)),
      );
      for (const [at, { pid }] of nodes.entries()) pids[at] = pid;
      await untilWhole(first, nodes);
    },
    settle: () => settleByCpu(pids, settleOptions),
    stop: async () => void (await allFinished(nodes.map((node) => node.stop()))),
    kill: async () => void (await allFinished(nodes.map((node) => node.kill()))),
  };
}

async function untilWhole(first: BenchClusterMember, nodes: readonly BenchClusterMember[]): Promise<void> {
  let missing = 'no status received yet';
  const told = (error: unknown): never => {
    throw new Error(`${error instanceof Error ? error.message : String(error)}: ${missing}`);
  };
  const fromMs = systemClock.monotonicMs();
  const isWhole = async (): Promise<boolean> => {
    const { min, max } = lookEveryMs;
    await pause(Math.min(max, Math.max(min, lookShare * (systemClock.monotonicMs() - fromMs))));
    const views = await Promise.all(nodes.map((node) => node.facts()));
    const [view] = views as [ClusterFacts];
    const shards = views.flatMap(({ report, shards }) => shards.map((shard) => ({ ...shard, by: report.self.id })));
    missing = missingOf(view, shards, nodes.length);
    return missing === '';
  };
  await until('every shard is fully replicated', isWhole, growMsMax).catch(told);
  const names = nodes.map(({ name }) => name);
  const isEven = async (): Promise<boolean> => {
    await pause(lookEveryMs.min);
    const leaders = await leadersOf(first);
    missing = names.map((name) => `${name} leads ${leadsOf(leaders, name)}`).join(', ');
    return isSpread(leaders, names);
  };
  await until('leaders are spread over the nodes', isEven, spreadMsMax).catch(told);
}

async function leadersOf(node: BenchClusterMember): Promise<readonly ShardLeader[]> {
  return (await node.facts()).shards;
}

async function mailboxPlaces(node: BenchClusterMember): Promise<MailboxPlace[]> {
  const { shards } = await node.facts();
  return (await listMailboxes(node.socketPath)).map(({ address, mailboxId }) => {
    const shard = shards[shardOf(mailboxes.kind, mailboxId, shards.length)];
    return { address, leader: shard?.leader ?? '', replicas: shard?.desired ?? [] };
  });
}

class BenchClusterMember {
  readonly name: string;
  readonly dataDir: string;
  readonly smtpPort: number;
  readonly httpPort: number;
  readonly #meshPort: number;
  readonly #logPath: string;
  readonly #program: string;
  #child: Child | undefined;

  private constructor(
    { dataDir: root, checkout }: StartOptions,
    name: string,
    [smtp, http, mesh]: readonly [number, number, number],
  ) {
    this.name = name;
    this.dataDir = join(root, name);
    this.smtpPort = smtp;
    this.httpPort = http;
    this.#meshPort = mesh;
    this.#program = programOf(checkout);
    this.#logPath = join(root, `${name}.log`);
  }

  /** Where it will be; nothing is made yet. */
  static async place(options: StartOptions, name: string): Promise<BenchClusterMember> {
    return new BenchClusterMember(options, name, [await freePort(), await freePort(), await freePort()]);
  }

  get socketPath(): string {
    return join(this.dataDir, 'admin.sock');
  }

  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  get hasExited(): boolean {
    return this.#child?.ended !== undefined;
  }

  async init(further: readonly string[]): Promise<void> {
    await this.#run(['init', ...this.#words(), ...further]);
  }

  async join(member: BenchClusterMember): Promise<void> {
    const token = await this.#run(['token', 'create', '--data', member.dataDir]);
    await this.#run(['join', `127.0.0.1:${member.#meshPort}`, '--token', token.trim(), ...this.#words()]);
  }

  async start(sets: readonly string[], wrapper?: readonly string[], readyMsMax = startMsMax): Promise<void> {
    const args = [this.#program, 'start', '--data', this.dataDir, ...sets.flatMap((set) => ['--set', set])];
    this.#child = new Child(...nodeCommand(args, wrapper), this.#logPath);
    await this.#child.ready(`${this.name} is ready`, () => isReady(this.httpPort), readyMsMax);
  }

  /** The cluster as it sees it: not by the command line, whose processes would cost more than what is looked at. */
  async facts(): Promise<ClusterFacts> {
    return factsOf(JSON.parse(await adminCall(this.socketPath, 'cluster-report', {})) as ClusterReport);
  }

  async stop(): Promise<void> {
    await this.#child?.stop(stopMsMax);
  }

  async kill(): Promise<void> {
    await this.#child?.kill();
  }

  #run(words: readonly string[]): Promise<string> {
    return ringpostCli(words, startMsMax, this.#program);
  }

  #words(): string[] {
    return [
      ...['--data', this.dataDir, '--node', this.name],
      ...['--set', `mesh.listen=127.0.0.1:${this.#meshPort}`],
      ...['--set', `smtp.listen=127.0.0.1:${this.smtpPort}`],
      ...['--set', `http.listen=127.0.0.1:${this.httpPort}`],
    ];
  }
}

/** The nodes of the office drill: who the members are, through a replacement and a restore of the whole cluster. */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { systemClock } from '../../runtime/base/clock.ts';
import { withDeadline } from '../../runtime/base/waiting.ts';
import { encryptionSets } from '../cluster/encryption.ts';
import { nodeProgram } from '../harness/child.ts';
import type { ClusterNode } from '../harness/process-cluster-node.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import { expectDone, runCommand } from '../harness/process-command.ts';
import type { Slapd } from '../harness/slapd.ts';
import { allFinished } from '../harness/wait.ts';
import type { WrongClocks } from '../harness/wrong-clock.ts';
import type { SinkMail } from '../sink/sink-session.ts';
import type { OfficeOptions } from './options.ts';
import type { Services } from './stage-services.ts';
import { domain, type Listener, type Stage, type StageNode } from './stage.ts';

/** Generous, because several drills may share two cores. */
export const waitMsMax = 600_000;
export const pollMs = 1_000;

/** Some clean-ups visit one shard every few seconds, and a month of the year is over in half a minute. */
const yearShards = 8;
const memberCount = 3;
/** The last one is the spare for a replacement. */
const nodeIds = ['n1', 'n2', 'n3', 'n4'];
const listeners = ['submissions', 'imap', 'imaps', 'pop3', 'pop3s', 'managesieve', 'https', 'acme'];
const nodeSets = ['submission.allowClearAuth=true', 'imap.allowClearAuth=true'];
/** The caches are sized from it. Large ones would still be filling after an hour, which looks like a leak. */
const memoryLimit = '512MiB';
/** The nodes of a year use over 75% of 512 MiB. That pauses indexing, and large bodies then wait on disk for the rest of the run. */
const yearMemoryLimit = '1GiB';

export class ClusterStage implements Stage {
  readonly seed: number;
  readonly directory: string;
  readonly slapd: Slapd;
  readonly outbound: readonly SinkMail[];
  readonly note: (line: string) => void;
  /** Like `note`, but also prints the line. */
  readonly announce: (line: string) => void;
  readonly services: Services;
  readonly clocks: WrongClocks;
  members: readonly ClusterNode[] = [];
  /** The member that has a fault now. */
  faulty: ClusterNode | null = null;
  readonly #program: string;
  readonly #layout: { readonly shards?: number };
  readonly #memoryLimit: string;
  readonly #backupKeyFile: string;
  /** Where manual backups go. */
  readonly #backupWords: readonly string[];
  readonly #clusters: ProcessCluster[] = [];
  #calls = 0;

  constructor(
    { seed, program, year }: OfficeOptions,
    directory: string,
    services: Services,
    clocks: WrongClocks,
    note: Stage['note'],
    announce: Stage['note'],
  ) {
    this.seed = seed;
    this.directory = directory;
    this.slapd = services.slapd;
    this.outbound = services.outbound;
    this.note = note;
    this.announce = announce;
    this.services = services;
    this.clocks = clocks;
    this.#program = program;
    this.#layout = year === null ? {} : { shards: yearShards };
    this.#memoryLimit = year === null ? memoryLimit : yearMemoryLimit;
    this.#backupKeyFile = join(directory, 'backup.key');
    // The lock of a killed job would delay a restore from the scheduled target. In a year, no job runs during a fault.
    const target = year === null ? [join(directory, 'backups')] : services.scheduledTarget;
    this.#backupWords = [...target, '--key-file', this.#backupKeyFile];
  }

  get cluster(): ProcessCluster {
    return this.#clusters.at(-1)!;
  }

  /** Every node that has run, including destroyed ones. */
  get everyNode(): readonly ClusterNode[] {
    return this.#clusters.flatMap(({ nodes }) => nodes).filter(({ hasStarted }) => hasStarted);
  }

  nodes(): readonly StageNode[] {
    return this.members.map((node) => ({ id: node.id, port: (listener) => portOf(node, listener) }));
  }

  async admin<T = unknown>(command: string, body: unknown = {}): Promise<T> {
    const node = this.#healthy();
    const answer = await node.life.admin<T>(command, body);
    if (answer === undefined) throw new Error(`${node.id} has no admin socket.`);
    return answer;
  }

  async cli<T = unknown>(words: readonly string[], input = ''): Promise<T> {
    return JSON.parse(await this.run([...words, '--json'], this.#healthy(), input)) as T;
  }

  /** Runs a command on a node. Returns its output. */
  async run(words: readonly string[], node = this.#healthy(), input = ''): Promise<string> {
    const result = await node.cli(words, input, waitMsMax);
    return expectDone(result, `${node.id}: ringpost ${words.join(' ')}`).toString('utf8');
  }

  async form(): Promise<void> {
    const keygen = [this.#program, 'backup', 'keygen', this.#backupKeyFile];
    expectDone(await runCommand(nodeProgram(), keygen), 'backup keygen');
    await this.#found('original', ['init']);
    await this.services.configure(this.members[0]!.life, this.#backupKeyFile);
  }

  async backUp(): Promise<void> {
    await this.run(['backup', 'create', '--wait', '--to', ...this.#backupWords]);
  }

  async verifyBackup(...words: string[]): Promise<void> {
    await this.run(['backup', 'verify', ...words, '--scratch', this.directory, '--from', ...this.#backupWords]);
  }

  /** Destroys every node, and builds a cluster with another store key from the last backup. */
  async restore(): Promise<void> {
    const lost = this.members;
    this.members = [];
    await this.cluster.close();
    for (const { dir } of lost) rmSync(dir, { recursive: true });
    await this.#found('restored', ['restore', '--from', ...this.#backupWords]);
    await this.run(['queue', 'release', '--all', '--yes']);
  }

  /** Replaces a killed member with the spare. Clients use the spare while it still receives its replicas. */
  async replace(lost: ClusterNode): Promise<void> {
    rmSync(lost.dir, { recursive: true });
    const spare = this.cluster.nodes[memberCount]!;
    const sponsor = this.#healthy();
    await this.cluster.join(spare, sponsor);
    this.members = this.members.map((node) => (node === lost ? spare : node));
    this.faulty = spare;
    await this.run(['replace', lost.id, '--with', spare.id], sponsor);
  }

  /** Waits until every member is up and every shard has all its replicas. */
  async waitHealthy(): Promise<void> {
    await this.cluster.waitServed({ through: this.members, isAtGoal: true, timeoutMs: waitMsMax, everyMs: pollMs });
  }

  async close(): Promise<void> {
    for (const cluster of this.#clusters) await cluster.close();
  }

  /** @param words the command that makes the data directory of the first node */
  async #found(name: string, words: readonly string[]): Promise<void> {
    const directory = join(this.directory, name);
    mkdirSync(directory);
    const ownSets = (id: string): string[] => [
      `hostname=${id}.${domain}`,
      `sendmail.socket=${join(directory, `${id}.sock`)}`,
    ];
    const cluster = await ProcessCluster.lay({
      ...this.#layout,
      nodes: nodeIds.length,
      directory,
      proxies: true,
      listeners,
      sets: [
        ...nodeSets,
        `limits.memoryBytes=${this.#memoryLimit}`,
        ...this.services.sets,
        ...(await encryptionSets(this.#program, directory)),
      ],
      setsOf: Object.fromEntries(nodeIds.map((id) => [id, ownSets(id)])),
      // Scheduled test restores use TMPDIR, and a killed one leaves its files there.
      spec: { program: this.#program, environment: { ...this.clocks.environment, TMPDIR: directory } },
    });
    this.#clusters.push(cluster);
    for (const node of cluster.nodes) node.startMsMax = waitMsMax;
    const members = cluster.nodes.slice(0, memberCount);
    const [first, ...others] = members as [ClusterNode, ...ClusterNode[]];
    await first.make(words);
    await first.start();
    await allFinished(others.map((node) => cluster.join(node, first)));
    this.members = members;
    await this.waitHealthy();
    await cluster.waitSettled(members);
  }

  #healthy(): ClusterNode {
    const healthy = this.members.filter((node) => node !== this.faulty && node.isRunning);
    if (healthy.length === 0) throw new Error('No node is running.');
    return healthy[this.#calls++ % healthy.length]!;
  }
}

function portOf(node: ClusterNode, listener: Listener): number {
  if (listener === 'smtp') return node.smtpPort;
  if (listener === 'submission') return node.submissionPort;
  return listener === 'http' ? node.httpPort : node.portOf(listener);
}

export function limited<Value>(what: string, work: Promise<Value>): Promise<Value> {
  const msMax = 3 * waitMsMax;
  return withDeadline(systemClock, msMax, work, () => new Error(`Timed out after ${msMax} ms in ${what}.`));
}

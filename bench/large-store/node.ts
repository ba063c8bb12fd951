/** A node with an encrypted store, in a folder that can be copied and started again by a later run. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ClusterFacts, factsOf } from '../../cluster/admin/status/facts.ts';
import type { ClusterReport } from '../../cluster/admin/status/report.ts';
import { adminCall } from '../../drill/harness/admin-call.ts';
import { Child } from '../../drill/harness/child.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { nodeCommand, programOf, ringpostCli } from '../peers/ringpost-cli.ts';
import { isReady } from '../peers/ringpost.ts';

export const stepMsMax = 24 * 3_600_000;
const startMsMax = 600_000;

type Ports = Readonly<Record<'smtp' | 'imap' | 'http' | 'mesh', number>>;

export interface NodePlace {
  /** Holds `store.key`, and the data directory, ports and log of each node. */
  readonly folder: string;
  readonly checkout: string;
  readonly sets: readonly string[];
}

const setFlags = (sets: readonly string[]): string[] => sets.flatMap((set) => ['--set', set]);

export class StoreNode {
  readonly name: string;
  readonly dataDir: string;
  readonly socketPath: string;
  readonly keyFile: string;
  readonly ports: Ports;
  /** Starts the node and its commands inside their cgroups. */
  wrapper: readonly string[] = [];
  readonly #place: NodePlace;
  #child: Child | undefined;

  private constructor(place: NodePlace, name: string, ports: Ports) {
    this.name = name;
    this.dataDir = join(place.folder, name);
    this.socketPath = join(this.dataDir, 'admin.sock');
    this.keyFile = join(place.folder, 'store.key');
    this.ports = ports;
    this.#place = place;
  }

  /** A node keeps its ports, because the cluster map stores its mesh address. */
  static async at(place: NodePlace, name: string): Promise<StoreNode> {
    const file = join(place.folder, `${name}.ports.json`);
    if (!existsSync(file)) {
      const ports: Ports = {
        smtp: await steadyPort(),
        imap: await steadyPort(),
        http: await steadyPort(),
        mesh: await steadyPort(),
      };
      writeFileSync(file, JSON.stringify(ports));
    }
    return new StoreNode(place, name, JSON.parse(readFileSync(file, 'utf8')) as Ports);
  }

  /** Undefined while the node is not running. */
  get pid(): number | undefined {
    return this.#child?.ended === undefined ? this.#child?.pid : undefined;
  }

  /** Runs a command on the data directory. */
  run(...words: string[]): Promise<string> {
    return ringpostCli([...words, '--data', this.dataDir], stepMsMax, programOf(this.#place.checkout), this.wrapper);
  }

  /** Starts a command on the data directory, with its output in a log beside it. */
  spawn(command: string, ...words: string[]): Child {
    const args = [programOf(this.#place.checkout), command, ...words, '--data', this.dataDir];
    return new Child(...nodeCommand(args, this.wrapper), `${this.dataDir}.${command}.log`);
  }

  /** Runs a command that creates the data directory: `init`, `join` or `restore`. */
  async create(...words: string[]): Promise<void> {
    const listeners = Object.entries(this.ports).map(([name, port]) => `${name}.listen=127.0.0.1:${port}`);
    const sets = [...listeners, 'imap.allowClearAuth=true', `store.keyFile=${this.keyFile}`];
    await this.run(...words, '--node', this.name, ...setFlags(sets));
  }

  async join(member: StoreNode): Promise<void> {
    const token = await member.run('token', 'create');
    await this.create('join', `127.0.0.1:${member.ports.mesh}`, '--token', token.trim());
  }

  async start(): Promise<void> {
    this.#child = this.spawn('start', ...setFlags([`store.keyFile=${this.keyFile}`, ...this.#place.sets]));
    await this.#child.ready(`${this.name} is ready`, () => isReady(this.ports.http), startMsMax);
  }

  async facts(): Promise<ClusterFacts> {
    return factsOf(JSON.parse(await adminCall(this.socketPath, 'cluster-report', {})) as ClusterReport);
  }

  async stop(): Promise<void> {
    await this.#child?.stop(startMsMax);
  }

  async kill(): Promise<void> {
    await this.#child?.kill();
  }
}

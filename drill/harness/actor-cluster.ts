/** A cluster of processes that each run a program built on `ringpost/runtime`, and take calls from this process. */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { factsOf } from '../../cluster/admin/status/facts.ts';
import type { ClusterReport } from '../../cluster/admin/status/report.ts';
import { leadersJson, statusJson } from '../../cluster/admin/status/screens.ts';
import { adminCall } from './admin-call.ts';
import { nodeProgram } from './child.ts';
import { expectDone, runCommand } from './process-command.ts';
import { steadyPort } from './process-ports.ts';
import type { CallReply } from './program-calls.ts';
import { until } from './wait.ts';

/** A process that answers with `serveCalls`. It ends when this process does. */
export class ActorProgram {
  readonly #path: URL;
  readonly #options: object;
  readonly #calls = new Map<number, PromiseWithResolvers<unknown>>();
  #callCount = 0;
  #process: ChildProcess | undefined;
  #stderr = '';

  /** @param options become the program's first argument, as JSON */
  constructor(path: URL, options: object) {
    this.#path = path;
    this.#options = options;
  }

  get pid(): number {
    return this.#process?.pid ?? 0;
  }

  async start(): Promise<void> {
    const child = fork(this.#path, [JSON.stringify(this.#options)], {
      execPath: nodeProgram(),
      execArgv: [],
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    this.#process = child;
    child.stderr?.on('data', (chunk: Buffer) => (this.#stderr = (this.#stderr + chunk.toString()).slice(-4000)));
    child.on('message', ({ id, answer, error }: CallReply) => {
      if (error === undefined) this.#calls.get(id)?.resolve(answer);
      else this.#calls.get(id)?.reject(Object.assign(new Error(), error));
      this.#calls.delete(id);
    });
    child.once('close', (status, signal) => {
      this.#process = undefined;
      const error = new Error(`The program ended with ${status ?? signal}.\n${this.#stderr}`);
      for (const call of this.#calls.values()) call.reject(Object.assign(error, { transient: signal === 'SIGKILL' }));
      this.#calls.clear();
    });
    await this.#reply(0);
  }

  /** @throws {Error} the program's error with its `code` and `transient`, or a transient one if the program is killed */
  call<T>(request: object): Promise<T> {
    if (this.#process === undefined) throw new Error(`The program is not running.\n${this.#stderr}`);
    const id = ++this.#callCount;
    // A failed write is followed by `close`, which rejects the call.
    this.#process.send({ id, request }, () => undefined);
    return this.#reply(id) as Promise<T>;
  }

  async kill(): Promise<void> {
    if (this.#process === undefined) return;
    this.#process.kill('SIGKILL');
    await once(this.#process, 'close');
  }

  #reply(id: number): Promise<unknown> {
    const reply = Promise.withResolvers<unknown>();
    this.#calls.set(id, reply);
    return reply.promise;
  }
}

/**
 * Starts the programs with the options of `startNode`, and waits until each shard has all its replicas and its assigned leader.
 * @param configOf returns the option `config` for the node at this index
 */
export async function startActorCluster(
  path: URL,
  directory: string,
  count: number,
  configOf?: (at: number, meshPorts: readonly number[]) => Promise<object>,
): Promise<ActorProgram[]> {
  const programs: ActorProgram[] = [];
  const first = join(directory, 'n1');
  const ports: number[] = [];
  while (ports.length < count) ports.push(await steadyPort());
  const seed = `127.0.0.1:${ports[0]}`;
  try {
    for (let number = 1; number <= count; number++) {
      const mesh =
        number === 1
          ? { listen: seed }
          : { listen: `127.0.0.1:${ports[number - 1]}`, seeds: [seed], token: await createToken(first) };
      const nodeId = `n${number}`;
      const config = await configOf?.(number - 1, ports);
      const program = new ActorProgram(path, { nodeId, data: join(directory, nodeId), config, ...(count > 1 && mesh) });
      programs.push(program);
      await program.start();
    }
    if (count > 1) await until('the cluster has settled', () => isSettled(first, count), 180_000, 500);
    return programs;
  } catch (error) {
    await Promise.all(programs.map((program) => program.kill()));
    throw error;
  }
}

async function createToken(data: string): Promise<string> {
  const result = await runCommand(nodeProgram(), ['bin/ringpost.mjs', 'token', 'create', '--data', data]);
  return expectDone(result, 'token create').toString().trim();
}

async function isSettled(data: string, count: number): Promise<boolean> {
  const report = JSON.parse(await adminCall(join(data, 'admin.sock'), 'cluster-report', {})) as ClusterReport;
  const { nodes, shards } = statusJson(report);
  const leaders = leadersJson(factsOf(report));
  return (
    nodes.filter(({ alive, state }) => alive && state === 'member').length === count &&
    shards.atGoal === shards.total &&
    leaders.every(({ shard, leader }) => leader !== null && leader === (report.placement?.assigned[shard] ?? leader))
  );
}

/** `actors`: durable counter updates with `ringpost/runtime` and with etcd, in alternating rounds, and workflow steps beside Restate. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ActorProgram, startActorCluster } from '../../drill/harness/actor-cluster.ts';
import { Child, settleByCpu } from '../../drill/harness/child.ts';
import type { LatencySummary } from '../../drill/harness/histogram.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { processTreeCost, readProc, rssAnonBytesOf, totalCost } from '../../drill/harness/processes.ts';
import { findTool } from '../../drill/harness/tools.ts';
import type { UpdateLoad } from '../actors/updates.ts';
import { measureWorkflowSteps, type Processes } from '../actors/workflow-steps.ts';
import { sum } from '../measure/comparison.ts';
import { ringpostVersion } from '../measure/machine.ts';
import { median } from '../measure/medians.ts';
import type { Cell } from '../measure/table.ts';
import type { Settings } from '../settings.ts';
import type { Scenario } from './scenario.ts';

const counterNode = new URL('../actors/counter-node.ts', import.meta.url);
const etcdClient = new URL('../actors/etcd-client.ts', import.meta.url);

interface Store {
  readonly name: string;
  /** The processes that run the callers, one for each node. */
  readonly programs: readonly ActorProgram[];
  /** The processes whose CPU time counts. Ours include their callers, and those of etcd do not. */
  readonly pids: readonly number[];
}

interface Round extends Omit<LatencySummary, 'maxMs'> {
  readonly perSecond: number;
  readonly cpuUs: number;
}

export const actors: Scenario = {
  what: 'durable updates of one hot actor and of many with ringpost/runtime, beside etcd; workflow steps, beside Restate',
  defaults: { sessions: [3, 300], sizesKib: [1], modes: ['open'], nodes: [1, 3], rounds: 3, seconds: 3 },
  async run(settings, progress) {
    const etcd = findTool('etcd');
    if (etcd === null) throw new Error('etcd is not installed. Fix: install the Debian package etcd-server.');
    const starts = await inDirectory(settings, (directory, started) => measureStarts(settings, directory, started));
    const rows: Cell[][] = [];
    for (const nodes of settings.nodes) {
      await inDirectory(settings, async (directory, started) => {
        progress(`starting clusters of ${nodes}`);
        const programs = await startActorCluster(counterNode, directory, nodes);
        started.push(...programs);
        const ours = { name: 'ringpost', programs, pids: programs.map(({ pid }) => pid) };
        const stores = [ours, await startEtcd(etcd, directory, nodes, started)];
        for (const keyCount of new Set([settings.accounts, 1]))
          rows.push(...(await compare(settings, stores, keyCount, progress)));
      });
    }
    const workflows = await inDirectory(settings, (directory, started) =>
      measureWorkflowSteps(settings, directory, started, progress),
    );
    const heads = ['nodes', 'actors', 'callers', 'store', 'updates/s', 'of etcd', 'p50 ms', 'p99 ms', 'cpu µs/update'];
    return {
      servers: [`ringpost ${ringpostVersion()}`, execFileSync(etcd, ['--version']).toString().split('\n')[0]!],
      tables: [
        { title: 'durable updates, medians of the rounds', heads, rows },
        workflows,
        {
          title: 'one node, from the start of its process',
          heads: ['start', 'ms', 'RSS MiB', 'RssAnon MiB'],
          rows: starts,
        },
      ],
      verdicts: [],
      data: null,
    };
  },
};

async function inDirectory<T>(
  settings: Settings,
  use: (directory: string, started: Processes) => Promise<T>,
): Promise<T> {
  const directory = mkdtempSync(join(settings.root, 'ringpost-actors-'));
  const started: Processes = [];
  try {
    return await use(directory, started);
  } finally {
    await Promise.all(started.map((each) => each.kill()));
    if (!settings.keeps) rmSync(directory, { recursive: true });
  }
}

async function measureStarts({ rounds }: Settings, directory: string, started: Processes): Promise<Cell[][]> {
  const rows: Cell[][] = [];
  for (const name of ['first', 'later']) {
    const figures: number[][] = [];
    for (let round = 0; round < rounds; round++) {
      const program = new ActorProgram(counterNode, { data: join(directory, String(round)) });
      started.push(program);
      const startMs = performance.now();
      await program.start();
      const rssKib = Number(/^VmRSS:\s+(\d+)/m.exec(readProc(program.pid, 'status') ?? '')?.[1]);
      figures.push([performance.now() - startMs, rssKib / 1024, rssAnonBytesOf(program.pid) / 2 ** 20]);
      await program.kill();
    }
    rows.push([name, ...[0, 1, 2].map((at) => median(figures.map((each) => each[at]!)))]);
  }
  return rows;
}

async function startEtcd(etcd: string, directory: string, count: number, started: Processes): Promise<Store> {
  const newUrl = async (): Promise<string> => `http://127.0.0.1:${await steadyPort()}`;
  const members: { name: string; url: string; peerUrl: string }[] = [];
  for (let at = 0; at < count; at++) members.push({ name: `etcd${at}`, url: await newUrl(), peerUrl: await newUrl() });
  const servers = members.map(({ name, url, peerUrl }) => {
    const words = [
      ...['--name', name, '--data-dir', join(directory, name)],
      ...['--listen-client-urls', url, '--advertise-client-urls', url],
      ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
      ...['--initial-cluster', members.map((each) => `${each.name}=${each.peerUrl}`).join(',')],
    ];
    return new Child(etcd, words, join(directory, `${name}.log`));
  });
  const programs = members.map(({ url }) => new ActorProgram(etcdClient, { url }));
  started.push(...programs, ...servers);
  for (const [at, { name }] of members.entries()) {
    const isReady = (): boolean =>
      readFileSync(join(directory, `${name}.log`), 'utf8').includes('ready to serve client');
    await servers[at]!.ready(`${name} has started`, isReady, 60_000);
    await programs[at]!.start();
  }
  return { name: 'etcd', programs, pids: servers.map(({ pid }) => pid) };
}

/** Returns a table row for each store and number of callers. @throws {Error} if the hot counter has a wrong value */
async function compare(
  settings: Settings,
  stores: readonly Store[],
  keyCount: number,
  progress: (text: string) => void,
): Promise<Cell[][]> {
  const nodes = stores[0]!.programs.length;
  const keys = { prefix: `of-${keyCount}-`, keyCount };
  progress(`creating counters: ${keyCount}`);
  for (const { programs } of stores) await programs[0]!.call({ ...keys, callers: 300 });
  const rows: Cell[][] = [];
  for (const sessions of settings.sessions) {
    const load = { ...keys, callers: Math.ceil(sessions / nodes) };
    progress(`counters: ${keyCount}, callers: ${load.callers * nodes}`);
    for (const store of stores) await runRound(store, { ...load, seconds: settings.warmupSeconds });
    const rounds = stores.map((): Round[] => []);
    for (let round = 0; round < settings.rounds; round++) {
      for (const [at, store] of stores.entries())
        rounds[at]!.push(await runRound(store, { ...load, seconds: settings.seconds }));
    }
    for (const [at, { name }] of stores.entries()) {
      const figure = (field: keyof Round, side = at): number => median(rounds[side]!.map((round) => round[field]));
      const rates = [figure('perSecond'), figure('perSecond') / figure('perSecond', 1)];
      rows.push([
        nodes,
        keyCount,
        load.callers * nodes,
        name,
        ...rates,
        figure('p50Ms'),
        figure('p99Ms'),
        figure('cpuUs'),
      ]);
    }
  }
  return rows;
}

/** The percentiles are those of the slowest node. */
async function runRound({ name, programs, pids }: Store, load: UpdateLoad): Promise<Round> {
  const cpuMs = (): number => totalCost(pids.map(processTreeCost)).cpuMs;
  const readFirst = (): Promise<number> => programs[0]!.call({ read: `${load.prefix}0` });
  const before = { value: await readFirst(), cpuMs: cpuMs(), ms: performance.now() };
  const results = await Promise.all(programs.map((program) => program.call<LatencySummary>(load)));
  const seconds = (performance.now() - before.ms) / 1000;
  await settleByCpu(pids);
  const count = sum(results.map((each) => each.count));
  const added = (await readFirst()) - before.value;
  if (load.keyCount === 1 && added !== count)
    throw new Error(`${name} acknowledged ${count} updates, but counted ${added}.`);
  return {
    count,
    perSecond: count / seconds,
    p50Ms: Math.max(...results.map(({ p50Ms }) => p50Ms)),
    p99Ms: Math.max(...results.map(({ p99Ms }) => p99Ms)),
    cpuUs: ((cpuMs() - before.cpuMs) * 1000) / count,
  };
}

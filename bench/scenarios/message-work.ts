/**
 * `message-work`: system calls, syncs and messages between threads, per message, on real nodes.
 *
 * `npm run sim:counts` counts rows, encodes and frames. With one session nothing is batched, so those counts depend little on
 * the machine. With more sessions, a slower machine makes larger batches and lower counts.
 */
import { pause } from '../../drill/harness/wait.ts';
import { systemClock } from '../../runtime/base/clock.ts';
import { benchAddresses } from '../load/recipients.ts';
import { mustBeClean, spawnLoad } from '../load/spawn.ts';
import { countSystemCalls, namedCalls } from '../measure/system-calls.ts';
import type { Cell } from '../measure/table.ts';
import { type ReadThreadMessages, withThreadMessages } from '../measure/thread-messages.ts';
import type { RunningServer } from '../peers/server.ts';
import type { Report } from '../report.ts';
import type { Settings } from '../settings.ts';
import type { Scenario } from './scenario.ts';
import { serverLabel, withServer } from './servers.ts';

type Counts = Readonly<Record<string, number>>;

export interface CountedWindow {
  readonly counts: Counts;
  readonly seconds: number;
}

interface CountedCluster {
  readonly nodes: number;
  readonly label: string;
  readonly idlePerNodeSecond: Counts;
  readonly loads: readonly { readonly sessions: number; readonly perMessage: Counts }[];
}

/** Long enough for the checkpoints that follow the last message. */
const checkpointMs = 3_000;
const idleMs = 3_000;
const idleWindowsMax = 5;

export const messageWork: Scenario = {
  what: 'system calls, syncs and thread messages per message for --nodes 1,3 (needs perf and root)',
  defaults: { sessions: [1, 50], sizesKib: [10], modes: ['open'], nodes: [1, 3], mails: 2_000 },
  run: (settings, progress) =>
    withThreadMessages(async (read) => {
      // Fails before any node is started if perf is unusable.
      await countSystemCalls([process.pid], () => pause(10));
      const clusters: CountedCluster[] = [];
      for (const nodes of settings.nodes) {
        const step = (text: string): void => progress(`${nodes}-node cluster: ${text}`);
        step('starting');
        const count = (server: RunningServer): Promise<CountedCluster> => countCluster(settings, server, read, step);
        clusters.push(await withServer({ ...settings, nodes: [nodes] }, 'ringpost', settings.recipients, count));
      }
      return reportOf(clusters);
    }),
};

async function countCluster(
  settings: Settings,
  server: RunningServer,
  read: ReadThreadMessages,
  step: (text: string) => void,
): Promise<CountedCluster> {
  const { mails, pick, sizesKib, modes } = settings;
  const ports = (server.nodes ?? []).map(({ smtpPort }) => smtpPort);
  const load = { port: server.smtpPort, ports, mails, pick, recipients: benchAddresses(settings.recipients) };
  const send = async (sessions: number): Promise<void> => {
    const result = await spawnLoad({ ...load, sessions, sizeBytes: sizesKib[0]! * 1024, mode: modes[0]! });
    mustBeClean(server.name, result);
    await pause(checkpointMs);
  };
  step('warming up');
  await send(Math.max(...settings.sessions));
  step('idle');
  const idle = await countIdle(server, read);
  const loads: CountedCluster['loads'][number][] = [];
  for (const sessions of settings.sessions) {
    step(`${mails} messages, ${sessions} at a time`);
    const loaded = await countWindow(server, read, () => send(sessions));
    loads.push({ sessions, perMessage: perMessage(loaded, idle, mails) });
  }
  const nodes = ports.length;
  const idlePerNodeSecond = mapCounts(idle.counts, (count) => count / idle.seconds / nodes);
  return { nodes, label: serverLabel(server), idlePerNodeSecond, loads };
}

/** Returns the first window without a sync, or the last one. Nodes may still be finishing earlier work. */
async function countIdle(server: RunningServer, read: ReadThreadMessages): Promise<CountedWindow> {
  for (let windows = 1; ; windows++) {
    const idle = await countWindow(server, read, () => pause(idleMs));
    if (idle.counts['syncs'] === 0 || windows === idleWindowsMax) return idle;
  }
}

async function countWindow(
  { rootPids }: RunningServer,
  read: ReadThreadMessages,
  work: () => Promise<void>,
): Promise<CountedWindow> {
  let threads: Counts = {};
  let seconds = 0;
  const { all, byName } = await countSystemCalls(rootPids, async () => {
    const startMs = systemClock.monotonicMs();
    const before = await read(rootPids);
    await work();
    const after = await read(rootPids);
    seconds = (systemClock.monotonicMs() - startMs) / 1_000;
    threads = {
      'thread messages from the core': after.fromCore - before.fromCore,
      'thread messages from workers': after.fromWorkers - before.fromWorkers,
    };
  });
  const other = namedCalls.reduce((left, name) => left - byName[name]!, all);
  const syncs = byName['fdatasync']! + byName['fsync']!;
  return { seconds, counts: { ...threads, syncs, 'system calls': all, ...byName, other } };
}

/** Subtracts what idle nodes would have done in the same time. */
export function perMessage(loaded: CountedWindow, idle: CountedWindow, messages: number): Counts {
  const idleShare = loaded.seconds / idle.seconds;
  return mapCounts(loaded.counts, (count, name) => (count - idleShare * (idle.counts[name] ?? 0)) / messages);
}

function mapCounts(counts: Counts, map: (count: number, name: string) => number): Counts {
  return Object.fromEntries(Object.entries(counts).map(([name, count]) => [name, map(count, name)]));
}

function reportOf(clusters: readonly CountedCluster[]): Report {
  const loads = clusters.flatMap(({ nodes, loads }) => loads.map((load) => ({ nodes, ...load })));
  return {
    servers: clusters.map(({ label }) => label),
    tables: [
      {
        title: 'per message, all nodes together, without the work of idle nodes',
        heads: ['nodes, sessions', ...loads.map(({ nodes, sessions }) => `${nodes}, ${sessions}`)],
        rows: rowsOf(loads.map((load) => load.perMessage)),
      },
      {
        title: 'idle, per node and second',
        heads: ['nodes', ...clusters.map(({ nodes }) => String(nodes))],
        rows: rowsOf(clusters.map((cluster) => cluster.idlePerNodeSecond)),
      },
    ],
    verdicts: [],
    data: clusters,
  };
}

/** Leaves out rows that round to zero, and indents the parts of `system calls`. */
function rowsOf(columns: readonly Counts[]): Cell[][] {
  return Object.keys(columns[0] ?? {}).flatMap((name) => {
    const values = columns.map((counts) => Number(counts[name]!.toFixed(2)));
    const isPart = name === 'other' || namedCalls.includes(name);
    return values.every((value) => value === 0) ? [] : [[isPart ? `  ${name}` : name, ...values]];
  });
}

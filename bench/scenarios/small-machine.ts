/** `small-machine`: one node with a memory limit, under full SMTP load, with IMAP readers and optionally backups. */
import { randomInt } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Child } from '../../drill/harness/child.ts';
import { ImapClient } from '../../drill/harness/imap-client.ts';
import { rssAnonBytesOf } from '../../drill/harness/processes.ts';
import { pause } from '../../drill/harness/wait.ts';
import type { LoadResult } from '../load/generator.ts';
import { benchAddresses, benchPassword } from '../load/recipients.ts';
import { spawnLoad } from '../load/spawn.ts';
import { type MemoryLimit, withMemoryLimit } from '../measure/cgroups.ts';
import { median } from '../measure/medians.ts';
import { setPassword } from '../peers/ringpost-accounts.ts';
import { nodeCommand, ringpostCli, ringpostProgram } from '../peers/ringpost-cli.ts';
import type { RunningServer } from '../peers/server.ts';
import type { Report } from '../report.ts';
import type { Settings } from '../settings.ts';
import { clusterLoad } from './cluster-load.ts';
import type { Scenario } from './scenario.ts';
import { serverLabel, withServer } from './servers.ts';

const sampleEveryMs = 100;
const samplesPerProgress = 150;
const trendParts = 10;
const fetchMessages = 25;
const readsPerLogin = 30;

interface Sample {
  readonly seconds: number;
  readonly nodeMib: number;
  /** Includes the backup command. */
  readonly cgroupMib: number;
}

/** The work beside the SMTP load. */
interface SideWork {
  isOver: boolean;
  fetched: number;
  backups: number;
  readonly errors: string[];
}

interface Measured extends Omit<SideWork, 'isOver'> {
  readonly load: LoadResult;
  readonly samples: readonly Sample[];
  readonly beforeMib: number;
  /** 0 if the node has exited. */
  readonly afterMib: number;
  readonly kills: number;
}

export const smallMachine: Scenario = {
  what: 'one node limited to --memory MiB, under full load with IMAP readers and optionally --backup',
  defaults: {
    ...{ sessions: [50], sizesKib: [10], modes: ['open'], content: 'realistic' },
    ...{ seconds: 600, recipients: 1000, connections: 10 },
  },
  run: (settings, progress) =>
    withMemoryLimit(settings.memoryMib * 2 ** 20, (limit) => {
      const use = async (server: RunningServer): Promise<Report> =>
        report(settings, server, await measure(settings, server, limit, progress));
      const accounts = Math.max(settings.recipients, settings.connections);
      return withServer(settings, 'ringpost', accounts, use, { hasImap: true, wrapper: limit.wrapper });
    }),
};

async function measure(
  settings: Settings,
  server: RunningServer,
  limit: MemoryLimit,
  progress: (text: string) => void,
): Promise<Measured> {
  const { socketPath = '', imapPort = 0 } = server;
  const nodeMib = (): number => rssAnonBytesOf(server.rootPids[0] as number) / 2 ** 20;
  const readers = benchAddresses(settings.connections);
  for (const address of readers) await setPassword(socketPath, address);
  await server.settle();
  const beforeMib = nodeMib();
  const work: SideWork = { isOver: false, fetched: 0, backups: 0, errors: [] };
  const tasks = [
    ...readers.map((address) => readMailbox(imapPort, address, work)),
    ...(settings.runsBackups ? [repeatBackups(dirname(socketPath), limit, work)] : []),
  ].map((task) => task.catch((error: unknown) => void work.errors.push((error as Error).message)));
  const samples: Sample[] = [];
  const startMs = performance.now();
  const sampler = setInterval(() => {
    const seconds = Math.round((performance.now() - startMs) / 1000);
    samples.push({ seconds, nodeMib: nodeMib(), cgroupMib: limit.anonBytes() / 2 ** 20 });
    if (samples.length % samplesPerProgress === 0)
      progress(`${seconds} of ${settings.seconds} s: ${nodeMib().toFixed(0)} MiB`);
  }, sampleEveryMs);
  const load = await spawnLoad({ ...clusterLoad(settings), port: server.smtpPort, toleratesFailures: true }).finally(
    () => {
      clearInterval(sampler);
      work.isOver = true;
    },
  );
  await Promise.all(tasks);
  if (nodeMib() > 0) {
    progress(`idle for ${settings.restSeconds} s`);
    await pause(settings.restSeconds * 1000);
  }
  const { fetched, backups, errors } = work;
  return { fetched, backups, errors, load, samples, beforeMib, afterMib: nodeMib(), kills: limit.kills() };
}

/** Every second, fetches all flags, the newest messages and some older ones. Searches once per login. */
async function readMailbox(port: number, address: string, work: SideWork): Promise<void> {
  while (!work.isOver) {
    const client = await ImapClient.logIn(port, address, benchPassword, 60_000);
    try {
      for (let read = 0; read < readsPerLogin && !work.isOver; read++) {
        await pause(1000);
        const count = Number(/(\d+) EXISTS/.exec((await client.run('SELECT INBOX')).text())?.[1]);
        if (count === 0) continue;
        await client.run('FETCH 1:* (UID FLAGS)');
        for (const last of [count, 1 + randomInt(count)]) {
          const answer = await client.run(`FETCH ${Math.max(1, last - fetchMessages + 1)}:${last} (ENVELOPE BODY[])`);
          work.fetched += answer.text().split('BODY[] {').length - 1;
        }
      }
      await client.run('SEARCH BODY invoice');
    } finally {
      client.close();
    }
  }
}

/** Runs full backups at the default rate, and kills the one that is running at the end. */
async function repeatBackups(nodeDir: string, limit: MemoryLimit, work: SideWork): Promise<void> {
  const [key, target] = [join(nodeDir, '../key'), join(nodeDir, '../target')];
  await ringpostCli(['backup', 'keygen', key]);
  const args = [ringpostProgram, 'backup', 'create', '--data', nodeDir, '--to', target, '--key-file', key];
  while (!work.isOver) {
    const backup = new Child(...nodeCommand(args, limit.wrapper), join(nodeDir, '../backup.log'));
    while (backup.ended === undefined && !work.isOver) await pause(sampleEveryMs);
    if (backup.ended === undefined) return backup.kill();
    if (backup.ended !== 'exit code 0') throw new Error(`A backup failed with ${backup.ended}: ${backup.lastLines}`);
    work.backups++;
    await rm(target, { recursive: true });
  }
}

function report(settings: Settings, server: RunningServer, measured: Measured): Report {
  const { load, samples, beforeMib, afterMib, kills, fetched, backups, errors } = measured;
  const peak = (part: readonly Sample[], key: keyof Sample): number => Math.max(...part.map((sample) => sample[key]));
  const parts = Map.groupBy(samples, (_, at) => Math.floor((at * trendParts) / samples.length));
  const failures = load.failures + errors.length;
  return {
    servers: [serverLabel(server)],
    tables: [
      {
        title: 'anonymous memory during the load, in MiB',
        heads: ['until second', 'node median', 'node peak', 'cgroup peak'],
        rows: [...parts.values()].map((part) => [
          ...[peak(part, 'seconds'), median(part.map(({ nodeMib }) => nodeMib))],
          ...[peak(part, 'nodeMib'), peak(part, 'cgroupMib')],
        ]),
      },
      {
        title: 'anonymous memory of the node, in MiB',
        heads: ['before the load', 'peak', `${settings.restSeconds} s after the load`],
        rows: [[beforeMib, peak(samples, 'nodeMib'), afterMib || Number.NaN]],
      },
      {
        title: 'work done',
        heads: ['accepted', 'msg/s', 'p99 ms', 'max ms', 'fetched over IMAP', 'completed backups'],
        rows: [[load.mailsAll, load.mailsPerSecond, load.latency.p99Ms, load.latency.maxMs, fetched, backups]],
      },
    ],
    verdicts: [
      {
        holds: kills === 0 && afterMib > 0,
        text: `with ${settings.memoryMib} MiB the node ${afterMib > 0 ? 'kept running' : 'exited'}; out-of-memory kills: ${kills}`,
      },
      {
        holds: failures === 0,
        text: [`${failures} failures of SMTP, IMAP or backups`, ...new Set([...load.failureTexts, ...errors])].join(
          ' | ',
        ),
      },
      ...(settings.runsBackups ? [{ holds: backups > 0, text: `${backups} backups completed (at least 1)` }] : []),
    ],
    data: measured,
  };
}

/** `smtp-checks`: inbound throughput with all built-in checks on, compared with Postfix, OpenDKIM and OpenDMARC. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { samplesForFullWeight } from '../../actors/inbound/inspect/bayes/scoring.ts';
import { adminCall } from '../../drill/harness/admin-call.ts';
import { until } from '../../drill/harness/wait.ts';
import { benchAddresses } from '../load/recipients.ts';
import type { LoadKey } from '../load/signed-message.ts';
import { spawnLoad } from '../load/spawn.ts';
import { ratio, spread } from '../measure/medians.ts';
import {
  blockList,
  clientAddress,
  enterOwnNamespaces,
  startMilters,
  startNameServer,
} from '../peers/checking-services.ts';
import { ringpostCli } from '../peers/ringpost-cli.ts';
import type { RunningServer, ServerName } from '../peers/server.ts';
import type { Report } from '../report.ts';
import { BenchUsageError, type Settings } from '../settings.ts';
import { alternate, medianRound, type Round, runRound } from './round.ts';
import type { Scenario } from './scenario.ts';
import { makeDataDir, removeDataDir, serverLabel, withServers } from './servers.ts';
import { quietVerdict } from './smtp-in.ts';

interface Measured {
  readonly load: string;
  readonly server: ServerName;
  readonly label: string;
  readonly median: Round;
  readonly rounds: readonly Round[];
}

/** Long enough for the JIT compiler to optimise the checks in every thread. */
const warmSeconds = 15;

const ringpostSettings = {
  'inbound.enforce': 'true',
  'spam.dnsbl': blockList,
  'inbound.messagesPerMinuteMax': '10000000',
  'greylist.enabled': 'true',
  'greylist.delay': '1s',
};

export const smtpChecks: Scenario = {
  what: 'messages per second with SPF, DKIM, DMARC and the spam checks; --peer postfix adds OpenDKIM and OpenDMARC',
  defaults: { sessions: [10, 50], sizesKib: [10], modes: ['open', 'one-per-connection'] },
  async run(settings, progress) {
    if (settings.peers.some((peer) => peer !== 'postfix'))
      throw new BenchUsageError('smtp-checks takes only --peer postfix.');
    enterOwnNamespaces();
    const names: ServerName[] = [...(settings.hasRingpost ? (['ringpost'] as const) : []), ...settings.peers];
    const directory = makeDataDir(settings, 'bare');
    const nameServer = await startNameServer(directory);
    const { children, postfixSettings } = names.includes('postfix')
      ? await startMilters(directory)
      : { children: [], postfixSettings: [] };
    const withMilters = (server: RunningServer): RunningServer =>
      server.name === 'postfix'
        ? { ...server, rootPids: [...server.rootPids, ...children.map(({ pid }) => pid)] }
        : server;
    try {
      const use = (running: readonly RunningServer[]) =>
        measure(settings, running.map(withMilters), nameServer.key, progress);
      return report(await withServers(settings, names, settings.recipients, use, { postfixSettings }));
    } finally {
      await Promise.all([nameServer.child, ...children].map((child) => child.kill()));
      removeDataDir(settings, directory);
    }
  },
};

async function measure(
  settings: Settings,
  running: readonly RunningServer[],
  dkim: LoadKey,
  progress: (text: string) => void,
): Promise<Measured[]> {
  const { seconds, warmupSeconds, pick } = settings;
  const common = {
    seconds,
    warmupSeconds,
    pick,
    recipients: benchAddresses(settings.recipients),
    localAddress: clientAddress,
    dkim,
  };
  const loads = settings.modes.flatMap((mode) =>
    settings.sizesKib.flatMap((kib) =>
      settings.sessions.map((sessions) => ({ ...common, mode, sizeBytes: kib * 1024, sessions })),
    ),
  );
  const measured: Measured[] = [];
  for (const server of running) await prepareChecks(server, ringpostSettings);
  for (const load of loads) {
    const name = `${load.mode}, ${load.sizeBytes / 1024} KiB, ${load.sessions} sessions`;
    progress(name);
    if (load === loads[0])
      for (const server of running) await runRound(server, { ...load, seconds: warmSeconds, warmupSeconds: 0 });
    const all = await alternate(
      settings.rounds,
      running.map((server) => () => runRound(server, load)),
    );
    for (const [index, server] of running.entries()) {
      const rounds = all[index] ?? [];
      measured.push({
        load: name,
        server: server.name,
        label: serverLabel(server),
        median: medianRound(rounds),
        rounds,
      });
    }
  }
  return measured;
}

/** Applies the settings, trains the classifier, passes greylisting, and makes sure that the server refuses a message without a signature. */
export async function prepareChecks(
  { name, smtpPort: port, socketPath }: RunningServer,
  clusterSettings: Readonly<Record<string, string>>,
): Promise<void> {
  const recipients = benchAddresses(1);
  if (socketPath !== undefined) {
    for (const [key, value] of Object.entries(clusterSettings))
      await adminCall(socketPath, 'settings-set', { key, value });
    await trainClassifier(dirname(socketPath));
  }
  const isRefused = async (): Promise<boolean> => {
    const { mailsAll, failureTexts } = await spawnLoad({ port, recipients, mails: 1, localAddress: clientAddress });
    if (mailsAll > 0) throw new Error(`${name} accepted an unsigned message, so it does not enforce DMARC.`);
    return failureTexts.some((text) => /550 .*DMARC/.test(text));
  };
  await until(`${name} refuses an unsigned message`, isRefused, 60_000);
}

/** An untrained classifier does not read messages, so it would cost nothing. */
async function trainClassifier(nodeDirectory: string): Promise<void> {
  for (const kind of ['ham', 'spam']) {
    const directory = join(nodeDirectory, '..', kind);
    mkdirSync(directory);
    for (let i = 0; i < samplesForFullWeight; i++) {
      const words = Array.from({ length: 100 }, (_, n) => `${kind}word${(i * 31 + n * n) % 5_000}`);
      writeFileSync(
        join(directory, `${i}.eml`),
        `From: a@${kind}.example\r\nSubject: ${kind} ${i}\r\n\r\n${words.join('\r\n')}\r\n`,
      );
    }
    await ringpostCli(['spam', 'train', kind, directory, '--data', nodeDirectory]);
  }
}

function report(measured: readonly Measured[]): Report {
  const heads = [
    'load',
    'server',
    'msg/s',
    'spread %',
    'p50 ms',
    'p99 ms',
    'cpu µs/msg',
    'RssAnon MiB',
    'settle ms',
    'others %',
  ];
  const rows = measured.map(({ load, server, median, rounds }) => [
    ...[
      load,
      server,
      median.mailsPerSecond,
      spread(rounds.map((round) => round.mailsPerSecond)) * 100,
      median.p50Ms,
      median.p99Ms,
    ],
    ...[median.serverCpuUsPerMail, median.rssAnonMib, median.settleMs, median.othersShare * 100],
  ]);
  const ratios = measured.flatMap((ours) => {
    const theirs = measured.find(({ load, server }) => load === ours.load && server === 'postfix');
    if (ours.server !== 'ringpost' || theirs === undefined) return [];
    return [[ours.load, ratio(ours.median.mailsPerSecond, theirs.median.mailsPerSecond)]];
  });
  return {
    servers: [...new Set(measured.map(({ label }) => label))],
    tables: [
      { title: 'medians of the rounds', heads, rows },
      { title: 'ringpost divided by postfix', heads: ['load', 'msg/s'], rows: ratios },
    ].filter((table) => table.rows.length > 0),
    verdicts: [quietVerdict(measured)],
    data: measured,
  };
}

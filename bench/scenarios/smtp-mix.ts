/** `smtp-mix`: messages an hour with what `ringpost setup` gives, for mail of real sizes, beside Postfix with the same checks. */
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { adminCall } from '../../drill/harness/admin-call.ts';
import { machineCpuMs } from '../../drill/harness/processes.ts';
import { until } from '../../drill/harness/wait.ts';
import { hourMs } from '../../runtime/base/durations.ts';
import { type Run, withRun } from '../everyday/run.ts';
import { type MixedMessage, mixedMessages, sendMixed } from '../load/mixed-mail.ts';
import { benchAddresses } from '../load/recipients.ts';
import type { LoadKey } from '../load/signed-message.ts';
import { mean } from '../measure/comparison.ts';
import { median, spread } from '../measure/medians.ts';
import { cpuByThread, cpuSnapshot } from '../measure/thread-cpu.ts';
import {
  blockList,
  clientAddress,
  enterOwnNamespaces,
  startMilters,
  startNameServer,
  type TlsSettings,
  writeCertificate,
} from '../peers/checking-services.ts';
import { changedLeaders } from '../peers/cluster-shape.ts';
import { servers } from '../peers/peers.ts';
import { ringpostCli } from '../peers/ringpost-cli.ts';
import type { RunningServer } from '../peers/server.ts';
import type { Report, ReportTable } from '../report.ts';
import { checkoutsOf } from '../scaling/checkouts.ts';
import type { Checkout } from '../scaling/measure.ts';
import { BenchUsageError, type Settings } from '../settings.ts';
import type { Scenario } from './scenario.ts';
import { costOf, serverLabel, syncDisks } from './servers.ts';
import { prepareChecks } from './smtp-checks.ts';
import { quietVerdict } from './smtp-in.ts';

interface Receiver {
  readonly label: string;
  readonly server: RunningServer;
  /** Waits for the work that follows the last `250`, and returns the number of stored messages. */
  finish(): Promise<number>;
}

export interface MixRound {
  /** Until the index has caught up, or the queue of Postfix is empty. */
  readonly perHour: number;
  /** Until the last `250`. */
  readonly acceptedPerHour: number;
  /** Per message, like the other times. It includes `deferredCpuMs`. */
  readonly cpuMs: number;
  readonly deferredCpuMs: number;
  readonly loadCpuMs: number;
  /** Empty for Postfix. */
  readonly threadsCpuMs: Readonly<Record<string, number>>;
  readonly memoryMib: number;
  readonly othersShare: number;
  readonly elections: number;
}

export interface MixResult {
  readonly label: string;
  readonly rounds: MixRound[];
}

/** The part of the answer of `mailbox-index` that is read. */
interface IndexStatus {
  readonly messages: number;
  readonly indexed: number;
  readonly request: { readonly isPending: boolean } | null;
}

const indexMsMax = 600_000;
const indexPollMs = 100;
/** A thread that uses less for each message is not shown. */
const threadCpuMsMin = 0.02;

export const smtpMix: Scenario = {
  what: 'messages an hour in a mix of sizes, with TLS, DKIM, the checks, encryption and the index; also with --peer postfix',
  defaults: {
    sessions: [30],
    sizesKib: [],
    modes: ['one-per-connection'],
    nodes: [1, 3],
    mails: 600,
    warmupMessages: 1000,
    rounds: 3,
    recipients: 12,
  },
  run(settings, progress) {
    if (settings.peers.some((peer) => peer !== 'postfix'))
      throw new BenchUsageError('smtp-mix takes only --peer postfix.');
    if (settings.sizesKib.length > 0) throw new BenchUsageError('--size does not apply to the scenario smtp-mix.');
    if (settings.modes.length > 1) throw new BenchUsageError('smtp-mix takes only one --mode.');
    const checkouts = settings.hasRingpost ? checkoutsOf(settings.compare) : [];
    enterOwnNamespaces();

    return withRun({ settings, progress, checkouts }, async (run) => {
      const directory = run.makeDirectory('bare');
      const { child, key } = await startNameServer(directory);
      run.atEnd(() => child.kill());
      const tls = writeCertificate(directory);

      progress('starting the servers');
      const receivers = settings.peers.length === 0 ? [] : [await postfix(run, tls)];
      for (const nodes of settings.nodes)
        for (const checkout of checkouts) receivers.push(await ringpost(run, tls, checkout, nodes));
      for (const { server } of receivers) await prepareChecks(server, { 'spam.dnsbl': blockList });
      return await measure(run, receivers, key);
    });
  },
};

async function postfix(run: Run, tls: TlsSettings): Promise<Receiver> {
  const milters = await startMilters(run.makeDirectory('bare'));
  for (const child of milters.children) run.atEnd(() => child.kill());
  const server = await servers.postfix({
    dataDir: run.makeDirectory('postfix'),
    accounts: run.settings.recipients,
    sets: [],
    postfixSettings: [...milters.postfixSettings, ...tls.postfixSettings],
  });
  run.atEnd(() => server.stop());
  return {
    label: serverLabel(server),
    server: { ...server, rootPids: [...server.rootPids, ...milters.children.map(({ pid }) => pid)] },
    async finish() {
      await server.settle();
      return server.storedMails!();
    },
  };
}

async function ringpost(run: Run, tls: TlsSettings, checkout: Checkout, nodes: number): Promise<Receiver> {
  const { recipients, sets } = run.settings;
  const keyFile = join(run.makeDirectory('bare'), 'store.key');
  await ringpostCli(['store', 'keygen', keyFile]);
  const server = await servers.ringpost({
    dataDir: run.makeDirectory('ringpost'),
    checkout: checkout.directory,
    accounts: recipients,
    sets: [`store.keyFile=${keyFile}`, ...tls.ringpostSets, ...sets],
    ...(nodes > 1 ? { nodes } : {}),
  });
  run.atEnd(() => server.stop());
  return {
    label: `${checkout.version}, ${nodes === 1 ? 'one node' : `${nodes} nodes`}`,
    server,
    finish: () => updateIndexes(server.socketPath!, benchAddresses(recipients)),
  };
}

/** Indexes now what the nodes would index after the burst. Returns the number of indexed messages. */
async function updateIndexes(socketPath: string, addresses: readonly string[]): Promise<number> {
  for (const address of addresses) await adminCall(socketPath, 'mailbox-index-update', { address, rebuild: false });

  let total = 0;
  for (const address of addresses) {
    const isIndexed = async (): Promise<boolean> => {
      const { messages, indexed, request } = JSON.parse(
        await adminCall(socketPath, 'mailbox-index', { address }),
      ) as IndexStatus;
      if (indexed < messages || request?.isPending === true) return false;
      total += indexed;
      return true;
    };
    await until(`the mail of ${address} is indexed`, isIndexed, indexMsMax, indexPollMs);
  }
  return total;
}

async function measure({ settings, progress }: Run, receivers: readonly Receiver[], key: LoadKey): Promise<Report> {
  const compose = (count: number): MixedMessage[] => mixedMessages(count, benchAddresses(settings.recipients), key);
  for (const receiver of receivers) {
    progress(`warming up ${receiver.label}`);
    await runRound(receiver, compose(settings.warmupMessages * (receiver.server.nodes?.length ?? 1)), settings);
  }

  const results = receivers.map(({ label }): MixResult => ({ label, rounds: [] }));
  let meanBytes = 0;
  for (let round = 0; round < settings.rounds; round++) {
    progress(`round ${round + 1} of ${settings.rounds}`);
    const messages = compose(settings.mails);
    meanBytes = mean(messages.map(({ bytes }) => bytes.length));
    for (const turn of receivers.keys()) {
      const at = (round + turn) % receivers.length;
      results[at]!.rounds.push(await runRound(receivers[at]!, messages, settings));
    }
  }
  return mixReport(results, meanBytes);
}

/** @throws {Error} if a message is refused or not stored */
async function runRound(receiver: Receiver, messages: readonly MixedMessage[], settings: Settings): Promise<MixRound> {
  const { label, server } = receiver;
  const ports = server.nodes?.map(({ smtpPort }) => smtpPort) ?? [server.smtpPort];
  const load = { ports, localAddress: clientAddress, sessions: settings.sessions[0]!, mode: settings.modes[0]! };
  const count = messages.length;
  const storedBefore = await receiver.finish();
  const leaders = (await server.leaders?.()) ?? [];
  await syncDisks();

  const before = cpuSnapshot(server.rootPids);
  const machineBeforeMs = machineCpuMs();
  const ownBefore = process.cpuUsage();
  const startMs = performance.now();
  await sendMixed(messages, load).catch((error: Error) => {
    throw new Error(`${label}: ${error.message}`);
  });
  const acceptedMs = performance.now() - startMs;
  const own = process.cpuUsage(ownBefore);
  const loadMs = (own.user + own.system) / 1000;
  const loaded = costOf(server);
  const othersMs = machineCpuMs() - machineBeforeMs - (loaded.cpuMs - before.totalMs) - loadMs;

  const stored = (await receiver.finish()) - storedBefore;
  const finishedMs = performance.now() - startMs;
  if (stored !== count) throw new Error(`${label} accepted ${count} messages and stored ${stored}.`);
  await server.settle();
  const after = cpuSnapshot(server.rootPids);
  const threads = server.name === 'ringpost' ? Object.entries(cpuByThread(before, after)) : [];

  return {
    perHour: (count * hourMs) / finishedMs,
    acceptedPerHour: (count * hourMs) / acceptedMs,
    cpuMs: (after.totalMs - before.totalMs) / count,
    deferredCpuMs: (after.totalMs - loaded.cpuMs) / count,
    loadCpuMs: loadMs / count,
    threadsCpuMs: Object.fromEntries(threads.map(([name, ms]) => [name, ms / count])),
    memoryMib: loaded.rssAnonBytes / 2 ** 20,
    othersShare: Math.max(0, othersMs / acceptedMs / availableParallelism()),
    elections: changedLeaders(leaders, (await server.leaders?.()) ?? []),
  };
}

/** The ratios refer to the first result. */
export function mixReport(results: readonly MixResult[], meanBytes: number): Report {
  const figure = ({ rounds }: MixResult, field: Exclude<keyof MixRound, 'threadsCpuMs'>): number =>
    median(rounds.map((round) => round[field]));
  const first = results[0]!;
  const rates: ReportTable = {
    title: `messages of ${Math.round(meanBytes / 1000)} KB on average, medians of the rounds (ratios: to the first row)`,
    heads: [
      ...['server', 'msg/h', 'ratio', 'spread %', 'accepted/h', 'ratio', 'cpu ms/msg', 'ratio', 'of that deferred'],
      ...['load cpu ms/msg', 'RssAnon MiB'],
    ],
    rows: results.map((result) => {
      const withRatio = (field: 'perHour' | 'acceptedPerHour' | 'cpuMs'): number[] => [
        figure(result, field),
        figure(result, field) / figure(first, field),
      ];
      return [
        ...[result.label, ...withRatio('perHour'), spread(result.rounds.map(({ perHour }) => perHour)) * 100],
        ...[...withRatio('acceptedPerHour'), ...withRatio('cpuMs')],
        ...[figure(result, 'deferredCpuMs'), figure(result, 'loadCpuMs'), figure(result, 'memoryMib')],
      ];
    }),
  };
  const elections = results.flatMap(({ rounds }) => rounds).reduce((sum, round) => sum + round.elections, 0);
  return {
    servers: results.map(({ label }) => label),
    tables: [rates, threadTable(results)].filter(({ rows }) => rows.length > 0),
    verdicts: [
      { holds: elections === 0, text: `elections: ${elections} (target: none)` },
      quietVerdict(results.map((result) => ({ median: { othersShare: figure(result, 'othersShare') } }))),
    ],
    data: { meanBytes, results },
  };
}

function threadTable(results: readonly MixResult[]): ReportTable {
  const namesOf = ({ rounds }: MixResult): string[] => rounds.flatMap(({ threadsCpuMs }) => Object.keys(threadsCpuMs));
  const ours = results.filter((result) => namesOf(result).length > 0);
  const timesOf = (name: string): number[] =>
    ours.map(({ rounds }) => median(rounds.map(({ threadsCpuMs }) => threadsCpuMs[name] ?? 0)));
  return {
    title: 'CPU by thread, in ms per message, summed over the nodes',
    heads: ['thread', ...ours.map(({ label }) => label)],
    rows: [...new Set(ours.flatMap(namesOf))]
      .filter((name) => Math.max(...timesOf(name)) >= threadCpuMsMin)
      .map((name) => [name, ...timesOf(name)]),
  };
}

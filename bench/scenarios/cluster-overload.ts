/**
 * `cluster-overload`: what a cluster does when it is offered three times its peak rate.
 *
 * The best closed-loop rate over the session counts sets the offer. Those rounds are as long as the offer, up to 30 s, because a short
 * round leaves its checkpoints for later. The speed of a machine drifts, so a second cluster runs that best round during the offer, and
 * the accepted share refers to its rate.
 * Each node has a CPU quota, so that the generator can make the offer without taking CPU from the nodes.
 */
import { availableParallelism } from 'node:os';
import { pause } from '../../drill/harness/wait.ts';
import { systemClock } from '../../runtime/base/clock.ts';
import type { OpenLoopResult } from '../load/open-loop.ts';
import { type ActionTimes, logInPeople } from '../load/people.ts';
import { spawnOpenLoop } from '../load/spawn.ts';
import { checkCpuQuota, withCpuQuota } from '../measure/cgroups.ts';
import { cpuByThread, cpuSnapshot } from '../measure/thread-cpu.ts';
import { changedLeaders } from '../peers/cluster-shape.ts';
import type { RunningServer } from '../peers/server.ts';
import type { Report, ReportTable, Verdict } from '../report.ts';
import { checkoutsOf } from '../scaling/checkouts.ts';
import type { Settings } from '../settings.ts';
import { targets } from '../targets.ts';
import { clusterLoad, cpuShareOf, formatShare, warmUpByCount } from './cluster-load.ts';
import { machineShare } from './cluster-scaling.ts';
import { type Round, runRound } from './round.ts';
import type { Scenario } from './scenario.ts';
import { costOf, serverLabel, withServer } from './servers.ts';

export interface ClosedLoopRound {
  readonly sessions: number;
  readonly round: Round;
}

export interface Overload {
  /** Cores of each node; null without a quota. */
  readonly cpuShare: number | null;
  readonly closedLoop: readonly ClosedLoopRound[];
  /** The peak before the offer, which sets its rate. */
  readonly peakPerSecond: number;
  /** The peak of the second cluster during the whole offer, and during its end. */
  readonly reference: { readonly perSecond: number; readonly latePerSecond: number };
  readonly people: { readonly calm: readonly ActionTimes[]; readonly overloaded: readonly ActionTimes[] };
  /** The CPU of all nodes during the offer, by thread name. */
  readonly threadCpuMs: Readonly<Record<string, number>>;
  readonly seconds: number;
  readonly offer: OpenLoopResult;
  readonly elections: number;
  /** The highest RssAnon of all nodes together during the offer. */
  readonly rssAnonMibMax: number;
}

/** A cluster that sheds nothing holds a session for each waiting message. A low peak keeps their number within `--connections`. */
const cpuShareMax = 0.25;
/** Neither a peak round nor the offer counts these first seconds, in which sessions open and few messages complete. */
const peakWarmupSeconds = 2;
/** Longer than the 30 s after which a node answers a pending commit with 451. */
const drainSeconds = 40;
const peakSecondsMax = 30;
/** The end of the offer is its last minute, or its second half if that is shorter. */
const endSecondsMax = 60;
const memoryEveryMs = 500;
const calmSeconds = 5;

const lateSecondsOf = (seconds: number): number => Math.min(endSecondsMax, Math.ceil(seconds / 2));

export const clusterOverload: Scenario = {
  what: 'throughput, refusals and elections of a cluster that is offered three times its peak rate',
  defaults: { sessions: [50, 150, 450], sizesKib: [10], modes: ['open'], seconds: 30, connections: 18_000, nodes: [3] },
  async run(settings, progress) {
    const [nodes = 3] = settings.nodes;
    const cpuShare = cpuShareOf(settings, Math.min(cpuShareMax, (availableParallelism() * machineShare) / 2 / nodes));
    await checkCpuQuota(cpuShare);

    const run = async (server: RunningServer, twin: RunningServer): Promise<Report> => {
      await warmUpByCount(settings, [server, twin], 50 * nodes, progress);
      const pids = [...server.rootPids, ...twin.rootPids];
      const measured = await withCpuQuota(pids, cpuShare, () => measure(settings, server, twin, progress));
      return overloadReport(server, { cpuShare, ...measured });
    };
    const reports: Report[] = [];
    for (const { directory: checkout, version } of checkoutsOf(settings.compare)) {
      progress(`forming two clusters of ${nodes} nodes of ${version}`);
      const withCluster = (use: (server: RunningServer) => Promise<Report>): Promise<Report> =>
        withServer(settings, 'ringpost', settings.recipients, use, { checkout, hasImap: true });
      const report = await withCluster((server) => withCluster((twin) => run(server, twin)));
      reports.push({
        ...report,
        tables: report.tables.map((table) => ({ ...table, title: `${version}: ${table.title}` })),
      });
    }
    return { ...reports.at(-1)!, tables: reports.flatMap(({ tables }) => tables) };
  },
};

async function measure(
  settings: Settings,
  server: RunningServer,
  twin: RunningServer,
  progress: (text: string) => void,
): Promise<Omit<Overload, 'cpuShare'>> {
  const load = clusterLoad(settings);
  const closedLoop: ClosedLoopRound[] = [];
  const peakRound = async (sessions: number): Promise<number> => {
    progress(`peak rate with ${sessions} sessions`);
    const seconds = Math.min(load.seconds, peakSecondsMax);
    const roundOf = (each: RunningServer): Promise<Round> =>
      runRound(each, { ...load, seconds, warmupSeconds: peakWarmupSeconds, sessions });
    const [round] = await Promise.all([roundOf(server), roundOf(twin)]);
    closedLoop.push({ sessions, round });
    return round.mailsPerSecond;
  };
  const { imapPort, submissionPort } = server;
  const logIn = () => (submissionPort === undefined ? null : logInPeople(imapPort!, submissionPort));
  const calm = (await (await logIn())?.work(calmSeconds)) ?? [];

  const rates: number[] = [];
  for (const sessions of settings.sessions) rates.push(await peakRound(sessions));
  const peakPerSecond = Math.max(...rates);

  const people = await logIn();
  const perSecond = peakPerSecond * targets.overload.offerTimes;
  const { seconds, sizeBytes, recipients } = load;
  progress(`offering ${perSecond.toFixed(0)} msg/s for ${seconds} s, then waiting up to ${drainSeconds} s for replies`);
  const ports = server.nodes?.map(({ smtpPort }) => smtpPort) ?? [server.smtpPort];
  const leadersBefore = (await server.leaders?.()) ?? [];
  const cpuBefore = cpuSnapshot(server.rootPids);
  const offering = withPeakMemory(
    server,
    spawnOpenLoop({
      ports,
      perSecond,
      seconds: seconds + peakWarmupSeconds,
      sizeBytes,
      recipients,
      drainSeconds,
      sessionsMax: settings.connections,
    }),
  );
  // The generator needs a moment to start, in which the users would see a calm cluster.
  const working = pause((seconds * 1_000) / 6).then(() => people?.work((seconds * 5) / 6));
  const peaking = referenceRates(twin, { ...load, sessions: settings.sessions[rates.indexOf(peakPerSecond)]! });
  const [[offer, rssAnonMibMax], overloaded = [], reference] = await Promise.all([offering, working, peaking]);
  const threadCpuMs = cpuByThread(cpuBefore, cpuSnapshot(server.rootPids));
  const permanent = offer.refusals.find(({ reply }) => !reply.startsWith('4'));
  if (permanent !== undefined) throw new Error(`A message was rejected at ${permanent.step}: ${permanent.example}`);
  const elections = changedLeaders(leadersBefore, (await server.leaders?.()) ?? []);

  const peaks = { closedLoop, peakPerSecond, reference };
  return { ...peaks, seconds, offer, elections, rssAnonMibMax, threadCpuMs, people: { calm, overloaded } };
}

/** Runs the closed loop for as long as the offer. Its end is a round of its own, which follows without a rest. */
async function referenceRates(
  twin: RunningServer,
  load: ReturnType<typeof clusterLoad>,
): Promise<Overload['reference']> {
  const restless = { ...twin, settle: () => Promise.resolve(0) };
  const rateFor = async (seconds: number): Promise<number> =>
    (await runRound(restless, { ...load, seconds, warmupSeconds: peakWarmupSeconds })).mailsPerSecond;
  const lateSeconds = lateSecondsOf(load.seconds);
  const earlySeconds = Math.max(1, load.seconds - lateSeconds - 2 * peakWarmupSeconds);

  const earlyPerSecond = await rateFor(earlySeconds);
  const latePerSecond = await rateFor(lateSeconds);
  const perSecond = (earlyPerSecond * earlySeconds + latePerSecond * lateSeconds) / (earlySeconds + lateSeconds);
  return { perSecond, latePerSecond };
}

async function withPeakMemory<T>(server: RunningServer, work: Promise<T>): Promise<[result: T, mib: number]> {
  let bytes = 0;
  let cancel = (): void => {};
  const sample = (): void => {
    bytes = Math.max(bytes, costOf(server).rssAnonBytes);
    cancel = systemClock.after(memoryEveryMs, sample);
  };
  sample();
  const result = await work.finally(() => cancel());
  return [result, bytes / 2 ** 20];
}

export function overloadReport(server: Pick<RunningServer, 'name' | 'version'>, overload: Overload): Report {
  const { cpuShare, closedLoop, peakPerSecond, reference, seconds, offer, elections, rssAnonMibMax } = overload;
  const offered = offer.offered / offer.acceptedBySecond.length;
  const accepted = offer.acceptedBySecond.slice(-seconds).reduce((sum, count) => sum + count, 0) / seconds;
  const times = offered / peakPerSecond;
  const kept = accepted / reference.perSecond;
  const late = offer.acceptedBySecond.slice(-lateSecondsOf(seconds));
  const keptLate = late.reduce((sum, count) => sum + count, 0) / late.length / reference.latePerSecond;
  const failed = overload.people.overloaded.reduce((sum, action) => sum + action.failed, 0);
  return {
    servers: [serverLabel(server)],
    tables: [
      {
        title: `closed loop, ${formatShare(cpuShare)}`,
        heads: ['sessions', 'msg/s', 'p50 ms', 'p99 ms', 'cpu µs/msg', 'RssAnon MiB', 'elections', 'others %'],
        rows: closedLoop.map(({ sessions, round }) => [
          ...[sessions, round.mailsPerSecond, round.p50Ms, round.p99Ms, round.serverCpuUsPerMail],
          ...[round.rssAnonMib, round.elections, round.othersShare * 100],
        ]),
      },
      {
        title: `open loop for ${seconds} s (accepted in each second: ${offer.acceptedBySecond.join(' ')})`,
        heads: [
          ...[
            'peak before',
            'peak meanwhile',
            'offered msg/s',
            'accepted msg/s',
            '% of peak',
            `% in last ${late.length} s`,
            'elections',
          ],
          ...['max RssAnon MiB', 'max sessions', 'load cores'],
        ],
        rows: [
          [
            ...[peakPerSecond, reference.perSecond, offered, accepted, kept * 100, keptLate * 100, elections],
            ...[rssAnonMibMax, offer.sessionsPeak, offer.loadCores],
          ],
        ],
      },
      ...outcomeTables(offer),
      {
        title: 'logged-in users',
        heads: ['action', 'cluster', 'done', 'failed', 'p50 ms', 'max ms'],
        rows: Object.entries(overload.people).flatMap(([state, actions]) =>
          actions.map((each) => [each.action, state, each.count, each.failed, each.p50Ms, each.maxMs]),
        ),
      },
      {
        title: 'CPU of the offer',
        heads: ['thread', 'µs per accepted message'],
        rows: Object.entries(overload.threadCpuMs).map(([name, ms]) => [name, (ms * 1_000) / offer.accepted]),
      },
    ],
    verdicts: [
      ...verdicts(times, kept, elections, failed),
      ...(late.length < endSecondsMax ? [] : [lastMinuteVerdict(keptLate)]),
    ],
    data: overload,
  };
}

const stepNames: Readonly<Record<string, string>> = { greeting: 'greeting', dot: 'end of data' };

function outcomeTables(offer: OpenLoopResult): ReportTable[] {
  const latencies = [
    ['250', offer.acceptLatency],
    ['refused', offer.refusalLatency],
  ] as const;
  const others = [
    ['disconnected', offer.disconnected],
    ['unanswered', offer.unanswered],
    ['not offered', offer.notOffered],
  ] as const;
  const none = Number.NaN;
  const tables: ReportTable[] = [
    {
      title: 'outcomes, with the replies after the offer (times from when the message was due)',
      heads: ['outcome', 'messages', 'p50 ms', 'p99 ms', 'max ms'],
      rows: [
        ...latencies.map(([name, { count, p50Ms, p99Ms, maxMs }]) =>
          count === 0 ? [name, 0, none, none, none] : [name, count, p50Ms, p99Ms, maxMs],
        ),
        ...others.map(([name, count]) => [name, count, none, none, none]),
      ],
    },
    {
      title: 'refusals',
      heads: ['reply', 'step', 'messages', 'example'],
      rows: offer.refusals.map(({ reply, step, count, example }) => [
        ...[reply, stepNames[step] ?? step.toUpperCase(), count, example],
      ]),
    },
  ];
  return tables.filter(({ rows }) => rows.length > 0);
}

function verdicts(times: number, kept: number, elections: number, failed: number): Verdict[] {
  const { offerTimesMin, keptShareMin } = targets.overload;
  const isOffered = times >= offerTimesMin;
  const fix = isOffered ? '' : '. Fix: lower --cpu-share or --seconds, or raise --connections';
  return [
    { holds: isOffered, text: `offered ${times.toFixed(2)} times the peak (target: ${offerTimesMin} or more)${fix}` },
    {
      holds: kept >= keptShareMin,
      text: `accepted ${(kept * 100).toFixed(0)} % of the peak under overload (target: ${keptShareMin * 100} % or more)`,
    },
    { holds: elections === 0, text: `${elections} elections or leader transfers under overload (target: 0)` },
    { holds: failed === 0, text: `${failed} reads or submissions of users failed under overload (target: 0)` },
  ];
}

function lastMinuteVerdict(kept: number): Verdict {
  const { keptShareMin } = targets.overload;
  const text = `accepted ${(kept * 100).toFixed(0)} % of it in the last minute (target: ${keptShareMin * 100} % or more)`;
  return { holds: kept >= keptShareMin, text };
}

/**
 * Measures one or more cluster sizes, of this checkout and optionally of another one.
 *
 * The clusters of both run at the same time and are loaded in alternating rounds, so that a change in the machine's speed affects both.
 */
import { processTreeCost, totalCost } from '../../drill/harness/processes.ts';
import { pause } from '../../drill/harness/wait.ts';
import { withCpuQuota } from '../measure/cgroups.ts';
import type { RunningServer } from '../peers/server.ts';
import { clusterLoad, warmUpByCount } from '../scenarios/cluster-load.ts';
import { alternate, type Round } from '../scenarios/round.ts';
import { serverLabel } from '../scenarios/servers.ts';
import type { Settings } from '../settings.ts';
import { type MailboxPlace, placeRound, type RoleSample, rotations, sharesOf } from './roles.ts';
import { runRoundAt, tailMs, withSlowedServer } from './slow-clock.ts';

/** A source tree of Ringpost. */
export interface Checkout {
  readonly directory: string;
  /** Its name in the report. */
  readonly version: string;
  /** True for the checkout of `--compare`. */
  readonly isBaseline: boolean;
}

export interface MeasuredCluster extends Omit<Checkout, 'directory'> {
  readonly nodes: number;
  readonly label: string;
  /** Until all shards were fully replicated; for a single node, until it was ready. */
  readonly startMs: number;
  /** The CPU quota of each node, in cores; null without one. */
  readonly cpuShare: number | null;
  /** Below 1 in an emulation. Rates and times, except `startMs`, are then those of the slowed clock. */
  readonly clockSpeed: number;
  /** Cores that each node uses without load. */
  readonly idleCores: number;
  /** Rounds with sessions on all nodes and recipients on all shards. */
  readonly rounds: readonly Round[];
  /** Empty for fewer than three nodes. */
  readonly roleSamples: readonly RoleSample[];
}

interface Cluster {
  readonly nodes: number;
  readonly checkout: Checkout;
  readonly server: RunningServer;
}

type Progress = (text: string) => void;

const idleMs = 3_000;

/** @param settings `nodes` has the sizes to measure together, and `sessions` the sessions per node */
export function measureSizes(
  settings: Settings,
  checkouts: readonly Checkout[],
  cpuShare: number | null,
  progress: Progress,
): Promise<MeasuredCluster[]> {
  const wanted = settings.nodes.flatMap((nodes) => checkouts.map((checkout) => ({ nodes, checkout })));
  const start = (running: readonly Cluster[]): Promise<MeasuredCluster[]> => {
    if (running.length === wanted.length) return measure(settings, running, cpuShare, progress);

    const { nodes, checkout } = wanted[running.length]!;
    progress(`starting ${checkout.version}`);
    const use = (server: RunningServer): Promise<MeasuredCluster[]> => start([...running, { nodes, checkout, server }]);
    return withSlowedServer({ ...settings, nodes: [nodes] }, checkout.directory, clockSpeedOf(settings, cpuShare), use);
  };
  return start([]);
}

async function measure(
  settings: Settings,
  clusters: readonly Cluster[],
  cpuShare: number | null,
  progress: Progress,
): Promise<MeasuredCluster[]> {
  const load = clusterLoad(settings);
  const servers = clusters.map(({ server }) => server);
  const clockSpeed = clockSpeedOf(settings, cpuShare);
  for (const [nodes, alike] of Map.groupBy(clusters, ({ nodes }) => nodes)) {
    const ofSize = alike.map(({ server }) => server);
    await warmUpByCount(settings, ofSize, load.sessions * nodes, progress);
  }
  await pause(tailMs / clockSpeed);

  const places = new Map<Cluster, readonly MailboxPlace[]>();
  const placed = clusters.filter(({ nodes }) => settings.measuresRoles && nodes >= rotations);
  for (const cluster of placed) places.set(cluster, (await cluster.server.mailboxes?.()) ?? []);

  const pids = servers.flatMap(({ rootPids }) => rootPids);
  return withCpuQuota(pids, cpuShare, async () => {
    const rounds = await inTurns(clusters, 'round', settings.rounds, progress, ({ server, nodes }) =>
      runRoundAt(clockSpeed, server, { ...load, sessions: load.sessions * nodes }),
    );
    const samples = await inTurns(placed, 'placed round', rotations, progress, (cluster, rotation) =>
      placedRound(settings, cluster.server, places.get(cluster)!, rotation, clockSpeed),
    );
    const idleCores = await Promise.all(servers.map((server) => idleCoresOf(server, clockSpeed)));
    return clusters.map((cluster, at) => {
      const { nodes, checkout, server } = cluster;
      return {
        ...{ version: checkout.version, isBaseline: checkout.isBaseline, nodes, label: serverLabel(server) },
        ...{ startMs: server.startMs, cpuShare, clockSpeed, idleCores: idleCores[at] as number },
        ...{ rounds: rounds.get(cluster)!, roleSamples: samples.get(cluster)?.flat() ?? [] },
      };
    });
  });
}

/** The checkouts take turns. All clusters of one checkout run each round at the same time. */
async function inTurns<T>(
  clusters: readonly Cluster[],
  what: string,
  count: number,
  progress: Progress,
  run: (cluster: Cluster, round: number) => Promise<T>,
): Promise<Map<Cluster, T[]>> {
  const results = new Map(clusters.map((cluster): [Cluster, T[]] => [cluster, []]));
  const cases = Array.from(
    Map.groupBy(clusters, ({ checkout }) => checkout),
    ([{ version }, together]) =>
      async () => {
        const round = results.get(together[0]!)!.length;
        progress(`${version}: ${what} ${round + 1} of ${count}`);
        await Promise.all(together.map(async (cluster) => results.get(cluster)!.push(await run(cluster, round))));
      },
  );
  await alternate(count, cases);
  return results;
}

const clockSpeedOf = ({ slowsClock }: Settings, cpuShare: number | null): number => (slowsClock ? (cpuShare ?? 1) : 1);

/** Returns no samples if the roles are not known, because no recipient fits or a leader changed. */
async function placedRound(
  settings: Settings,
  server: RunningServer,
  places: readonly MailboxPlace[],
  rotation: number,
  clockSpeed: number,
): Promise<RoleSample[]> {
  const { nodes = [] } = server;
  const names = nodes.map(({ name }) => name);
  const { edges, recipients } = placeRound(names, places, rotation);
  if (recipients.length === 0) return [];
  const load = clusterLoad(settings);
  const round = await runRoundAt(clockSpeed, server, {
    ...load,
    ...{ pick: 'round-robin', seconds: load.seconds / 2, sessions: load.sessions * edges.length },
    ports: nodes.filter(({ name }) => edges.includes(name)).map(({ smtpPort }) => smtpPort),
    recipients: recipients.map(({ address }) => address),
  });
  if (round.elections > 0) return [];
  return round.nodes.map(({ name, mails, cpuUsPerMail, coreUsPerMail }) => ({
    shares: sharesOf(name, mails, recipients, round.mails),
    cpuUsPerMail,
    coreUsPerMail,
  }));
}

async function idleCoresOf({ rootPids }: RunningServer, clockSpeed: number): Promise<number> {
  const cpuMs = (): number => totalCost(rootPids.map(processTreeCost)).cpuMs;
  const before = cpuMs();
  await pause(idleMs / clockSpeed);
  return (cpuMs() - before) / idleMs / rootPids.length;
}

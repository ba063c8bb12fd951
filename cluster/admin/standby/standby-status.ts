/** Combines the reports of the standby nodes into the cluster's recovery point, its problems and its status lines. Pure. */
import type { NodeId } from '../../../runtime/base/ids.ts';
import { formatCount, formatPlural, formatTime } from '../../../runtime/cli/units.ts';
import type { StandbyReport } from '../../standby/standby-report.ts';
import { formatSpan } from '../status/format.ts';
import { nodeProblem, type Problem } from '../status/problem.ts';
import type { ClusterReport } from '../status/report.ts';

/** The figures are null while the node is down or has not answered. */
export interface StandbyNode {
  readonly id: NodeId;
  readonly alive: boolean;
  readonly shards: number | null;
  readonly missingShards: number | null;
  readonly recoveryPointMs: number | null;
  readonly lagMs: number | null;
  readonly lagEntries: number | null;
}

export interface StandbyStatus {
  /** True if every shard has a recovery point on a standby that answered. Otherwise the figures are null. */
  readonly isComplete: boolean;
  readonly recoveryPoint: string | null;
  readonly recoveryPointMs: number | null;
  readonly lagMs: number | null;
  readonly lagEntries: number | null;
  readonly nodes: readonly StandbyNode[];
}

/** A healthy standby reports about 3 s, and a failover in the main region adds a few more. */
export const lagMsWarn = 15_000;

const standbysOf = ({ map }: ClusterReport): NodeId[] =>
  map?.nodes.filter(({ isStandby, state }) => isStandby === true && state !== 'removed').map(({ id }) => id) ?? [];

function reportOf(report: ClusterReport, node: NodeId): StandbyReport | null {
  if (node === report.self.id) return report.standby ?? null;
  return report.surveys?.find((survey) => survey.node === node)?.health?.standby ?? null;
}

const lagOf = ({ nowMs }: StandbyReport, pointMs: number): number => Math.max(0, nowMs - pointMs);

export function standbyStatusOf(report: ClusterReport): StandbyStatus {
  const ids = standbysOf(report);
  const reports = ids.flatMap((id) => reportOf(report, id) ?? []);
  const nodes = ids.map((id): StandbyNode => {
    const own = reportOf(report, id);
    const recoveryPointMs = own?.recoveryPointMs ?? null;
    return {
      id,
      alive: id === report.self.id || report.peers.some((peer) => peer.id === id && peer.status === 'alive'),
      shards: own?.shards ?? null,
      missingShards: own?.missingShards ?? null,
      recoveryPointMs,
      lagMs: own === null || recoveryPointMs === null ? null : lagOf(own, recoveryPointMs),
      lagEntries: own?.lagEntries ?? null,
    };
  });
  // A shard that moves between standbys is on two of them, and a promotion would use the better replica.
  const best = Array.from({ length: report.shardCount + 1 }, (_, shard) => {
    const held = reports.flatMap((each) => {
      const pointMs = each.points[shard] ?? null;
      return pointMs === null ? [] : [{ pointMs, lagMs: lagOf(each, pointMs) }];
    });
    return held.sort((a, b) => b.pointMs - a.pointMs).slice(0, 1);
  }).flat();
  if (best.length <= report.shardCount) {
    return { isComplete: false, recoveryPoint: null, recoveryPointMs: null, lagMs: null, lagEntries: null, nodes };
  }
  const recoveryPointMs = Math.min(...best.map(({ pointMs }) => pointMs));
  return {
    isComplete: true,
    recoveryPoint: formatTime(recoveryPointMs),
    recoveryPointMs,
    lagMs: Math.max(...best.map(({ lagMs }) => lagMs)),
    lagEntries: reports.reduce((sum, { lagEntries }) => sum + lagEntries, 0),
    nodes,
  };
}

/** A standby that is down or does not answer has a problem of its own (`nodeDown`, `nodeUnanswered`). */
export function standbyProblems(report: ClusterReport): Problem[] {
  return standbysOf(report).flatMap((id): Problem[] => {
    const own = reportOf(report, id);
    const fix = `wait for it to catch up; if "ringpost standby status" shows no progress, check the log and the free space of ${id}`;
    if (own === null || own.shards === 0) {
      return awaitsShards(report, id)
        ? [nodeProblem('standbyIncomplete', id, `standby ${id} has no shards yet`, fix)]
        : [];
    }
    if (own.recoveryPointMs === null) {
      const text =
        own.missingShards > 0
          ? `standby ${id} lacks ${formatCount(own.missingShards)} of its ${formatPlural(own.shards, 'shard')}`
          : `standby ${id} has no recovery point yet`;
      return [nodeProblem('standbyIncomplete', id, text, fix)];
    }
    const lagMs = lagOf(own, own.recoveryPointMs);
    if (lagMs < lagMsWarn) return [];
    const text = `standby ${id} is ${formatSpan(lagMs)} behind: promoting it may lose data accepted since ${formatTime(own.recoveryPointMs)}`;
    return [{ ...nodeProblem('standbyLagging', id, text, lagFix(id, own)), lagMs }];
  });
}

/** A new standby answers, but reports no shards until it has the cluster map that assigns them. One that leaves gets none. */
function awaitsShards({ self, map, surveys }: ClusterReport, id: NodeId): boolean {
  const hasAnswered = id === self.id || surveys?.some((survey) => survey.node === id && survey.hasAnswered) === true;
  return hasAnswered && map?.nodes.find((node) => node.id === id)?.state === 'member';
}

const lagFix = (id: NodeId, { shardsWithNotices, lagEntries }: StandbyReport): string =>
  shardsWithNotices > 0 && lagEntries === 0
    ? 'accepted data is waiting to move between shards: fix the other problems that "ringpost cluster status" shows, such as a full disk'
    : `check that all shards have a leader, then the link between the regions, and the disk and load of ${id}`;

export function recoveryPointText({ recoveryPoint, lagMs, lagEntries }: StandbyStatus): string {
  if (recoveryPoint === null || lagMs === null) return 'no recovery point: not every shard is on a standby that is up';
  return `recovery point ${recoveryPoint} · lag ${formatSpan(lagMs)} · ${entriesText(lagEntries ?? 0)} behind`;
}

export const entriesText = (count: number): string => `${formatCount(count)} ${count === 1 ? 'entry' : 'entries'}`;

/** The line of the status screen, if the cluster has a standby. */
export function standbyLines(report: ClusterReport): string[] {
  const status = standbyStatusOf(report);
  return status.nodes.length === 0 ? [] : [`  standby   ${recoveryPointText(status)}`];
}

/** The backup part of `ringpost status` and `ringpost cluster status`. Without a schedule it shows ages, but never a problem. */
import { minuteMs } from '../../../runtime/base/durations.ts';
import { problemOf } from '../../../runtime/base/errors.ts';
import { formatDuration, formatTime } from '../../../runtime/cli/units.ts';
import type { BackupOverview, BackupStatus, ClusterView } from '../../../runtime/node/backup-port.ts';
import type { ClusterProblem } from '../../../runtime/node/cluster-port.ts';
import { backupSetting, planOf, type Settings } from './plan.ts';
import type { Job, Plan, ScheduleState } from './protocol.ts';
import { dueMs, jobs, progressUnder, recordFor } from './timetable.ts';

const jobNames = { create: 'backup', verify: 'test restore', prune: 'prune' } as const;
const failureCodes = { create: 'backupFailed', verify: 'backupVerifyFailed', prune: 'backupPruneFailed' } as const;

const finding = (code: string, what: string, fix: string, nodes: readonly string[] = []): ClusterProblem => ({
  code,
  what,
  cure: fix,
  nodes,
  shards: [],
});

/** @param state null if it cannot be read */
export function backupStatus(
  settings: Settings,
  cluster: ClusterView,
  state: ScheduleState | null,
  nowMs: number,
): BackupStatus {
  const plan = planOf(settings, cluster.generation);
  if (!cluster.isFeatureOn) {
    const what = 'scheduled backups do not run until every node supports them';
    const warnings = plan === null ? [] : [finding('backupNeedsUpgrade', what, 'upgrade the remaining nodes')];
    return { summary: null, line: 'not available until every node is upgraded', problems: [], warnings };
  }
  if (state === null)
    return { summary: null, line: 'unknown: the schedule did not answer', problems: [], warnings: [] };
  const summary = summaryOf(state, plan, nowMs);
  if (plan === null) return { summary, line: lineOf(summary, null, nowMs), problems: [], warnings: [] };
  const line = lineOf(summary, plan, nowMs) + (backupSetting(settings, 'keyFile') === '' ? ' · not encrypted' : '');
  return {
    summary,
    line,
    problems: [...unknownNode(plan, cluster), ...failedJobs(summary), ...overdueJobs(summary, plan)],
    warnings: unsharedDirectory(settings, plan, cluster),
  };
}

function summaryOf(state: ScheduleState, plan: Plan | null, nowMs: number): BackupOverview {
  // A manual backup to another target says nothing about the scheduled one.
  const target = plan?.target ?? state.backups[0]?.target ?? state.verifies[0]?.target ?? null;
  const backup = recordFor(state.backups, target ?? '');
  const verify = recordFor(state.verifies, target ?? '');
  const moment = (atMs: number) => ({ at: formatTime(atMs), ageMs: Math.max(0, nowMs - atMs) });
  const records = {
    target,
    lastBackup: backup === null ? null : { id: backup.id, ...moment(backup.startedMs) },
    lastVerify: verify === null ? null : { id: verify.id, ...moment(verify.finishedMs) },
  };
  if (plan === null)
    return { isScheduled: false, ...records, nextBackupAt: null, running: null, overdue: [], failures: [] };

  const progress = progressUnder(state, plan, nowMs);
  const { lease, sinceMs } = progress;
  // A job needs time to run, so it is overdue only after half an interval more.
  const isOverdue = (lastMs: number, everyMs: number): boolean =>
    everyMs > 0 && nowMs > Math.max(lastMs, sinceMs) + everyMs + Math.max(everyMs / 2, minuteMs);
  const isPlanned = (job: Job): boolean => ({ create: true, verify: plan.verifyEveryMs > 0, prune: plan.prunes })[job];
  return {
    isScheduled: true,
    ...records,
    nextBackupAt: formatTime(Math.max(nowMs, dueMs('create', state, progress, plan))),
    running:
      lease === null || lease.expiresMs <= nowMs
        ? null
        : { job: lease.job, node: lease.node, ...moment(lease.startedMs) },
    overdue: [
      ...(isOverdue(backup?.startedMs ?? 0, plan.everyMs) ? ['create'] : []),
      ...(backup !== null && isOverdue(verify?.finishedMs ?? 0, plan.verifyEveryMs) ? ['verify'] : []),
    ],
    failures: jobs.filter(isPlanned).flatMap((job) => {
      const failure = progress.failures[job];
      if (failure === undefined) return [];
      const { node, count, error, atMs } = failure;
      return [{ job, node, count, error, ...moment(atMs) }];
    }),
  };
}

function lineOf(
  { lastBackup, lastVerify, running, nextBackupAt }: BackupOverview,
  plan: Plan | null,
  nowMs: number,
): string {
  const ages = [
    lastBackup === null ? 'none yet' : `last ${formatDuration(lastBackup.ageMs)} ago`,
    ...(lastVerify !== null ? [`verified ${formatDuration(lastVerify.ageMs)} ago`] : []),
    ...(lastVerify === null && lastBackup !== null ? ['never verified'] : []),
  ].join(' · ');
  if (plan === null || nextBackupAt === null) return `${ages} · no schedule`;
  if (running === null) return `${ages} · next in ${formatDuration(Date.parse(nextBackupAt) - nowMs)}`;
  return `${ages} · ${jobNames[running.job]} running on ${running.node} for ${formatDuration(running.ageMs)}`;
}

function failedJobs({ failures }: BackupOverview): ClusterProblem[] {
  return failures.map(({ job, node, count, error, ageMs }) => {
    const when = `${formatDuration(ageMs)} ago${count > 1 ? ` (${count} times in a row)` : ''}`;
    const what = `the scheduled ${jobNames[job]} failed on ${node} ${when}: ${problemOf(error)} [${error.code}]`;
    return finding(failureCodes[job], what, error.fix ?? `run "ringpost backup ${job}" on ${node}`, [node]);
  });
}

function overdueJobs({ overdue, lastBackup, lastVerify }: BackupOverview, plan: Plan): ClusterProblem[] {
  const cases = [
    { job: 'create', code: 'backupOverdue', last: lastBackup, everyMs: plan.everyMs },
    { job: 'verify', code: 'backupVerifyOverdue', last: lastVerify, everyMs: plan.verifyEveryMs },
  ] as const;
  return cases
    .filter(({ job }) => overdue.includes(job))
    .map(({ job, code, last, everyMs }) => {
      const age = last === null ? 'none has finished yet' : `the last was ${formatDuration(last.ageMs)} ago`;
      const what = `a ${jobNames[job]} is due every ${formatDuration(everyMs)}, but ${age}`;
      const where = plan.node === null ? '' : ` on ${plan.node}, the only node that runs the schedule`;
      return finding(code, what, `run "ringpost backup ${job}"${where}, and check the log for failed jobs`);
    });
}

function unknownNode({ node }: Plan, { runners }: ClusterView): ClusterProblem[] {
  if (node === null || runners.includes(node)) return [];
  const what = `no backups run, because backup.node is ${node}, which is a witness or not a member of the cluster`;
  return [finding('backupNodeUnknown', what, `run "ringpost set backup.node NODE" with one of ${runners.join(', ')}`)];
}

function unsharedDirectory(settings: Settings, { target }: Plan, { runners }: ClusterView): ClusterProblem[] {
  if (target.startsWith('s3://') || runners.length < 2 || backupSetting(settings, 'node') !== '') return [];
  const what = `any node may run the backup, so backups are scattered over the nodes unless they share the directory ${target}`;
  const fix = 'run "ringpost set backup.node NODE", or "ringpost set backup.node any" if the directory is shared';
  return [finding('backupNodeNotSet', what, fix)];
}

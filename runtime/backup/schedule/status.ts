/** The backup part of `ringpost status` and `ringpost cluster status`. Without a schedule it shows ages, but never a problem. */
import { hourMs, minuteMs } from '../../base/durations.ts';
import { isStandalone } from '../../base/embedding.ts';
import { problemOf } from '../../base/errors.ts';
import { formatDuration, formatTime } from '../../cli/units.ts';
import { backupKeysFolder, type BackupOverview, type BackupStatus, type ClusterView } from '../../node/backup-port.ts';
import type { ClusterProblem } from '../../node/cluster-port.ts';
import { backupSetting, planOf, type Settings, areTargetsEqual } from './plan.ts';
import { type Job, type Plan, type ScheduleState, settingPrefixes, type TargetName } from './protocol.ts';
import { dueMs, jobs, progressUnder, recordFor, withoutFutureTimes } from './timetable.ts';

const jobNames = { create: 'backup', verify: 'test restore', prune: 'prune' } as const;
const failureCodes = { create: 'backupFailed', verify: 'backupVerifyFailed', prune: 'backupPruneFailed' } as const;
/** These errors show whether a target is encrypted. */
const encryptionByError: Readonly<Record<string, boolean>> = {
  backupNotEncrypted: false,
  backupKeyMissing: true,
  backupKeyWrong: true,
};

/** A change of `backup.node` alone would choose a node without the key. */
const giveKey = 'open Backups in the console of the node that is to make them, and choose “Check the saved key”';

const finding = (code: string, what: string, fix: string, nodes: readonly string[] = []): ClusterProblem => ({
  code,
  what,
  cure: fix,
  nodes,
  shards: [],
});

const commandOf = (job: Job, which: TargetName): string =>
  `"ringpost backup ${job}${which === 'second' ? ' --second' : ''}"`;

const setNode = (which: TargetName, value: string): string =>
  isStandalone()
    ? `"ringpost set ${settingPrefixes[which]}node ${value}"`
    : `startNode with { 'backup.node': '${value}' } in config`;

const agoOf = ({ at, ageMs }: { readonly at: string; readonly ageMs: number }): string =>
  Date.parse(at) === 0 ? 'at an unknown time (a clock was wrong)' : `${formatDuration(ageMs)} ago`;

/** @param states null if it cannot be read */
export function backupStatus(
  settings: Settings,
  cluster: ClusterView,
  states: Readonly<Record<TargetName, ScheduleState | null>>,
  nowMs: number,
): BackupStatus {
  const first = statusOf('first', settings, cluster, states.first, nowMs);
  if (backupSetting(settings, 'second', 'target') === '') return first;
  const { problems, warnings, ...second } = statusOf('second', settings, cluster, states.second, nowMs);
  const ofSecond = (found: ClusterProblem): ClusterProblem => ({
    ...found,
    code: found.code.replace(/^backup/, 'secondBackup'),
    what: `second backup target: ${found.what}`,
  });
  const equal = finding(
    'backupTargetsEqual',
    'no backups run, because it is the same place as the first',
    'set backup.second.target to another place, or to none',
  );
  return {
    ...first,
    second,
    problems: [...first.problems, ...(areTargetsEqual(settings) ? [equal] : problems).map(ofSecond)],
    warnings: [...first.warnings, ...warnings.map(ofSecond)],
  };
}

function statusOf(
  which: TargetName,
  settings: Settings,
  cluster: ClusterView,
  state: ScheduleState | null,
  nowMs: number,
): BackupStatus {
  const plan = planOf(settings, cluster.generation, which);
  if (!cluster.isFeatureOn) {
    const what = 'scheduled backups do not run until every node supports them';
    const warnings = plan === null ? [] : [finding('backupNeedsUpgrade', what, 'upgrade the remaining nodes')];
    return { summary: null, line: 'not available until every node is upgraded', problems: [], warnings };
  }
  if (state === null)
    return { summary: null, line: 'unknown: the schedule did not answer', problems: [], warnings: [] };
  const summary = summaryOf(withoutFutureTimes(state, nowMs), plan, nowMs);
  const hasKey = backupSetting(settings, which, 'keyFile') !== '';
  const line = lineOf(summary, plan, nowMs) + encryptionOf(summary, hasKey);
  if (plan === null) return { summary, line, problems: [], warnings: [] };

  const hasConsoleKey = backupSetting(settings, which, 'keyFile').includes(`/${backupKeysFolder}/`);
  return {
    summary,
    line,
    problems: [
      ...unknownNode(which, plan, cluster).map((found) => (hasConsoleKey ? { ...found, cure: giveKey } : found)),
      ...keyMismatch(which, summary, hasKey),
      ...failedJobs(which, summary),
      ...overdueJobs(which, summary, plan).map((found) =>
        hasConsoleKey ? { ...found, cure: `${found.cure}. If the node with the key is lost, ${giveKey}` } : found,
      ),
    ],
    warnings: unsharedDirectory(which, settings, plan, cluster),
  };
}

function summaryOf(state: ScheduleState, plan: Plan | null, nowMs: number): BackupOverview {
  // A manual backup to another target says nothing about the scheduled one.
  const target = plan?.target ?? state.backups[0]?.target ?? state.verifies[0]?.target ?? null;
  const backup = recordFor(state.backups, target ?? '');
  const verify = recordFor(state.verifies, target ?? '');
  const moment = (atMs: number) => ({ at: formatTime(atMs), ageMs: Math.max(0, nowMs - atMs) });
  const failure = state.progress?.target === target ? state.progress.failures.create : undefined;
  const records = {
    target,
    isEncrypted: encryptionByError[failure?.error.code ?? ''] ?? backup?.isEncrypted ?? null,
    lastBackup: backup === null ? null : { id: backup.id, ...moment(backup.startedMs) },
    lastVerify: verify === null ? null : { id: verify.id, ...moment(verify.finishedMs) },
  };
  if (plan === null)
    return { isScheduled: false, ...records, nextBackupAt: null, running: null, overdue: [], failures: [] };

  const progress = progressUnder(state, plan, nowMs);
  const { lease, sinceMs } = progress;
  // A test restore, or the daily backup that reads every row, can outlast a short interval.
  const isWorking = lease !== null && lease.expiresMs > nowMs && Object.keys(progress.failures).length === 0;
  // A job needs time to run, so it is overdue only after half an interval more.
  const isOverdue = (lastMs: number, everyMs: number): boolean =>
    everyMs > 0 && nowMs > Math.max(lastMs, sinceMs) + everyMs + Math.max(everyMs / 2, isWorking ? hourMs : minuteMs);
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
    lastBackup === null ? 'none yet' : `last ${agoOf(lastBackup)}`,
    ...(lastVerify !== null ? [`verified ${agoOf(lastVerify)}`] : []),
    ...(lastVerify === null && lastBackup !== null ? ['never verified'] : []),
  ].join(' · ');
  if (plan === null || nextBackupAt === null) return `${ages} · no schedule`;
  if (running === null) return `${ages} · next in ${formatDuration(Date.parse(nextBackupAt) - nowMs)}`;
  return `${ages} · ${jobNames[running.job]} running on ${running.node} for ${formatDuration(running.ageMs)}`;
}

function encryptionOf({ isEncrypted, isScheduled }: BackupOverview, hasKey: boolean): string {
  if (isEncrypted !== null) return isEncrypted ? ' · encrypted' : ' · not encrypted';
  if (!isScheduled) return '';
  return hasKey ? ' · encryption not confirmed yet' : ' · not encrypted';
}

/** A target is encrypted or not from its first backup on, so a later change of the key setting stops the backups. */
function keyMismatch(which: TargetName, { target, isEncrypted }: BackupOverview, hasKey: boolean): ClusterProblem[] {
  if (isEncrypted === null || isEncrypted === hasKey) return [];
  const prefix = settingPrefixes[which];
  const state = hasKey ? 'not encrypted, but a key is set' : 'encrypted, but no key is set';
  const fix = hasKey
    ? `set ${prefix}target to a new, empty place and then delete the unencrypted backups, or set ${prefix}keyFile to none`
    : `set ${prefix}keyFile to the key of these backups`;
  return [
    finding(
      'backupKeyMismatch',
      `the backups at ${target} are ${state}, so no further backup can be written there`,
      fix,
    ),
  ];
}

function failedJobs(which: TargetName, { failures }: BackupOverview): ClusterProblem[] {
  return failures.map(({ job, node, count, error, ageMs }) => {
    const when = `${formatDuration(ageMs)} ago${count > 1 ? ` (${count} times in a row)` : ''}`;
    const what = `the scheduled ${jobNames[job]} failed on ${node} ${when}: ${problemOf(error)} [${error.code}]`;
    const fix = error.fix ?? `run ${commandOf(job, which)} on ${node}`;
    const hint = which === 'second' ? ' (The settings of this target are backup.second.*)' : '';
    if (error.code !== 'backupTargetShared') return finding(failureCodes[job], what, fix + hint, [node]);
    const claim = which === 'second' ? fix.replace('--claim', '--claim --second') : fix;
    return finding('backupTargetShared', what, claim, [node]);
  });
}

function overdueJobs(
  which: TargetName,
  { overdue, lastBackup, lastVerify }: BackupOverview,
  plan: Plan,
): ClusterProblem[] {
  const cases = [
    { job: 'create', code: 'backupOverdue', last: lastBackup, everyMs: plan.everyMs },
    { job: 'verify', code: 'backupVerifyOverdue', last: lastVerify, everyMs: plan.verifyEveryMs },
  ] as const;
  return cases
    .filter(({ job }) => overdue.includes(job))
    .map(({ job, code, last, everyMs }) => {
      const age = last === null ? 'none has finished yet' : `the last was ${agoOf(last)}`;
      const what = `a ${jobNames[job]} is due every ${formatDuration(everyMs)}, but ${age}`;
      const where = plan.node === null ? '' : ` on ${plan.node}, the only node that runs the schedule`;
      return finding(code, what, `run ${commandOf(job, which)}${where}, and check the log for failed jobs`);
    });
}

function unknownNode(which: TargetName, { node }: Plan, { runners }: ClusterView): ClusterProblem[] {
  if (node === null || runners.includes(node)) return [];
  const what = `no backups run, because ${settingPrefixes[which]}node is ${node}, which is a witness or not a member of the cluster`;
  return [finding('backupNodeUnknown', what, `run ${setNode(which, 'NODE')} with one of ${runners.join(', ')}`)];
}

function unsharedDirectory(
  which: TargetName,
  settings: Settings,
  { target }: Plan,
  { runners }: ClusterView,
): ClusterProblem[] {
  if (target.startsWith('s3://') || runners.length < 2 || backupSetting(settings, which, 'node') !== '') return [];
  const what = `any node may run the backup, so backups are scattered over the nodes unless they share the directory ${target}`;
  const fix = `run ${setNode(which, 'NODE')}, or ${setNode(which, 'any')} if the directory is shared`;
  return [finding('backupNodeNotSet', what, fix)];
}

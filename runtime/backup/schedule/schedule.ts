/**
 * The backup schedule actor. At most one lease exists at a time, so a job runs on one node, and the lease survives failover.
 *
 * Leaves to others: asking for jobs and running them (`runner.ts`), and keeping manual commands apart (the lock at the target).
 */
import type { ActorKind, Turn, View } from '../../actor/actor.ts';
import { type ErrorData, tryLater } from '../../base/errors.ts';
import { type CommandTable, runCommand } from '../../actor/command-table.ts';
import { isExpired, newLease, renewedLease } from '../../actor/lease.ts';
import { noOrigins, type Origins, withOrigins } from './origins.ts';
import {
  type BackupRecord,
  backupSchedules,
  type Job,
  type Lease,
  leaseMs,
  type Progress,
  type Run,
  type SavedKey,
  type ScheduleAnswers,
  type ScheduleCommand,
  type ScheduleProtocol,
  type ScheduleState,
  type VerifyRecord,
} from './protocol.ts';
import { dueMs, jobs, progressUnder, pruneRestMs, recordFor, withoutFutureTimes } from './timetable.ts';

const stateKey = ['state'];
const runsKey = ['runs'];
const savedKeysKey = ['savedKeys'];
const originsKey = ['origins'];
const targetsMax = 8;
const runsMax = 30;

const storedState = (view: View): ScheduleState =>
  view.get<ScheduleState>(stateKey) ?? { backups: [], verifies: [], progress: null };

const stateOf = (view: View): ScheduleState => withoutFutureTimes(storedState(view), view.nowMs);

const runsOf = (view: View): readonly Run[] => view.get<readonly Run[]>(runsKey) ?? [];

const savedKeysOf = (view: View): readonly SavedKey[] => view.get<readonly SavedKey[]>(savedKeysKey) ?? [];

const originsOf = (view: View): Origins => view.get<Origins>(originsKey) ?? noOrigins;

function addRun(turn: Turn, run: Omit<Run, 'finishedMs'>): void {
  turn.put(runsKey, [{ ...run, finishedMs: turn.nowMs }, ...runsOf(turn)].slice(0, runsMax));
}

const commands: CommandTable<Turn, ScheduleCommand, ScheduleAnswers> = {
  // A time in the future, from a machine with a wrong clock, would suspend the schedule.
  recordBackup(turn, { backup }) {
    const startedMs = Math.min(backup.startedMs, turn.nowMs);
    turn.put(stateKey, withBackup(stateOf(turn), { ...backup, startedMs, finishedMs: turn.nowMs }));
    addRun(turn, { job: 'create', target: backup.target, backupId: backup.id, startedMs, error: null });
    return null;
  },

  recordVerify(turn, { verify }) {
    turn.put(stateKey, withVerify(stateOf(turn), { ...verify, finishedMs: turn.nowMs }));
    const { progress } = stateOf(turn);
    const isScheduled = progress?.lease?.job === 'verify' && progress.target === verify.target;
    const startedMs = isScheduled ? progress.lease.startedMs : null;
    addRun(turn, { job: 'verify', target: verify.target, backupId: verify.id, startedMs, error: null });
    return null;
  },

  recordSavedKey(turn, { key }) {
    turn.put(savedKeysKey, [key, ...savedKeysOf(turn).filter(({ path }) => path !== key.path)].slice(0, targetsMax));
    return null;
  },

  recordOrigins(turn, added) {
    turn.put(originsKey, withOrigins(originsOf(turn), added));
    return null;
  },

  claim(turn, { node, plan }) {
    const { nowMs } = turn;
    const stored = storedState(turn);
    const state = withoutFutureTimes(stored, nowMs);
    const progress = withoutExpiredLease(state, progressUnder(state, plan, nowMs), nowMs);
    const mayRun = progress.lease === null && (plan.node ?? node) === node;
    const job = mayRun ? jobs.find((each) => dueMs(each, state, progress, plan) <= nowMs) : undefined;
    if (job === undefined) {
      if (progress !== stored.progress) turn.put(stateKey, { ...state, progress });
      return null;
    }
    const { settingsHash } = plan;
    const lease: Lease = { ...newLease(turn, node, leaseMs), job, startedMs: nowMs, settingsHash };
    turn.put(stateKey, { ...state, progress: { ...progress, lease } });
    return lease;
  },

  renew(turn, { lease: id }) {
    const state = stateOf(turn);
    const { progress } = state;
    if (progress?.lease?.id !== id) return false;
    const lease = renewedLease(progress.lease, turn.nowMs, leaseMs);
    turn.put(stateKey, { ...state, progress: { ...progress, lease } });
    return true;
  },

  finish(turn, { lease: id, outcome }) {
    const state = stateOf(turn);
    if (state.progress?.lease?.id !== id) return null;
    const { lease } = state.progress;
    const progress = { ...state.progress, lease: null };
    const run = { job: lease.job, target: progress.target, startedMs: lease.startedMs };
    if (outcome.kind === 'failed') addRun(turn, { ...run, backupId: null, error: outcome.error });
    if (outcome.kind === 'done') {
      if (!hasRecorded(state, progress, lease))
        addRun(turn, { ...run, backupId: outcome.backupId || null, error: null });
      turn.put(stateKey, withSuccess(state, progress, lease, outcome.backupId, turn.nowMs));
    } else {
      const next = outcome.kind === 'failed' ? withFailure(progress, lease, outcome.error, turn.nowMs) : progress;
      turn.put(stateKey, { ...state, progress: next });
    }
    return null;
  },
};

const queries: CommandTable<View, ScheduleProtocol['query'], ScheduleAnswers> = {
  state: (view) => ({ state: storedState(view), nowMs: view.nowMs, runs: runsOf(view), savedKeys: savedKeysOf(view) }),
  origins: originsOf,
};

export const schedule: ActorKind<ScheduleProtocol> = {
  kind: backupSchedules.first.kind,
  rowVersion: 1,
  needsOnlyMajority: () => true,
  command: (turn, command) => runCommand(commands, turn, command),
  query: (view, query) => runCommand(queries, view, query),
};

function withoutExpiredLease(state: ScheduleState, progress: Progress, nowMs: number): Progress {
  const { lease } = progress;
  if (lease === null || !isExpired(lease, nowMs)) return progress;
  // The node may have died between the end of the job and its report.
  if (hasRecorded(state, progress, lease)) {
    return { ...progress, lease: null, isPruneDue: progress.isPruneDue || lease.job === 'create' };
  }
  const error = tryLater('backupJobInterrupted', {
    problem: 'The node that ran the job stopped responding.',
    fix: 'check that node. The job is repeated automatically.',
  });
  return withFailure({ ...progress, lease: null }, lease, error.data, nowMs);
}

/** True if the command of the job has recorded its own success. */
function hasRecorded(state: ScheduleState, { target }: Progress, { job, startedMs }: Lease): boolean {
  const records: readonly VerifyRecord[] = { create: state.backups, verify: state.verifies, prune: [] }[job];
  return (recordFor(records, target)?.finishedMs ?? 0) > startedMs;
}

function withSuccess(state: ScheduleState, progress: Progress, lease: Lease, id: string, nowMs: number): ScheduleState {
  const { job, startedMs } = lease;
  const { target } = progress;
  const isPruneDue = job === 'verify' ? progress.isPruneDue : job === 'create';
  const rest = job === 'prune' ? { pruneNotBeforeMs: nowMs + pruneRestMs(nowMs - startedMs) } : {};
  const next = withoutFailure({ ...state, progress: { ...progress, ...rest, isPruneDue } }, job, target);
  if (job === 'prune') return next;
  const record = { target, id, finishedMs: nowMs };
  if (job === 'verify') return withVerify(next, record);
  // Only the record of the command says whether the backup is encrypted.
  return withBackup(next, { ...state.backups.find((each) => each.id === id), ...record, startedMs });
}

function withFailure(progress: Progress, { job, node, settingsHash }: Lease, error: ErrorData, atMs: number): Progress {
  const count = (progress.failures[job]?.count ?? 0) + 1;
  return { ...progress, failures: { ...progress.failures, [job]: { node, atMs, count, error, settingsHash } } };
}

function withoutFailure(state: ScheduleState, job: Job, target: string): ScheduleState {
  const { progress } = state;
  if (progress?.target !== target) return state;
  const failures = Object.fromEntries(Object.entries(progress.failures).filter(([name]) => name !== job));
  return { ...state, progress: { ...progress, failures } };
}

const withBackup = (state: ScheduleState, backup: BackupRecord): ScheduleState =>
  withoutFailure({ ...state, backups: withRecord(state, state.backups, backup) }, 'create', backup.target);

const withVerify = (state: ScheduleState, verify: VerifyRecord): ScheduleState =>
  withoutFailure({ ...state, verifies: withRecord(state, state.verifies, verify) }, 'verify', verify.target);

/** Manual backups to many other targets do not displace the record of the scheduled one. */
function withRecord<T extends VerifyRecord>({ progress }: ScheduleState, records: readonly T[], record: T): T[] {
  const all = [record, ...records.filter(({ target }) => target !== record.target)];
  return all.filter(({ target }, index) => index < targetsMax || target === progress?.target);
}

/**
 * The backup schedule actor: it decides when a job is due, leases it to one node, and records the latest backup and verified restore.
 * There is one for each of the two targets. Nodes without the backup feature do not know it.
 */
import { type ActorRef, defineActor } from '../../actor/actor.ts';
import type { StoredLease } from '../../actor/lease.ts';
import type { ErrorData } from '../../base/errors.ts';
import { discardWarning } from './keep-policy.ts';
import type { NewOrigins, Origins } from './origins.ts';

/** A job that is not renewed for this long is given to another node. */
export const leaseMs = 30_000;

/** The `ringpost backup` command that a job runs. */
export type Job = 'create' | 'verify' | 'prune';

/** The first target has the settings `backup.*`, and the second has `backup.second.*`. */
export type TargetName = 'first' | 'second';

export const settingPrefixes = { first: 'backup.', second: 'backup.second.' } as const;

/** The settings of the second target that follow the first while their value is `same`. Locations and credentials never do. */
export const inheritedSettings: readonly string[] = ['every', 'at', 'verifyEvery', 'keep', 'keyFile', 'rate'];

/** Returns the value that applies to a target. @param name a key without its prefix */
export function targetSetting(valueOf: (key: string) => string | undefined, which: TargetName, name: string): string {
  const own = valueOf(settingPrefixes[which] + name);
  return (own === 'same' && inheritedSettings.includes(name) ? valueOf(settingPrefixes.first + name) : own) ?? '';
}

/** Returns a warning for each target whose policy removes its frequent backups. @param valueOf gives the settings after a change */
export function keepWarnings(valueOf: (key: string) => string | undefined): string[] {
  const hasOwn = ['every', 'keep'].some((name) => (valueOf(settingPrefixes.second + name) ?? 'same') !== 'same');
  return (hasOwn ? (['first', 'second'] as const) : (['first'] as const)).flatMap((which) => {
    const everyMs = Number(targetSetting(valueOf, which, 'every'));
    return discardWarning(settingPrefixes[which], everyMs, targetSetting(valueOf, which, 'keep')) ?? [];
  });
}

/** The schedule, as a node reads it from the settings and the cluster map. */
export interface Plan {
  readonly target: string;
  readonly everyMs: number;
  /** The value of `backup.at`, if it is set. */
  readonly at?: string;
  /** 0 means never. */
  readonly verifyEveryMs: number;
  readonly prunes: boolean;
  /** The only node that may run jobs, or null for any. */
  readonly node: string | null;
  readonly generation: number;
  /** Changes with the backup settings, so that a failed job is retried as soon as they are corrected. */
  readonly settingsHash: string;
}

export interface BackupRecord {
  /** The `location` of the object store. */
  readonly target: string;
  readonly id: string;
  /** A time is 0 once it was found to be in the future. */
  readonly startedMs: number;
  readonly finishedMs: number;
  /** Absent if the command did not report it, as in version 0.1.0. */
  readonly isEncrypted?: boolean | undefined;
}

export interface VerifyRecord {
  /** The `location` of the object store. */
  readonly target: string;
  /** The backup that was restored. */
  readonly id: string;
  readonly finishedMs: number;
}

export interface Lease extends StoredLease {
  readonly job: Job;
  readonly startedMs: number;
  readonly settingsHash: string;
}

export interface Failure {
  readonly node: string;
  readonly atMs: number;
  /** Failures in a row, including this one. */
  readonly count: number;
  readonly error: ErrorData;
  readonly settingsHash: string;
}

/** The progress of the schedule for one target in one cluster generation. */
export interface Progress {
  readonly target: string;
  readonly generation: number;
  readonly sinceMs: number;
  /** No job starts before this time. */
  readonly notBeforeMs: number;
  readonly lease: Lease | null;
  /** The last failure of each job, until that job succeeds. */
  readonly failures: Readonly<Partial<Record<Job, Failure>>>;
  readonly isPruneDue: boolean;
  /** The end of the rest after the last prune. */
  readonly pruneNotBeforeMs?: number;
}

export interface ScheduleState {
  /** The latest of each recently used target, newest first. */
  readonly backups: readonly BackupRecord[];
  readonly verifies: readonly VerifyRecord[];
  /** Null until a schedule has been set. */
  readonly progress: Progress | null;
}

/** A finished job, manual or scheduled. Only the schedule reports failures and prunes. */
export interface Run {
  readonly job: Job;
  readonly target: string;
  /** The backup that was created or verified. */
  readonly backupId: string | null;
  /** Null if the command did not report its start. */
  readonly startedMs: number | null;
  readonly finishedMs: number;
  readonly error: ErrorData | null;
}

export type JobOutcome =
  /** `backupId` is the backup that the job created or verified. */
  | { readonly kind: 'done'; readonly backupId: string }
  | { readonly kind: 'failed'; readonly error: ErrorData }
  /** The node stopped the job, which is due again at once. */
  | { readonly kind: 'stopped' };

/** A key of which an admin has shown a copy. */
export interface SavedKey {
  readonly path: string;
  /** A hash of the key. */
  readonly id: string;
}

export type ScheduleCommand =
  /** The actor of the first target keeps these for both. Needs the level 0.3.0. */
  | { readonly kind: 'recordSavedKey'; readonly key: SavedKey }
  /** Sent to the actor with the key `origins`. Needs the level 0.4.0, like its query. */
  | ({ readonly kind: 'recordOrigins' } & NewOrigins)
  /** Sent for every complete backup, manual or scheduled. */
  | { readonly kind: 'recordBackup'; readonly backup: BackupRecord }
  /** Sent for every test restore that found no damage, manual or scheduled. */
  | { readonly kind: 'recordVerify'; readonly verify: VerifyRecord }
  /** Adopts the plan, and answers with a lease if a job is due that the node may run. */
  | { readonly kind: 'claim'; readonly node: string; readonly plan: Plan }
  /** Answers false if the lease is lost. */
  | { readonly kind: 'renew'; readonly lease: string }
  /** Ignored if the lease has been given to another node. */
  | { readonly kind: 'finish'; readonly lease: string; readonly outcome: JobOutcome };

export interface ScheduleAnswers {
  recordSavedKey: null;
  recordOrigins: null;
  origins: Origins;
  recordBackup: null;
  recordVerify: null;
  claim: Lease | null;
  renew: boolean;
  finish: null;
  /** `runs` has the latest runs, newest first. An older leader neither records nor returns them. */
  state: {
    readonly state: ScheduleState;
    readonly nowMs: number;
    readonly runs?: readonly Run[];
    readonly savedKeys?: readonly SavedKey[];
  };
}

export interface ScheduleProtocol {
  command: ScheduleCommand;
  query: { readonly kind: 'state' } | { readonly kind: 'origins' };
  notice: never;
  answers: ScheduleAnswers;
}

const schedules = defineActor<ScheduleProtocol>('backup-schedule');

export const backupSchedules: Readonly<Record<TargetName, ActorRef<ScheduleProtocol>>> = {
  first: schedules.ref('cluster'),
  second: schedules.ref('second'),
};

export interface TaskProgress {
  readonly done: number;
  /** The unit of `done`. */
  readonly noun: string;
  readonly share: number | null;
}

/** The value of `backup.node` that says that all nodes see the same target directory. */
export const anyNode = 'any';

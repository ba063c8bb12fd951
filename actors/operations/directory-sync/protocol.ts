/** The schedule of the LDAP sync: its lease, the run that an operator has asked for, and the reports of the latest runs. */
import { type ActorRef, defineActor } from '../../../runtime/actor/actor.ts';
import type { StoredLease } from '../../../runtime/actor/lease.ts';
import { hourMs, minuteMs } from '../../../runtime/base/durations.ts';
import { type ErrorData, tryLater } from '../../../runtime/base/errors.ts';
import { backoffMs } from '../../../runtime/base/waiting.ts';
import { coreMethod } from '../../../runtime/threads/core-method.ts';

export const leaseMs = 15_000;
/** The lists of a report are cut. Its counts are complete. */
export const listedMax = { changes: 500, problems: 100 } as const;
/** The number of failed runs in a row from which the status warns and the alert fires. */
export const failuresMin = 3;
/** A request that no node has taken by then is discarded, so that a restore does not bring back an old confirmation. */
export const requestMsMax = hourMs;

export interface RunOptions {
  readonly isDryRun: boolean;
  /** The addresses of the local accounts and groups that the directory may take over. */
  readonly takeOver: readonly string[] | 'all';
  /** The number of losses that an operator has confirmed. A run with more is subject to the guard again. */
  readonly confirm: number;
  /** The ids of the waiting changes that an operator has confirmed. It needs the release level 0.3.0. */
  readonly confirmedIds?: readonly string[];
}

/** What a run would take away. */
export interface Losses {
  /** People who would be disabled, because they are disabled in the directory or missing from it. */
  readonly people: number;
  /** Groups that would lose all members. */
  readonly groups: number;
  /** People and groups that would lose aliases. Like the next two, it is absent if there are none. */
  readonly aliases?: number;
  /** People who would get an address of another person. */
  readonly addresses?: number;
  /** People whose new quota would leave little or no space. */
  readonly quotas?: number;
}

export const lossCount = ({ people, groups, aliases = 0, addresses = 0, quotas = 0 }: Losses): number =>
  people + groups + aliases + addresses + quotas;

export interface RunProgress {
  readonly phase: 'reading' | 'people' | 'groups';
  readonly done: number;
  /** Null while reading. */
  readonly total: number | null;
}

export interface Run {
  readonly id: string;
  readonly options: RunOptions;
  /** The operator who asked for it. Null for a scheduled run. */
  readonly requestedBy: string | null;
  readonly requestedMs: number;
}

export interface Lease extends StoredLease {
  readonly run: Run;
  readonly startedMs: number;
  readonly progress: RunProgress;
}

export interface Counts {
  /** The entries in the listing. */
  readonly listed: number;
  readonly added: number;
  readonly changed: number;
  /** Disabled people, or groups that are no longer listed. */
  readonly removed: number;
  /** Entries with a problem. */
  readonly skipped: number;
}

export interface Change {
  readonly address: string;
  readonly what: string;
}

export interface Problem {
  /** An address, or the name of an entry that has none. */
  readonly subject: string;
  readonly code: string;
  readonly what: string;
  readonly fix: string;
}

export interface RunResult {
  /** `stopped`: `losses` wait for a confirmation. `failed`: see `error`. */
  readonly outcome: 'done' | 'stopped' | 'failed';
  readonly error: ErrorData | null;
  readonly losses: Losses;
  readonly people: Counts;
  readonly groups: Counts;
  /** For a dry run, or a stopped one without `waiting`, the changes that it would make. */
  readonly changes: readonly Change[];
  /** Both are absent in a report of version 0.2. */
  readonly waiting?: readonly Change[];
  readonly notes?: readonly Problem[];
  readonly problems: readonly Problem[];
}

export interface RunReport extends Run, RunResult {
  readonly node: string;
  readonly startedMs: number;
  readonly finishedMs: number;
}

export interface SyncState {
  /** A run that waits for a node. */
  readonly requested: Run | null;
  readonly lease: Lease | null;
  /** The latest run that was not a dry run. */
  readonly last: Omit<RunReport, 'changes' | 'problems' | 'waiting' | 'notes'> | null;
  readonly lastSuccessMs: number | null;
  /** Runs in a row that have failed. */
  readonly failures: number;
  /** Set from a run that the guard has stopped until one is done. */
  readonly stopped: Losses | null;
}

export type SyncCommand =
  | { readonly kind: 'request'; readonly options: RunOptions; readonly requestedBy: string }
  /** @param intervalMs 0 if there is no schedule */
  | { readonly kind: 'claim'; readonly node: string; readonly intervalMs: number }
  | { readonly kind: 'renew'; readonly lease: string; readonly progress: RunProgress }
  | { readonly kind: 'finish'; readonly lease: string; readonly result: RunResult };

export type SyncQuery = { readonly kind: 'state' } | { readonly kind: 'report'; readonly id: string };

export interface SyncAnswers {
  readonly request: Run;
  readonly claim: Lease | null;
  readonly renew: boolean;
  readonly finish: null;
  readonly state: SyncState & { readonly nowMs: number };
  /** Null unless it is the latest scheduled, requested or dry run that has ended. */
  readonly report: RunReport | null;
}

export interface SyncProtocol {
  readonly command: SyncCommand;
  readonly query: SyncQuery;
  readonly notice: never;
  readonly answers: SyncAnswers;
}

export const directorySync: ActorRef<SyncProtocol> = defineActor<SyncProtocol>('directory-sync').ref('ldap');

/** Calls to the runner of this node. */
export const syncPort = {
  wake: coreMethod<void, void>('directorySyncWake'),
  /** From the thread of a run. */
  tell: coreMethod<RunUpdate, void>('directorySyncTell'),
};

export type RunUpdate = { readonly progress: RunProgress } | { readonly result: RunResult };

export const noCounts: Counts = { listed: 0, added: 0, changed: 0, removed: 0, skipped: 0 };

export function failedResult(error: ErrorData): RunResult {
  const losses = { people: 0, groups: 0 };
  return { outcome: 'failed', error, losses, people: noCounts, groups: noCounts, changes: [], problems: [] };
}

export const interruptedResult = (node: string): RunResult =>
  failedResult(
    tryLater('directorySyncInterrupted', {
      problem: `The sync on ${node} was interrupted.`,
      fix: 'run "ringpost directory sync", or wait for the next run. It continues where this one ended.',
    }).data,
  );

/** Returns the time until the next scheduled run. A failed run is repeated sooner. */
export function dueInMs({ last, failures }: SyncState, intervalMs: number, nowMs: number): number {
  if (intervalMs === 0) return Infinity;
  // A clock that was ahead must not suspend the schedule.
  if (last === null || last.finishedMs > nowMs + minuteMs) return 0;
  const waitMs = failures === 0 ? intervalMs : backoffMs(minuteMs, failures - 1, intervalMs);
  return Math.max(0, last.finishedMs + waitMs - nowMs);
}

/**
 * The contract between the year and what the office does in it. After `setUp`, each month has these steps:
 *
 * 1. The clocks of all nodes jump ahead by `monthMs`, and the cluster accepts the new time.
 * 2. `begin`: the users pause, and there is no fault. People join, leave and return only here.
 * 3. `work`: the users work, and a fault is injected. All activities run at once.
 * 4. The users pause, the cluster recovers, and the mail is compared with the model.
 * 5. `check`.
 *
 * After the last month come `finish`, the restore of the last backup on new nodes, and `check` once more.
 * A step reports differences with `place.report`. An error that it throws fails the drill, but the year goes on.
 */
import { dayMs } from '../../../runtime/base/durations.ts';
import type { Admin } from '../admin.ts';
import type { ClusterStage } from '../stage-cluster.ts';
import type { Workplace } from '../workplace.ts';

export const monthMs: number = 31 * dayMs;
/** Retention deletes the mail of people at this age, so the amount of mail is steady from the fourth month on. */
export const mailKeptMs: number = 80 * dayMs;

export interface Year {
  /** The process of the first member runs from the set-up until after `finish`. */
  readonly stage: ClusterStage;
  /**
   * `place.people()` work here now. Those of the kind `local` stay all year, with the same address.
   * The mail model ignores a message that has no number of `mails.ts` in its subject, unless it is a bounce.
   */
  readonly place: Workplace;
  readonly admin: Admin;
  /** The length of the run. */
  readonly months: number;
  /** From 1 to `months`, and 0 during the set-up. */
  readonly month: number;
  /** The time of the nodes. `Date.now()` is months ahead, because the year ends today. */
  nowMs(): number;
  /** Makes a node return its unused memory, as it does when it is idle. */
  rest(pid: number): Promise<void>;
}

/** Returns this month's third of the steps, so that each quarter has them all. A run of less than a year has all in each month. */
export function dueThisMonth<Step>({ month, months }: Year, steps: readonly Step[]): Step[] {
  return steps.filter((_, at) => months < 12 || Math.floor((3 * at) / steps.length) === (month - 1) % 3);
}

export interface Activity {
  /** The first people exist, and there is no fault. */
  setUp?(): Promise<void>;
  begin?(): Promise<void>;
  /** Any request may fail or lose its reply: see `place.retry`. The users own `Mailbox.session` meanwhile. */
  work?(): Promise<void>;
  /** It must be repeatable. */
  check?(): Promise<void>;
  finish?(): Promise<void>;
  /** Rows for the report. A count of 0 fails a run of twelve months. */
  counts?(): Readonly<Record<string, number>>;
}

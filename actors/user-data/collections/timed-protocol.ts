/** The part of `protocol.ts` for the work that timers start: reminders, and the refresh of subscribed calendars (feeds). */
import { hourMs, minuteMs } from '../../../runtime/base/durations.ts';

export const remindersPerDayMax = 200;

export const feedLimits = {
  perAccount: 20,
  /** For all feeds of an account together. They use no quota. */
  storedBytes: 64 * 1024 * 1024,
  refreshMs: 3 * hourMs,
  pauseMsMin: minuteMs,
} as const;

/** The feed whose source is the account's own address books. It needs the level 0.4.0. */
export const birthdayCalendar = { type: 'calendar', name: 'ringpost-birthdays' } as const;

export interface FeedStatus {
  readonly url: string;
  /** The last fetch whose result was stored. */
  readonly refreshedMs: number | null;
  readonly error: string | null;
}

/** The headers of a conditional request. */
export type Validators = Readonly<Record<string, string>>;

export interface FeedTask {
  readonly kind: 'refreshFeed';
  readonly name: string;
  readonly validators: Validators;
}

export interface ReminderTask {
  readonly kind: 'remind';
  readonly uid: string;
  readonly atMs: number;
  readonly by: 'notification' | 'mail';
  /** The ids of the push subscriptions that have got it. */
  readonly reached: readonly string[];
}

export type TimedTask = FeedTask | ReminderTask | { readonly kind: 'checkAlarms' };

/** One version of an item with alarms. */
export interface AlarmedItem {
  readonly collectionId: number;
  readonly digest: string;
  readonly seq: number;
}

export interface DueAlarms {
  /** The earliest time that it can be. */
  readonly nowMs: number;
  readonly zone: string | null;
  /** The alarms before `fromMs` have been handled. */
  readonly items: readonly (AlarmedItem & {
    readonly calendar: string;
    readonly text: string;
    readonly fromMs: number;
  })[];
}

export interface CheckedItem extends AlarmedItem {
  /** When to check it again. Null if it has no further alarm. */
  readonly nextMs: number | null;
  readonly reminders: readonly ReminderTask[];
}

export interface ReminderTerms {
  readonly zone: string | null;
  /** The time of the last restore. The original cluster may have sent earlier reminders. */
  readonly notBeforeMs: number;
}

export type TimedCommand =
  | { readonly kind: 'setReminderZone'; readonly zone: string }
  /** Stores the reminders as tasks. It skips items that have changed, and all if the zone has. */
  | { readonly kind: 'settleAlarms'; readonly zone: string | null; readonly items: readonly CheckedItem[] }
  | { readonly kind: 'refreshFeed'; readonly name: string }
  /** `validators` is null if the fetch has failed. */
  | {
      readonly kind: 'settleFeed';
      readonly name: string;
      readonly validators: Validators | null;
      readonly error: string | null;
    };

export type TimedQuery = { readonly kind: 'dueAlarms' } | { readonly kind: 'reminderTerms' };

export interface TimedAnswers {
  setReminderZone: null;
  /** `dropped` counts the reminders above the daily limit. */
  settleAlarms: { readonly dropped: number };
  refreshFeed: null;
  settleFeed: null;
  dueAlarms: DueAlarms;
  reminderTerms: ReminderTerms;
}

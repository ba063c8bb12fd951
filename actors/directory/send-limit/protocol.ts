/**
 * The send limit actor counts the outside recipients of one account over the last day, and its queued and scheduled mail.
 * Its key is the account id. Everything about that backlog needs the release level 0.2.0.
 */
import { type ActorRef, defineActor } from '../../../runtime/actor/actor.ts';

export const periods = ['hour', 'day'] as const;
export type Period = (typeof periods)[number];

/** Recipients per period. In a limit, 0 means unlimited. */
export type PerPeriod = Readonly<Record<Period, number>>;

export const limitKeys = { hour: 'sending.recipientsPerHourMax', day: 'sending.recipientsPerDayMax' } as const;

/** The highest limit. */
export const recipientsMax = 100_000_000;

/** Returns the limits of an account: its own, or else those of the settings. */
export function limitsOf(own: Partial<PerPeriod> | undefined, setting: (key: string) => string): PerPeriod {
  return { hour: own?.hour ?? Number(setting(limitKeys.hour)), day: own?.day ?? Number(setting(limitKeys.day)) };
}

export type BacklogPlace = 'queued' | 'scheduled';

export interface Amount {
  readonly count: number;
  readonly bytes: number;
}

export const noAmount: Amount = { count: 0, bytes: 0 };

export const backlogKeys = {
  queued: { count: 'sending.queuedEntriesMax', bytes: 'sending.queuedBytesMax' },
  scheduled: { count: 'sending.scheduledMessagesMax', bytes: 'sending.scheduledBytesMax' },
} as const;

/** The rows of an actor that sends `waiting` (`actors/delivery/account-backlog.ts`). */
export const totalKey = (accountId: string) => ['o', accountId];
export const unreportedKey = (accountId: string) => ['n', accountId];

export interface Backlog extends Readonly<Record<BacklogPlace, Amount>> {
  /** Mail that was accepted up to this time is held instead of being attempted. */
  readonly holdsUpToMs?: number;
  /** Applies after a release, and only to forwards: scheduled mail of others may still name the target that an intruder set. */
  readonly holdsForwardsUpToMs?: number;
  /** The same while the account is suspended. */
  readonly pausesForwardsUpToMs?: number;
}

export type SendLimitCommand =
  /**
   * Counts a message, unless that would exceed a limit. A message with the `fingerprint` of a recent one is a client's retry, and is
   * allowed a few times without being counted again.
   */
  | {
      readonly kind: 'charge';
      readonly recipients: number;
      readonly fingerprint: string | null;
      readonly limits: PerPeriod;
    }
  /** Sets `Backlog.holdsUpToMs` to now. */
  | { readonly kind: 'holdAccepted' }
  /** Moves `Backlog.holdsUpToMs` to `holdsForwardsUpToMs`. */
  | { readonly kind: 'releaseAccepted' }
  /** Sets `Backlog.pausesForwardsUpToMs` to now, or clears it. Needs the level 0.3.0. */
  | { readonly kind: 'pauseForwards'; readonly isPaused: boolean }
  /** Forgets what was sent, and the backlog. Each source reports its total again when that changes. */
  | { readonly kind: 'reset' };

export type SendLimitQuery = { readonly kind: 'usage' } | { readonly kind: 'backlog' };

export interface SendLimitAnswers {
  charge: { readonly exceeded: null } | { readonly exceeded: Period; readonly retryAfterMs: number };
  reset: Record<string, never>;
  usage: PerPeriod;
  holdAccepted: Record<string, never>;
  releaseAccepted: Record<string, never>;
  pauseForwards: Record<string, never>;
  backlog: Backlog;
}

export interface SendLimitProtocol {
  command: SendLimitCommand;
  query: SendLimitQuery;
  /** The account's present total in one queue or one partition of the scheduled mail, whose key is `source`. */
  notice: { readonly kind: 'waiting'; readonly place: BacklogPlace; readonly source: string; readonly amount: Amount };
  answers: SendLimitAnswers;
}

export const sendLimits = defineActor<SendLimitProtocol>('send-limit');

/** Counts what an account forwards for senders without an account. It is separate, so that they cannot block the account's own mail. */
export const inboundLimitOf = (accountId: string): ActorRef<SendLimitProtocol> =>
  sendLimits.ref(`${accountId}/inbound`);

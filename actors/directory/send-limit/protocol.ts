/** The send limit actor counts the outside recipients of one account over the last day. Its key is the account id. */
import { defineActor } from '../../../runtime/actor/actor.ts';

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
  /** Forgets what was sent. */
  | { readonly kind: 'reset' };

export type SendLimitQuery = { readonly kind: 'usage' };

export interface SendLimitAnswers {
  charge: { readonly exceeded: null } | { readonly exceeded: Period; readonly retryAfterMs: number };
  reset: Record<string, never>;
  usage: PerPeriod;
}

export interface SendLimitProtocol {
  command: SendLimitCommand;
  query: SendLimitQuery;
  notice: never;
  answers: SendLimitAnswers;
}

export const sendLimits = defineActor<SendLimitProtocol>('send-limit');

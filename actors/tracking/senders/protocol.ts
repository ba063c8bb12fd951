/**
 * The protocol of the senders actor, which keeps the bounce and complaint rates of all senders of tracked mail, and pauses them.
 *
 * There is one such actor. Each partition of the event log reports its totals every few seconds, so its load does not grow with
 * the number of messages.
 */
import { defineActor } from '../../../runtime/actor/actor.ts';
import type { PauseRule } from '../../mail/outcome.ts';

export interface SenderCounts {
  readonly accepted: number;
  /** Recipients that were delivered or bounced by the queue. Rates are relative to this. */
  readonly finished: number;
  readonly hardBounces: number;
  readonly complaints: number;
}

export interface SenderName {
  /** `Tracking.sender`. */
  readonly sender: string;
  /** The address of the account, if the sender is one. */
  readonly account: string | null;
}

export interface Pause {
  readonly atMs: number;
  readonly cause: 'bounceRate' | 'complaintRate' | 'operator';
  /** The rate that caused it; null for an operator's pause. */
  readonly percent: number | null;
}

export interface SenderState extends SenderName {
  /** Of the last 24 hours. */
  readonly counts: SenderCounts;
  /** Since the last resume, if that was within these hours. */
  readonly bouncePercent: number;
  readonly complaintPercent: number;
  readonly pause: Pause | null;
}

export type SendersNotice = {
  readonly kind: 'count';
  readonly totals: readonly (SenderName & { readonly counts: SenderCounts })[];
  readonly rule: PauseRule;
};

export type SendersCommand =
  | ({ readonly kind: 'pause' } & SenderName)
  /** The rates start again from zero, or the next report would pause the sender again. */
  | { readonly kind: 'resume'; readonly sender: string };

export type SendersQuery =
  /** Null for a sender without recent mail that is not paused. */
  | { readonly kind: 'sender'; readonly sender: string }
  | { readonly kind: 'list'; readonly after: string | null; readonly limit: number; readonly isPausedOnly: boolean };

export interface SendersAnswers {
  pause: { readonly changed: boolean };
  resume: { readonly changed: boolean };
  sender: SenderState | null;
  list: { readonly senders: readonly SenderState[]; readonly next: string | null };
}

export interface SendersProtocol {
  command: SendersCommand;
  query: SendersQuery;
  notice: SendersNotice;
  answers: SendersAnswers;
}

export const senders = defineActor<SendersProtocol>('senders').ref('all');

export const noCounts: SenderCounts = { accepted: 0, finished: 0, hardBounces: 0, complaints: 0 };

export const addCounts = (a: SenderCounts, b: SenderCounts): SenderCounts => ({
  accepted: a.accepted + b.accepted,
  finished: a.finished + b.finished,
  hardBounces: a.hardBounces + b.hardBounces,
  complaints: a.complaints + b.complaints,
});

/**
 * The adaptive rate limit of a site: a throttling reply halves the rate, which then doubles every 30 seconds.
 *
 * The current limit is a function of the head row and the time, so it needs no timer and survives a failover. It never exceeds the
 * configured limit. `wake.ts` enforces it.
 */
import { classifyReply } from '../../mail/bounce/classify-reply.ts';
import type { AttemptResult, DeliveryPolicy } from './protocol.ts';
import type { Queue } from './queue.ts';
import type { HeadRow } from './rows.ts';

/** Replies within this time answer attempts that began at the old rate, so they do not halve it again. */
const settleMs = 5_000;
const doublingMs = 30_000;
/** The slow-down ends this long after the last halving. */
const slowdownMsMax = 600_000;
const perMinuteMin = 6;
/** A quiet domain counts as having sent at this rate, so that one reply does not delay ordinary mail. */
const measuredPerMinuteMin = 120;
/** Time constant of the moving average of the attempts. */
const averageMs = 10_000;

/** True if a server answered 4xx and asked for less mail or fewer connections. */
export function isThrottled({ recipients }: AttemptResult): boolean {
  return recipients.some((reply) => {
    // RFC 5321 §4.5.3.1.10: this limits the recipients of one transaction, not the rate.
    const isRecipientLimit = reply.enhanced === '4.5.3' || (reply.code === 452 && recipients.length > 1);
    return reply.code >= 400 && reply.code < 500 && !isRecipientLimit && classifyReply(reply).class === 'rateLimited';
  });
}

/** Returns the reduced limit, or null if only the configured limit applies. */
export function slowedPerMinute({ slowdown }: HeadRow, policy: DeliveryPolicy, nowMs: number): number | null {
  if (slowdown === undefined || policy.slowsDown !== true || nowMs - slowdown.atMs >= slowdownMsMax) return null;
  const perMinute = slowdown.perMinute * 2 ** (Math.max(0, nowMs - slowdown.atMs - settleMs) / doublingMs);
  return policy.perMinute > 0 && perMinute >= policy.perMinute ? null : perMinute;
}

/** Returns the limit that applies now; 0 means no limit. */
export function perMinuteNow(head: HeadRow, policy: DeliveryPolicy, nowMs: number): number {
  return slowedPerMinute(head, policy, nowMs) ?? policy.perMinute;
}

function recentAttempts({ recent }: HeadRow, nowMs: number): number {
  return recent === undefined ? 0 : recent.attempts * Math.exp(Math.min(0, recent.atMs - nowMs) / averageMs);
}

/** Measures the rate, because a site without a configured limit has nothing else to halve. Negative for unused permits. */
export function countAttempts({ head, turn }: Queue, policy: DeliveryPolicy, attempts: number): void {
  if (policy.slowsDown !== true || attempts === 0) return;
  head.recent = { atMs: turn.nowMs, attempts: Math.max(0, recentAttempts(head, turn.nowMs) + attempts) };
  if (slowedPerMinute(head, policy, turn.nowMs) === null) delete head.slowdown;
}

export function slowDown({ head, turn }: Queue, policy: DeliveryPolicy): void {
  const { nowMs } = turn;
  if (policy.slowsDown !== true || (head.slowdown !== undefined && nowMs - head.slowdown.atMs < settleMs)) return;
  const measured = Math.max(measuredPerMinuteMin, (recentAttempts(head, nowMs) * 60_000) / averageMs);
  const limit = perMinuteNow(head, policy, nowMs) || Number.POSITIVE_INFINITY;
  const perMinute = Math.max(perMinuteMin, Math.min(limit, measured) / 2);
  if (slowedPerMinute(head, policy, nowMs) === null) {
    turn.record({ subject: `queue ${turn.key}`, kind: 'slowed', detail: { perMinute: Math.round(perMinute) } });
  }
  head.slowdown = { atMs: nowMs, perMinute };
}

/** Expires messages by age (RFC 5321 §4.5.4.1), and schedules retries. */
import { tellExpired } from './events.ts';
import { forgetMail } from './memory.ts';
import type { DeliveryPolicy, RecipientResult } from './protocol.ts';
import type { Item, Queue } from './queue.ts';
import { keptReplies, lastReplyOf } from './replies.ts';
import { report } from './reports.ts';
import { keepUndeliverable } from './undeliverable.ts';
import { recordRecipients } from './trace.ts';
import { isMixed } from './via.ts';
import { isFuture, type TimeRange } from '../../../runtime/base/time-range.ts';
import type { HeadRow } from './rows.ts';

/** One recipient's result. */
export interface Settled {
  readonly position: number;
  readonly result: RecipientResult;
  readonly mx: string;
}

/** @param attempts those made so far, at least one */
export function retryMs({ retryMs: schedule }: DeliveryPolicy, attempts: number): number {
  return schedule[Math.min(attempts, schedule.length) - 1] ?? 3_600_000;
}

/** Returns the time from which the age of a message counts. */
export function ageStartMs(
  time: TimeRange,
  { pauses = [] }: Pick<HeadRow, 'pauses'>,
  { row, state }: Omit<Item, 'id'>,
): number {
  const storedMs = state.ageFromMs ?? row.enqueuedMs;
  const startMs = isFuture(time, storedMs) ? (state.repairedMs ?? storedMs) : storedMs;
  return pauses.reduce((sum, [fromMs, toMs]) => sum + Math.max(0, toMs - Math.max(fromMs, startMs)), startMs);
}

export function isTooOld({ turn, head }: Queue, item: Item, { expireMs }: DeliveryPolicy): boolean {
  return turn.earliestMs - ageStartMs(turn, head, item) >= expireMs;
}

/**
 * The sender hears the last reply, or what was known last under a status of ours (RFC 3463 §3.5).
 * @param left those that are given up, where their results are at hand
 */
export function expire(queue: Queue, item: Item, left?: readonly Settled[]): void {
  if (item.row.message.isArchiveReport) return holdReport(queue, item, left);
  const results = left ?? lastWords(queue, item, 'failed', '4.4.7');
  const { row, state } = item;
  const expired = results.map(({ position }) => row.recipients[position]!);
  // An older leader kept only one recipient's reply, which must not appear in the line of another domain's recipient.
  const hasOwnReplies = left !== undefined || !isMixed(row.recipients);
  recordRecipients(queue, {
    kind: 'expired',
    itemId: item.id,
    message: row.message,
    recipients: expired,
    results: hasOwnReplies ? results.map(({ result }) => result) : undefined,
    detail: { attempts: state.attempts },
  });
  const failed = results.map((each): Settled => ({ ...each, result: { ...each.result, outcome: 'failed' } }));
  tellExpired(queue, item, results);
  report(queue, 'failure', item, failed);
  const positions = results.map(({ position }) => position);
  forgetMail(queue, item, positions);
  keepUndeliverable(queue, item, positions);
  queue.remove(item);
}

/**
 * Keeps an archive report that cannot be delivered until an operator releases or drops it. A release gives it a full lifetime.
 * @param left the results of the attempt that ends now
 */
export function holdReport(queue: Queue, item: Item, left?: readonly Settled[]): void {
  const { row, state } = item;
  const attempts = state.attempts + 1;
  queue.change(item, {
    state: 'held',
    dueMs: null,
    ageFromMs: queue.turn.latestMs,
    // The late result of an attempt in doubt still counts.
    ...(state.state === 'attempting' && { attempt: null }),
    ...(left && { attempts, left: left.map(({ position }) => position), ...keptReplies(left, attempts) }),
  });
  const recipients = queue.left(queue.item(item.id)!).map(([, recipient]) => recipient);
  recordRecipients(queue, {
    kind: 'held',
    itemId: item.id,
    message: row.message,
    recipients,
    detail: { by: 'policy' },
  });
}

/** Builds a result for each remaining recipient from its last reply. */
export function lastWords(
  queue: Queue,
  item: Item,
  outcome: 'deferred' | 'failed',
  enhanced: string,
): readonly Settled[] {
  return queue.left(item).map(([position, { address }]) => {
    const text = lastReplyOf(item.state, position) ?? 'no attempt reached a server';
    return { position, mx: '', result: { address, outcome, code: 0, enhanced, text } };
  });
}

/** One warning a mail (RFC 5321 §4.5.4.1 advises it after hours). Returns whether it was said by now. */
export function warnOfDelay(queue: Queue, item: Item, left: readonly Settled[], policy: DeliveryPolicy): boolean {
  const { delayWarnMs, expireMs } = policy;
  const startMs = ageStartMs(queue.turn, queue.head, item);
  if (item.state.isWarned || delayWarnMs === 0 || queue.turn.earliestMs - startMs < delayWarnMs) {
    return item.state.isWarned;
  }
  report(queue, 'delay', item, left, startMs + expireMs);
  return true;
}

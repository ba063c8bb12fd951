/**
 * The timer of a partition. It reports the totals of new events to the senders actor, and deletes the events that are too old or
 * too many. Counting here instead of at each event saves a row and a notice per message.
 */
import type { Turn } from '../../../runtime/actor/actor.ts';
import { listOf } from '../../mail/tracking.ts';
import { addCounts, noCounts, type SenderCounts, senders, type SendersNotice } from '../senders/protocol.ts';
import { deleteEntries, evict, type NumberedEntry } from './eviction.ts';
import { type LogPolicy, type Outcome, partitionCount } from './protocol.ts';
import { entryKey, type EntryRow, headKey, headOf, type HeadRow, outcomesOf, rowsPerTurnMax } from './rows.ts';
import { isFuture } from '../../../runtime/base/time-range.ts';

const timerName = 'housekeeping';
const countAfterMs = 2_000;
/** Old events are deleted in batches, at most this often. */
const trimStepMs = 60_000;

/** Applies until the first message has brought the settings, and pauses no sender. */
const firstPolicy: LogPolicy = {
  retentionMs: 7 * 24 * 3_600_000,
  eventsMax: Number.MAX_SAFE_INTEGER,
  pause: { bouncePercentMax: 0, complaintPercentMax: 0, recipientsMin: 0 },
};

/** Returns the head after making sure that the timer fires no later than `dueMs`. */
export function withTimer(turn: Turn, head: HeadRow, dueMs = turn.nowMs + countAfterMs): HeadRow {
  if (head.wakeMs !== null && head.wakeMs <= dueMs) return head;
  turn.setTimer(timerName, dueMs);
  return { ...head, wakeMs: dueMs };
}

export function keepHouse(turn: Turn): void {
  const before = headOf(turn);
  const policy = before.policy ?? firstPolicy;
  const counted = { ...before, wakeMs: null, countedSeq: count(turn, before, policy) };
  const { head: trimmed, nextMs, isBehind } = trim(turn, counted, policy);
  // Expired events go first.
  const { head, isMore } = isBehind
    ? { head: trimmed, isMore: true }
    : evict(turn, trimmed, Math.ceil(policy.eventsMax / partitionCount));
  if (head.stored < trimmed.stored) recordTotals(turn, { evicted: trimmed.stored - head.stored });
  const dueMs = isMore || head.countedSeq < head.lastSeq ? turn.nowMs + 1 : nextMs;
  turn.put(headKey, dueMs === null ? head : withTimer(turn, head, dueMs));
}

/** @returns the number of the last event that is counted */
function count(turn: Turn, { countedSeq, lastSeq }: HeadRow, { pause }: LogPolicy): number {
  const rows = turn.range<EntryRow>({ prefix: ['e'], from: entryKey(countedSeq), limit: rowsPerTurnMax });
  const totals = new Map<string, SendersNotice['totals'][number]>();
  const byType: Record<string, number> = {};
  for (const { value } of rows) {
    const outcomes = outcomesOf(value);
    for (const { type } of outcomes) byType[type] = (byType[type] ?? 0) + 1;
    const { sender, account = null } = value.mail.tracking;
    // A list suspends its bouncing members, and is never paused.
    if (listOf(sender) !== null) continue;
    const before = totals.get(sender)?.counts ?? noCounts;
    totals.set(sender, { sender, account, counts: outcomes.map(countsOf).reduce(addCounts, before) });
  }
  if (totals.size > 0) {
    turn.tell(senders, { kind: 'count', totals: [...totals.values()], rule: pause });
    recordTotals(turn, byType);
  }
  return rows.length < rowsPerTurnMax ? lastSeq : Number(rows.at(-1)!.key[1]);
}

/** For `metrics.ts`, which sees what committed turns record. */
function recordTotals(turn: Turn, detail: Readonly<Record<string, number>>): void {
  turn.record({ subject: `event log ${turn.key}`, kind: 'counted', detail });
}

function countsOf({ type, class: bounceClass, isLate, isSimulated }: Outcome): SenderCounts {
  if (isSimulated === true) return noCounts;
  return {
    accepted: Number(type === 'accepted'),
    // A late bounce follows a delivery, which has been counted.
    finished: Number(type === 'delivered' || (type === 'bounced' && isLate !== true)),
    hardBounces: Number(type === 'bounced' && bounceClass === 'hard'),
    complaints: Number(type === 'complained'),
  };
}

/** Deletes expired events. @returns the new head, when to continue (null if no event is left), and whether more may have expired */
function trim(
  turn: Turn,
  { aheadSinceMs = turn.latestMs, ...head }: HeadRow,
  policy: LogPolicy,
): { head: HeadRow; nextMs: number | null; isBehind: boolean } {
  const expired: NumberedEntry[] = [];
  // Most runs delete nothing, so the first read is of one row.
  for (const limit of [1, rowsPerTurnMax]) {
    const from = entryKey(expired.at(-1)?.[0] ?? head.trimmedSeq);
    for (const { key, value } of turn.range<EntryRow>({ prefix: ['e'], from, limit })) {
      const seq = Number(key[1]);
      const ahead = isFuture(turn, value.atMs) ? { aheadSinceMs } : null;
      const expiresMs = (ahead?.aheadSinceMs ?? value.atMs) + policy.retentionMs;
      if (seq > head.countedSeq || expiresMs > turn.earliestMs) {
        const nextMs = Math.max(expiresMs, turn.nowMs + trimStepMs);
        return { head: deleteEntries(turn, { ...head, ...ahead }, expired, 'expired'), nextMs, isBehind: false };
      }
      expired.push([seq, value]);
    }
  }
  const isBehind = expired.length > rowsPerTurnMax;
  return {
    head: deleteEntries(turn, isBehind ? { ...head, aheadSinceMs } : head, expired, 'expired'),
    nextMs: null,
    isBehind,
  };
}

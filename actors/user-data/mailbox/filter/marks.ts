/**
 * Remembers, each for its own period, the IDs of `duplicate` tests, the senders who got a vacation reply, and the messages that
 * were redirected. At `marksMax`, the mark that would expire first makes room for a new one.
 */
import type { Turn, View } from '../../../../runtime/actor/actor.ts';
import type { FilterQuery } from '../filter-protocol.ts';
import { findMailbox } from '../open-mailbox.ts';
import type { Key } from '../rows.ts';
import { markCountKey, markExpiryKey, markExpiryPrefix, markKey, type MarkRow } from './rows.ts';
import { isFuture, nextCheckMs } from '../../../../runtime/base/time-range.ts';

export const markTimer = 'marks';

const marksMax = 20_000;
const expiredPerTurnMax = 500;
/** Expired marks are ignored at once, so they can be deleted in batches. */
const expiryDelayMs = 3_600_000;

/** A client's resend must not see the marks of its own first attempt: the script could reject a message that was delivered. */
export function hasMark(view: View, key: string, fingerprint: string | null = null): boolean {
  const row = view.get<MarkRow>(markKey(key));
  if (row === undefined || isFuture(view, row[2] ?? 0)) return false;
  return row[0] > view.latestMs && (fingerprint === null || row[1] !== fingerprint);
}

export function filterMarks(
  view: View,
  { keys, fingerprint }: FilterQuery & { readonly kind: 'filterMarks' },
): readonly string[] {
  return keys.filter((key) => hasMark(view, key, fingerprint));
}

export function putMark(turn: Turn, key: string, periodMs: number, fingerprint: string | null): void {
  if (periodMs <= 0) return;
  const before = turn.get<MarkRow>(markKey(key));
  const count = turn.get<number>(markCountKey) ?? 0;
  const [first] = turn.range({ prefix: markExpiryPrefix, limit: 1 });
  if (before !== undefined) turn.delete(markExpiryKey(before[0], key));
  else if (count >= marksMax && first !== undefined) remove(turn, first.key);
  else turn.put(markCountKey, count + 1);
  const untilMs = Math.ceil(turn.latestMs + periodMs);
  turn.put(markKey(key), [untilMs, fingerprint, turn.latestMs] satisfies MarkRow);
  turn.put(markExpiryKey(untilMs, key), true);
  if (first === undefined || untilMs < Number(first.key[1])) turn.setTimer(markTimer, untilMs + expiryDelayMs);
}

/** Runs on `markTimer`. */
export function expireMarks(turn: Turn): void {
  if (findMailbox(turn) === null) return;
  const rows = turn.range({ prefix: markExpiryPrefix, limit: expiredPerTurnMax + 1 });
  const expired = rows.slice(0, expiredPerTurnMax).filter(({ key }) => Number(key[1]) <= turn.earliestMs);
  for (const { key } of expired) remove(turn, key);
  const next = rows[expired.length];
  if (next === undefined) return turn.delete(markCountKey);
  turn.put(markCountKey, (turn.get<number>(markCountKey) ?? 0) - expired.length);
  const dueMs = Number(next.key[1]);
  turn.setTimer(markTimer, dueMs <= turn.earliestMs ? turn.nowMs : nextCheckMs(turn, dueMs) + expiryDelayMs);
}

function remove(turn: Turn, expiryKey: Key): void {
  turn.delete(markKey(String(expiryKey[2])));
  turn.delete(expiryKey);
}

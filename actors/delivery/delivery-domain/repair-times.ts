/** Limits every wait of a queue to its longest regular length, after a clock has gone back. A page of rows takes one turn. */
import { minuteMs } from '../../../runtime/base/durations.ts';
import { isFuture, skewMsMax } from '../../../runtime/base/time-range.ts';
import { dropKeptMs, droppedNow } from './control.ts';
import { ageStartMs, retryMs } from './expiry.ts';
import type { Item, Queue } from './queue.ts';
import {
  type DialogueRow,
  type Mutable,
  reportDueKey,
  type ReportTimesRow,
  reportTimesKey,
  type StateRow,
  stateKey,
} from './rows.ts';

const rowsPerTurn = 100;
const dialoguesMax = 1_000;

/** @param cursor the last item that is repaired. Returns the next cursor. */
export function repairTimes(queue: Queue, cursor: string | null): string | undefined {
  if (cursor === null) {
    repairHead(queue);
    repairDialogues(queue);
  }
  const hasMoreReports = repairReports(queue);
  const rows = queue.turn.range({ prefix: ['s'], ...(cursor ? { from: stateKey(cursor) } : {}), limit: rowsPerTurn });
  const ids = rows.map(({ key }) => String(key[1]));
  for (const id of ids) repairItem(queue, queue.item(id)!);
  return hasMoreReports || ids.length === rowsPerTurn ? (ids.at(-1) ?? cursor ?? '') : undefined;
}

const isBeyond = ({ turn }: Queue, atMs: number | null | undefined, waitMs = 0): boolean =>
  (atMs ?? 0) > turn.nowMs + waitMs + skewMsMax;

const attemptMsOf = ({ head }: Queue): number => head.policy?.attemptTimeoutMs ?? 0;

const retryMsOf = ({ head }: Queue, attempts: number): number =>
  head.policy === null || attempts === 0 ? 0 : retryMs(head.policy, attempts);

function repairHead(queue: Queue): void {
  const { head, turn } = queue;
  // The engine may have moved the timer, so `save` must set it again.
  head.wakeMs = null;
  if (isBeyond(queue, head.arrivalMs, minuteMs)) head.arrivalMs = turn.nowMs;
  if (isBeyond(queue, head.unreachedUntilMs, retryMsOf(queue, head.unreached))) head.unreachedUntilMs = turn.nowMs;
  if (isBeyond(queue, head.agesMs)) head.agesMs = turn.nowMs;
  if (isBeyond(queue, head.revisitMs)) head.revisitMs = turn.nowMs;
  if (isBeyond(queue, head.slowdown?.atMs)) delete head.slowdown;
  if (head.rateCap?.setMs.every((atMs) => isFuture(turn, atMs)))
    head.rateCap = { ...head.rateCap, setMs: [turn.earliestMs, turn.latestMs] };
  if (isBeyond(queue, head.recent?.atMs)) delete head.recent;
  if (head.waitlist?.calls.some(({ atMs }) => isBeyond(queue, atMs))) head.waitlist = { ...head.waitlist, calls: [] };
  if (head.pauses?.some(([, toMs]) => isFuture(turn, toMs)))
    head.pauses = head.pauses.map(([fromMs, toMs]) => [fromMs, Math.min(toMs, turn.latestMs)]);
}

function repairDialogues(queue: Queue): void {
  const { head, turn } = queue;
  for (const { key, value } of turn.range<DialogueRow>({ prefix: ['g'], limit: dialoguesMax })) {
    if (!isBeyond(queue, value.untilMs, attemptMsOf(queue)) && !isBeyond(queue, value.lapseMs, value.silenceMs))
      continue;
    const row: Mutable<DialogueRow> = { ...value, untilMs: turn.nowMs + attemptMsOf(queue) };
    if (row.openedMs !== undefined) row.openedMs = turn.nowMs;
    if (row.silenceMs !== undefined) {
      row.lapseMs = turn.nowMs + row.silenceMs;
      head.lapseMs = Math.min(head.lapseMs ?? row.lapseMs, row.lapseMs);
    }
    turn.put(key, row);
  }
}

/** Returns true if more reports need it. A report that is handed out twice is submitted once. */
function repairReports({ turn }: Queue): boolean {
  const rows = turn.range({ prefix: ['e'], from: ['e', turn.nowMs + minuteMs], limit: rowsPerTurn });
  for (const { key } of rows) {
    const id = String(key[2]);
    turn.delete(key);
    turn.put(reportDueKey(turn.nowMs, id), null);
    turn.put(reportTimesKey(id), { ...turn.get<ReportTimesRow>(reportTimesKey(id))!, dueMs: turn.nowMs });
  }
  return rows.length === rowsPerTurn;
}

function repairItem(queue: Queue, item: Item): void {
  const { head, turn } = queue;
  const { state, dueMs, attempt, attempts, droppedUntilMs, heldMs } = item.state;
  const changes: Mutable<Partial<StateRow>> = {};
  // The remote server may still work on an attempt that is in doubt.
  const doubtMs = state === 'inDoubt' ? attemptMsOf(queue) : 0;
  if (isBeyond(queue, dueMs, Math.max(doubtMs, retryMsOf(queue, attempts)))) changes.dueMs = turn.nowMs + doubtMs;
  if (attempt !== null && isBeyond(queue, attempt.untilMs, attemptMsOf(queue)))
    changes.attempt = { ...attempt, untilMs: turn.nowMs + attemptMsOf(queue) };
  if (droppedUntilMs !== null && isFuture(turn, Math.max(droppedUntilMs, item.state.keptUntilMs ?? 0) - dropKeptMs))
    Object.assign(changes, droppedNow(queue, item));
  if (heldMs !== undefined && isFuture(turn, heldMs)) changes.heldMs = turn.earliestMs;
  if (isFuture(turn, ageStartMs(turn, head, item))) changes.repairedMs = turn.latestMs;
  if (Object.keys(changes).length > 0) queue.change(item, changes);
}

/**
 * The actor's side of schedules. A schedule is an ordinary timer that is set again in the turn in which it fires.
 *
 *     ['p', stored name]    [payload] for a timer with a payload, or [schedule, payload] for a schedule
 *
 * Guarantees: the schedule shares the row of the payload, so whatever clears or replaces the timer also ends the schedule. The
 * handler runs only if an occurrence lies after `afterMs` and not after the present, and its turn moves `afterMs` to the present.
 */
import type { Turn, View } from '../runtime/actor/actor.ts';
import type { ActorTurn } from '../runtime/actor/turn.ts';
import { largeJumpMs } from '../runtime/base/clock.ts';
import { isFuture } from '../runtime/base/time-range.ts';
import type { Schedule } from './actor-types.ts';
import { nextOccurrenceMs } from './cron.ts';
import type { Encoded } from './values.ts';

export const payloadTable = 'p';
/** The key of the method behind `setSchedule`. It is the same in every copy of the library. */
export const setScheduleMethod = Symbol.for('ringpost.setSchedule');

interface StoredSchedule {
  readonly cron: string;
  readonly timeZone: string;
  /** The occurrences up to this time are done. */
  readonly afterMs: number;
}

/** The content of a schedule's row, as a dead letter keeps it. */
export interface ScheduledTimer {
  readonly schedule: StoredSchedule;
  readonly payload: Encoded;
}

type PayloadRow = readonly [Encoded] | readonly [StoredSchedule, Encoded];

/** A payload can have 1 MiB. */
const repairedRowsMax = 16;

const scheduledIn = (row: PayloadRow | undefined): ScheduledTimer | undefined =>
  row?.length === 2 ? { schedule: row[0], payload: row[1] } : undefined;

export const scheduledTimer = (turn: ActorTurn, storedName: string): ScheduledTimer | undefined =>
  scheduledIn(turn.peek([payloadTable, storedName]));

export function shownSchedule(view: Pick<View, 'get'>, storedName: string): Schedule | undefined {
  const schedule = scheduledIn(view.get([payloadTable, storedName]))?.schedule;
  return schedule && { cron: schedule.cron, timeZone: schedule.timeZone };
}

const nextMs = ({ cron, timeZone, afterMs }: StoredSchedule): number => nextOccurrenceMs({ cron, timeZone }, afterMs);

/** After a small step back of the clock, no occurrence repeats. After a large one, the schedule must not sleep until its old time. */
const corrected = (schedule: StoredSchedule, nowMs: number): StoredSchedule =>
  schedule.afterMs > nowMs + largeJumpMs ? { ...schedule, afterMs: nowMs } : schedule;

/** Stores a schedule, and sets its timer. */
export function putSchedule(turn: Turn, storedName: string, timer: ScheduledTimer): void {
  const schedule = corrected(timer.schedule, turn.nowMs);
  turn.setTimer(storedName, Math.max(turn.nowMs, nextMs(schedule)));
  turn.put([payloadTable, storedName], [schedule, timer.payload] satisfies PayloadRow);
}

/** An unchanged schedule keeps its progress, so a program that sets it at each start loses no occurrence that is due. */
export function newSchedule(given: Schedule, before: ScheduledTimer | undefined, nowMs: number): StoredSchedule {
  const { cron, timeZone = 'UTC' } = given;
  const isSame = before !== undefined && before.schedule.cron === cron && before.schedule.timeZone === timeZone;
  return isSame ? before.schedule : { cron, timeZone, afterMs: nowMs };
}

/** Sets the timer that has fired again. Returns false if it was early, because a clock has gone back. */
export function advanceSchedule(turn: Turn, storedName: string, { schedule, payload }: ScheduledTimer): boolean {
  const isDue = nextMs(schedule) <= turn.nowMs;
  putSchedule(turn, storedName, { schedule: isDue ? { ...schedule, afterMs: turn.nowMs } : schedule, payload });
  return isDue;
}

/** The engine lets a timer keep its delay when a clock goes back. A schedule must keep its time of day instead. */
export function repairSchedules(turn: Turn, cursor: string | null): string | undefined {
  const from = cursor === null ? {} : { from: [payloadTable, cursor] };
  const rows = turn.range<PayloadRow>({ prefix: [payloadTable], limit: repairedRowsMax, ...from });
  let storedName: string | undefined;
  for (const { key, value } of rows) {
    storedName = key[1] as string;
    const timer = scheduledIn(value);
    if (timer === undefined || !isFuture(turn, timer.schedule.afterMs)) continue;

    putSchedule(turn, storedName, timer);
    // One payload for each turn stays below the limit on writes.
    break;
  }
  return storedName;
}

export function putTimerPayload(turn: Turn, storedName: string, payload: Encoded): void {
  if (payload !== '') turn.put([payloadTable, storedName], [payload]);
}

export function putTakenTimer(turn: Turn, storedName: string, taken: Encoded | ScheduledTimer): void {
  if (typeof taken === 'object' && 'schedule' in taken) putSchedule(turn, storedName, taken);
  else putTimerPayload(turn, storedName, taken);
}

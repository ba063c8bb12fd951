/**
 * The present as a range, for code that must stay correct when the wall clock is wrong.
 *
 * After a large jump that is not confirmed yet, either the new time or the continued old time is right. Otherwise the three values
 * are equal. `runtime/node/time-keeper.ts` decides this.
 */
import { minuteMs } from './durations.ts';

export interface TimeRange {
  /** Milliseconds since 1970. It goes back when a clock that was ahead is corrected. */
  readonly nowMs: number;
  /** Compare a deadline with this before a step that cannot be undone. */
  readonly earliestMs: number;
  /** Store this as the start of a period that ends in such a step. */
  readonly latestMs: number;
}

/** The clocks of healthy nodes differ by less. */
export const skewMsMax = 10_000;

export const exactTime = (nowMs: number): TimeRange => ({ nowMs, earliestMs: nowMs, latestMs: nowMs });

/** Returns true for the time of a past event that a clock which was ahead has dated in the future. */
export const isFuture = (time: TimeRange, atMs: number): boolean => atMs > time.latestMs + skewMsMax;

/** Returns when to check a deadline again that `earliestMs` must reach. Without a jump, that is the deadline. */
export function nextCheckMs({ nowMs, earliestMs }: TimeRange, dueMs: number, everyMs: number = 10 * minuteMs): number {
  return dueMs <= earliestMs ? dueMs : Math.max(dueMs, nowMs + Math.min(everyMs, dueMs - earliestMs));
}

/** Returns the one or two periods of that length, counted from 1970, that can be the current one. The latest is first. */
export function currentPeriods({ earliestMs, latestMs }: TimeRange, periodMs: number): readonly number[] {
  const [first, last] = [Math.floor(earliestMs / periodMs), Math.floor(latestMs / periodMs)];
  return first === last ? [last] : [last, first];
}

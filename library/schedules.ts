/** The public functions for schedules. They are not methods, because programs implement `Turn` in their tests. */
import type { Schedule, Turn } from './actor-types.ts';
import { badArgument } from './codes.ts';
import { nextOccurrenceMs } from './cron.ts';
import { actorErrorOf } from './errors.ts';
import { refuseInHandler } from './handler-turn.ts';
import { setScheduleMethod } from './schedule-rows.ts';

/** Returns the first occurrence after `afterMs`, in milliseconds since 1970. It reads no clock. @throws {ActorError} `badArgument` */
export function nextCronTime(schedule: Schedule, afterMs: number): number {
  try {
    return nextOccurrenceMs(schedule, afterMs);
  } catch (error) {
    throw actorErrorOf(error);
  }
}

/**
 * Sets a timer that fires at each occurrence, until `turn.clearTimer` or `turn.setTimer` is called with its name. A `Turn` that a test
 * implements gets one call of `setTimer`, for the first occurrence.
 */
export function setSchedule(turn: Turn, name: string, schedule: Schedule, payload?: unknown): void {
  const real = turn as { [setScheduleMethod]?: (name: string, schedule: Schedule, payload: unknown) => void } | null;
  if (real?.[setScheduleMethod] !== undefined) return real[setScheduleMethod](name, schedule, payload);

  // In a running handler, a wrapper of the turn would get a timer that fires only once.
  const badTurn = (): Error => badArgument('turn', turn, 'the first argument of a command, notice or timer handler');
  refuseInHandler(badTurn);
  if (typeof turn?.setTimer !== 'function') throw actorErrorOf(badTurn());
  turn.setTimer(name, nextCronTime(schedule, turn.nowMs), payload);
}

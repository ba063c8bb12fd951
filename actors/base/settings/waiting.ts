/**
 * Delays a change that shortens how long something is kept, so that a typing error can be corrected before it destroys anything.
 *
 * The row of a setting always has the value in force, so its readers know nothing of the delay. The new value waits in a second row.
 * That row outlasts the wait until the actors that store their own copy of the value have been told.
 */
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import type { ActorRestore } from '../../../runtime/backup/restore/protocol.ts';
import { isFuture, nextCheckMs } from '../../../runtime/base/time-range.ts';
import type { SettingCatalogue } from './lookup.ts';
import { announceEveryMs, settingDelayMs, type WaitingSetting } from './protocol.ts';

export const settingKey = (key: string): readonly string[] => ['s', key];
const waitingKey = (key: string): readonly string[] => ['w', key];
const waitingTimer = 'waiting';
/** More than there are settings that can wait. */
const waitingMax = 100;

export const waitingRows = (view: View): WaitingSetting[] =>
  view.range<WaitingSetting>({ prefix: ['w'], limit: waitingMax }).map(({ value }) => value);

export function waitingOf(view: View, key: string): WaitingSetting | null {
  const row = view.get<WaitingSetting>(waitingKey(key));
  return row === undefined || row.hasStarted ? null : row;
}

/** Returns the value that was set last, or null for the default. */
export function chosenValue(view: View, key: string): string | null {
  const waiting = waitingOf(view, key);
  return waiting === null ? (view.get<string>(settingKey(key)) ?? null) : waiting.value;
}

function putInForce(turn: Turn, key: string, value: string | null): void {
  if (value === null) turn.delete(settingKey(key));
  else turn.put(settingKey(key), value);
}

export function storeNow(turn: Turn, key: string, value: string | null): void {
  putInForce(turn, key, value);
  if (waitingOf(turn, key) !== null) turn.delete(waitingKey(key));
}

/** Each further shortening gets a full delay, and is compared with the value from before the first. */
export function storeDelayed(turn: Turn, catalogue: SettingCatalogue, key: string, value: string | null): void {
  const inForce = (name: string): string => turn.get<string>(settingKey(name)) ?? catalogue.defaults[name]?.value ?? '';
  const from = waitingOf(turn, key)?.from ?? inForce(key);
  const meanwhile = catalogue.valueDuringDelay(key, from, value, inForce);
  if (meanwhile === null) return storeNow(turn, key, value);

  const startsMs = turn.latestMs + settingDelayMs;
  putInForce(turn, key, meanwhile);
  turn.put(waitingKey(key), { key, from, value, startsMs, hasStarted: false } satisfies WaitingSetting);
  startDue(turn);
}

/** Puts the values in force whose wait has ended, and sets the timer for the others. */
export function startDue(turn: Turn): void {
  let nextMs = Infinity;
  for (const row of waitingRows(turn)) {
    if (!row.hasStarted && row.startsMs > turn.earliestMs) {
      const startsMs = isFuture(turn, row.startsMs - settingDelayMs) ? turn.latestMs + settingDelayMs : row.startsMs;
      if (startsMs !== row.startsMs) turn.put(waitingKey(row.key), { ...row, startsMs });
      nextMs = Math.min(nextMs, nextCheckMs(turn, startsMs));
      continue;
    }

    if (!row.hasStarted) {
      putInForce(turn, row.key, row.value);
      turn.put(waitingKey(row.key), { ...row, hasStarted: true });
    }
    turn.announce();
    nextMs = Math.min(nextMs, turn.nowMs + announceEveryMs);
  }
  if (nextMs !== Infinity) turn.setTimer(waitingTimer, nextMs);
}

export function forgetStarted(turn: Turn, key: string): void {
  if (waitingOf(turn, key) === null) turn.delete(waitingKey(key));
}

/** The change that waited in the backup may be the reason for the restore, so its wait starts again. */
export const settingsRestore: ActorRestore = {
  async actor(actor) {
    for await (const { key, value } of actor.rows<WaitingSetting>(['w'])) {
      actor.put(key, { ...value, startsMs: actor.nowMs + settingDelayMs });
      actor.setTimer(waitingTimer, actor.nowMs);
    }
  },
};

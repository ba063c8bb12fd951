/**
 * Stores the answers of commands that have a caller's ID, so that any process can repeat such a command safely.
 *
 *     ['i', id]    the time, a digest of the command, and the answer
 *     ['c']        exists while the cleanup timer is set; holds the ID after which the cleanup continues, or null
 *
 * These are rows of the actor, so they commit with the command and are part of a backup. An index by time would cost each command
 * a second row. A daily scan removes the old rows instead, so an ID is kept for one to two days.
 */
import { hash } from 'node:crypto';
import type { Turn } from '../runtime/actor/actor.ts';
import { dayMs, hourMs, minuteMs } from '../runtime/base/durations.ts';
import { idReused } from './codes.ts';
import type { Message } from './handler-turn.ts';
import { canonicalText, type Encoded, encodedBytes } from './values.ts';

type IdRow = readonly [atMs: number, digest: string, answer: Encoded];

export const cleanupTimer = '$ids';
const idTable = 'i';
const cursorKey = ['c'];
/** The extra hour covers a clock jump that is too small to be detected. */
const keptMs = dayMs + hourMs;
const cleanupEveryMs = keptMs + minuteMs;
const pageRows = 64;
const turnRowsMax = 1_024;
const turnBytesMax = 4 * 1024 * 1024;

/** Runs the command unless its ID is stored. @throws {OperationError} `idReused` */
export function runOnce(turn: Turn, id: string, { kind, input }: Message, run: () => Encoded): Encoded {
  const digest = hash('sha256', `${kind}\0${canonicalText(input)}`, 'base64url').slice(0, 16);
  const known = turn.get<IdRow>([idTable, id]);
  if (known !== undefined) {
    if (known[1] !== digest) throw idReused(id);
    return known[2];
  }
  const needsCleanup = turn.get(cursorKey) === undefined;
  const answer = run();
  if (needsCleanup) scheduleCleanup(turn, null, cleanupEveryMs);
  turn.put([idTable, id], [turn.latestMs, digest, answer] satisfies IdRow);
  return answer;
}

/** Handles `cleanupTimer`. A long scan continues in further turns. */
export function removeOldIds(turn: Turn): void {
  let cursor = turn.get<string | null>(cursorKey) ?? null;
  for (let rows = 0, bytes = 0; rows < turnRowsMax && bytes < turnBytesMax; rows += pageRows) {
    const from = cursor === null ? {} : { from: [idTable, cursor] };
    const page = turn.range<IdRow>({ prefix: [idTable], limit: pageRows, ...from });
    for (const { key, value } of page) {
      if (value[0] + keptMs <= turn.earliestMs) turn.delete(key);
      bytes += encodedBytes(value[2]);
      cursor = key[1] as string;
    }
    if (page.length === pageRows) continue;
    const isEmpty = turn.range({ prefix: [idTable], limit: 1 }).length === 0;
    return isEmpty ? turn.delete(cursorKey) : scheduleCleanup(turn, null, cleanupEveryMs);
  }
  scheduleCleanup(turn, cursor, 1);
}

function scheduleCleanup(turn: Turn, cursor: string | null, delayMs: number): void {
  turn.put(cursorKey, cursor);
  turn.setTimer(cleanupTimer, turn.nowMs + delayMs);
}

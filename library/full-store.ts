/**
 * Decides which turns of an application a full store still takes. A handler does not declare that it deletes, so it runs first, and
 * its turn is judged by what it would store.
 *
 *                  commands                                 notices and timers
 *     full         must not grow the actor                  all run, because a waiting notice blocks the deletions behind it
 *     exhausted    must shrink it, or store nothing         the same; the others wait
 *
 * Guarantees: in an exhausted store, each turn of a handler that stores anything frees more, so deletions cannot use up the reserve.
 */
import { storageFull } from '../runtime/actor/codes.ts';
import { type ActorTurn, rowOf } from '../runtime/actor/turn.ts';
import { encodeRow } from '../runtime/codec/row.ts';
import { type Encoded, encodedBytes } from './values.ts';

/** New values need pages before the old ones are free, so even a turn that shrinks its actor may store only this much. */
const storedBytesMax = 16 * 1024;
const timerValueBytes = 16;

const valueBytes = (value: unknown): number => rowOf(1, value)?.byteLength ?? 0;

/** Checks a command before the row of its caller's ID is added. @throws {OperationError} `storageFull` */
export function requireSpace(turn: ActorTurn, answer: Encoded): void {
  const shortage = turn.hasChanges ? turn.shortage() : null;
  if (shortage === null) return;

  // The answer is stored for retries. A small one is free, and a large one can be the value that the turn deletes.
  const answerBytes = encodedBytes(answer);
  const isSmall = answerBytes <= storedBytesMax;
  const isTaken =
    fits(turn, shortage.isExhausted) && (isSmall || (!shortage.isExhausted && frees(turn, answerBytes / 2)));
  if (!isTaken) throw storageFull(shortage.limit);
}

/** Checks the complete turn of any handler. @throws {OperationError} `storageFull` */
export function requireReserve(turn: ActorTurn): void {
  const shortage = turn.hasChanges ? turn.shortage() : null;
  if (shortage?.isExhausted === true && !fits(turn, true)) throw storageFull(shortage.limit);
}

function fits(turn: ActorTurn, mustShrink: boolean): boolean {
  const bytes = storedBytes(turn);
  return bytes === 0 || (bytes <= storedBytesMax && frees(turn, mustShrink ? bytes + 1 : bytes));
}

function storedBytes({ puts, timerRows, tells, deadLetter }: ActorTurn): number {
  let bytes = deadLetter === null ? 0 : encodeRow(1, deadLetter).byteLength;
  for (const [key, value] of puts) if (value !== undefined) bytes += key.length + valueBytes(value);
  for (const [key, dueMs] of timerRows) if (dueMs !== undefined) bytes += key.length + timerValueBytes;
  for (const tell of tells) bytes += encodeRow(1, tell).byteLength;
  return bytes;
}

/** Returns true if the rows that the turn deletes or replaces have at least this size. It reads no more of them than it must. */
function frees(turn: ActorTurn, wantedBytes: number): boolean {
  let bytes = 0;
  for (const key of [...turn.timerRows.keys(), ...turn.puts.keys()]) {
    if (bytes >= wantedBytes) break;
    const before = turn.valueBefore(key);
    if (before !== undefined) bytes += key.length + (turn.timerRows.has(key) ? timerValueBytes : valueBytes(before));
  }
  return bytes >= wantedBytes;
}

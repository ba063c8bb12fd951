/**
 * Deletes an actor. The deleting turn starts a new generation (`generations.ts`) and removes the first hidden rows. A timer removes the
 * rest. Command IDs and pending effects stay, and end by themselves.
 *
 * Guarantees:
 * - A deletion frees rows in its own turn, so `full-store.ts` judges it like any other.
 * - An actor returns to generation 0 only when it has no row, timer or effect of any generation. So nothing hidden reappears, and a
 *   deleted actor leaves nothing behind.
 */
import { timerExists } from '../runtime/actor/codes.ts';
import type { Span } from '../runtime/actor/reader.ts';
import type { ActorTurn } from '../runtime/actor/turn.ts';
import { keyParts, keyspace } from '../runtime/store/keys.ts';
import type { Turn } from './actor-types.ts';
import { badArgument } from './codes.ts';
import { stateTable } from './effect-rows.ts';
import { actorErrorOf } from './errors.ts';
import {
  generationKey,
  generationOf,
  isHiddenTimer,
  ownTimerName,
  rowSpan,
  storedTimerName,
  sweepTimer,
  timerSpans,
} from './generations.ts';
import { payloadTable, putTakenTimer, type ScheduledTimer } from './schedule-rows.ts';
import type { Encoded } from './values.ts';

/** With the longest keys, these fit beside the 2 MiB that a handler may write. */
const firstItemsMax = 256;
const sweptItemsMax = 1_024;
const sweptBytesMax = 4 * 1024 * 1024;
/** An older leader would show the hidden rows. */
const feature = { name: 'Deletions of actors', since: '0.4.0' } as const;
/** Only the first deletion of a turn removes rows, so that a loop of them stays within the limits of a turn. */
const deleting = new WeakSet<ActorTurn>();

/** The key of the method behind `deleteActor`. It is the same in every copy of the library. */
export const deleteMethod: unique symbol = Symbol.for('ringpost.deleteActor');

export type Place = readonly [space: string, span: Span];

/** Returns where the rows and timers of the generations from `first` up to, but without, `end` are. */
export const placesOf = (first: number, end: number): Place[] => [
  [keyspace.state, rowSpan(first, end)],
  ...timerSpans(first, end).map((span): Place => [keyspace.timerName, span]),
];

/**
 * Deletes all rows and timers of the handler's actor, including those that this turn has written. A later write starts an empty actor.
 * Pending effects still run, but their `results` and `failures` handlers do not. Command IDs are kept.
 */
export function deleteActor(turn: Turn): void {
  const own = turn as { [deleteMethod]?: () => void } | undefined;
  if (own?.[deleteMethod] === undefined) throw actorErrorOf(badArgument('turn', turn, 'the turn of a handler'));
  own[deleteMethod]();
}

export function startGeneration(turn: ActorTurn): void {
  const isRepeated = deleting.has(turn);
  deleting.add(turn);
  turn.laterFeature = feature;
  turn.put(generationKey, generationOf(turn) + 1);
  sweep(turn, isRepeated ? 0 : firstItemsMax);
}

/** Removes hidden rows and timers, and sets `sweepTimer` if more remain. */
export function sweep(turn: ActorTurn, itemsMax = sweptItemsMax): void {
  const generation = generationOf(turn);
  if (generation === 0) return;

  let items = 0;
  let bytes = 0;
  for (const [space, span] of placesOf(0, generation)) {
    for (const { key, sizeBytes } of turn.keysIn(space, span)) {
      if (items++ === itemsMax || bytes >= sweptBytesMax) return turn.setTimer(sweepTimer, turn.nowMs + 1);

      bytes += sizeBytes;
      if (space === keyspace.state) turn.puts.set(key, undefined);
      else removeTimer(turn, keyParts(key).at(-1) as string);
    }
  }
  turn.clearTimer(sweepTimer);

  const effects: Place = [keyspace.state, [stateTable, `${stateTable}!`]];
  const isEmpty = (place: Place): boolean => turn.keysIn(...place).next().done === true;
  if ([...placesOf(generation, generation + 1), effects].every(isEmpty)) turn.delete(generationKey);
}

export function removeTimer(turn: ActorTurn, storedName: string): void {
  turn.clearTimer(storedName);
  turn.delete([payloadTable, storedName]);
}

/** Completes the retry of a timer's dead letter, which the engine has set again. It moves to the present generation. */
export function restoreTimer(turn: ActorTurn, storedName: string, taken: Encoded | ScheduledTimer): void {
  const name = ownTimerName(storedName);
  const present = storedTimerName(generationOf(turn), name);
  if (isHiddenTimer(turn, storedName)) {
    if (turn.timerDue(present) !== undefined) throw timerExists(name);
    turn.setTimer(present, turn.timerDue(storedName)!);
    turn.clearTimer(storedName);
  }
  putTakenTimer(turn, present, taken);
}

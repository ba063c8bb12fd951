/**
 * Names the rows and timers of an actor by its generation, so that one write hides all of them. `deletion.ts` removes the hidden ones.
 *
 *                        generation 0      a later generation
 *     ['g']              does not exist    its number
 *     rows               ['r', ...key]     ['r' + label, ...key]
 *     names of timers    name              '$g' + label + ':' + name
 *
 * Guarantees: generation 0 has the format of releases without deletion. Labels sort like their numbers.
 */
import type { View } from '../runtime/actor/actor.ts';
import type { Span } from '../runtime/actor/reader.ts';
import type { ActorTurn } from '../runtime/actor/turn.ts';

export const generationKey = ['g'];
/** Set while hidden rows or timers remain. */
export const sweepTimer = '$sweep';

/** Costs a handler none of its read budget. Both of the engine's views have the method. */
export const generationOf = (view: Pick<View, 'get'>): number =>
  (view as ActorTurn).getUncharged<number>(generationKey) ?? 0;

/** The number of digits, and the digits. */
const labelOf = (generation: number): string => `${String(generation).length.toString(36)}${generation}`;

/** The first key part of an application's rows. `caller-ids.ts` and `effect-rows.ts` use others. */
export const rowTableOf = (generation: number): string => (generation === 0 ? 'r' : `r${labelOf(generation)}`);

const timerPrefixOf = (generation: number): string => `$g${labelOf(generation)}:`;

/** Names that start with a single `$` belong to the library. */
export function storedTimerName(generation: number, name: string): string {
  if (generation > 0) return timerPrefixOf(generation) + name;
  return name.startsWith('$') ? `$${name}` : name;
}

export const ownTimerName = (stored: string): string => stored.replace(/^\$(?:g\w+:)?/, '');

/** Takes the stored name of an application's timer. */
export const isHiddenTimer = (view: Pick<View, 'get'>, stored: string): boolean =>
  storedTimerName(generationOf(view), ownTimerName(stored)) !== stored;

/** Returns the span of the rows of the generations from `first` up to, but without, `end`. */
export const rowSpan = (first: number, end: number): Span => [rowTableOf(first), rowTableOf(end)];

/** Like `rowSpan`, for timers. The library's own are "$" and a letter, so they divide those of generation 0. */
export function timerSpans(first: number, end: number): Span[] {
  if (first > 0) return [[timerPrefixOf(first), timerPrefixOf(end)]];
  return [[null, '$a'], ...(end > 1 ? timerSpans(1, end) : []), ['%', null]];
}

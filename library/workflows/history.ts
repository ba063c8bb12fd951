/**
 * What the actor of a run (`run-actor.ts`) and the execution of its function (`execution.ts`) exchange. All of it is stored on disk.
 *
 * A history is a list of events. The operations that a function begins depend only on the order of those events, so any node can
 * rebuild its state by replaying them.
 */
import { hash } from 'node:crypto';
import { errorData } from '../../runtime/base/errors.ts';
import type { EffectFailure } from '../actor-types.ts';
import { valueTooLarge } from '../codes.ts';
import { failureOf } from '../errors.ts';
import { canonicalText, type Encoded, encodedBytes, encodeValue } from '../values.ts';
import type { RunStatus } from '../workflow-types.ts';

/** The effect that runs the function until it waits again. */
export const advanceEffect = 'workflow';

/** An operation of the function, as far as a replay must repeat it. A changed delay is harmless, and so is not compared. */
export interface Operation {
  readonly type: 'step' | 'sleep' | 'signal' | 'command' | 'query';
  readonly name: string;
  /** Covers the input, and the key of a called actor. */
  readonly digest?: string;
}

/** An operation that the actor has yet to start. */
export interface NewOperation extends Operation {
  readonly input?: unknown;
  readonly actor?: { readonly kind: string; readonly key: string };
  /** Absent if the wait has no timeout, or is over already. */
  readonly timer?: { readonly fromMs: number; readonly delayMs: number };
}

export interface StartedOperation extends Operation {
  /** Names the effect, timer or call whose outcome is a later event. */
  readonly id?: string;
}

export type Outcome = { readonly value?: unknown } | { readonly error: EffectFailure };

export type NewEvent =
  | { readonly type: 'start'; readonly input?: unknown; readonly version: number }
  | { readonly type: 'started'; readonly operations: readonly StartedOperation[]; readonly cleared: readonly string[] }
  | ({ readonly type: 'outcome'; readonly id: string } & Outcome)
  | { readonly type: 'signal'; readonly name: string; readonly value?: unknown }
  | { readonly type: 'cancel'; readonly reason: string };

export type HistoryEvent = NewEvent & { readonly atMs: number };

/** The input of `advanceEffect`. */
export interface Page {
  /** The effect whose execution has seen all earlier events. Null if the page begins the history. */
  readonly previous: string | null;
  /** The number of the first event. */
  readonly from: number;
  readonly events: readonly HistoryEvent[];
  readonly bytes: number;
  readonly isLast: boolean;
}

export interface Tally {
  readonly count: number;
  readonly bytes: number;
}

export type Ending =
  | ({ readonly status: Exclude<RunStatus, 'running' | 'stopped'> } & Outcome)
  /** `kept` has the numbers of the signals and the cancellation that the function has not taken. */
  | { readonly status: 'continued'; readonly input?: unknown; readonly kept: readonly number[] };

export interface Decision {
  readonly operations: readonly NewOperation[];
  /** Timers whose waits are over. */
  readonly cleared: readonly string[];
  /** True if more operations or timers follow, which did not fit. */
  readonly hasMore: boolean;
  readonly takenSignals: Tally;
  readonly ending?: Ending;
}

/** The result of `advanceEffect`. `unknown`: this node lacks the previous execution. `behind`: it needs the next page. */
export type Advance = Decision | 'unknown' | 'behind';

/** Bounds each value, and each page and decision beyond its first item. One turn then stays within its limit on writes. */
export const batchBytesMax: number = 256 * 1024;

/** A page or a decision puts three levels around a value. */
const valueDepthMax = 60;

export const sizeOf = (value: unknown): number => encodedBytes(encodeValue(value, 'value'));

/** @throws {OperationError} `badValue`, `valueTooLarge` */
export function encodeForHistory(value: unknown, what: string): Encoded {
  const encoded = encodeValue(value, what, valueDepthMax);
  if (encodedBytes(encoded) > batchBytesMax) throw valueTooLarge(`${what} in a workflow`, '256 KiB');
  return encoded;
}

/** Returns the value, or the reason why a history cannot hold it. */
export function outcomeOf(value: unknown, what: string): Outcome {
  try {
    encodeForHistory(value, what);
    return { value };
  } catch (error) {
    return { error: failureOf(errorData(error)) };
  }
}

export const digestOf = (input: Encoded, key = ''): string =>
  hash('sha256', `${key}\0${canonicalText(input)}`, 'base64url').slice(0, 16);

/**
 * Calls from one actor to another, as a notice each way. So a command runs exactly once, however long its answer takes.
 *
 * The caller's kind gets the answer in its notice `answered`. Only workflows call. Their kind is new to a cluster, so no node of an
 * earlier release receives a call.
 */
import type { ActorTurn } from '../runtime/actor/turn.ts';
import { OperationError } from '../runtime/base/errors.ts';
import { applicationCodePrefix } from './codes.ts';
import { failureOf } from './errors.ts';
import type { Message } from './handler-turn.ts';
import { decodeValue, type Encoded, encodeValue } from './values.ts';
import { type Outcome, outcomeOf } from './workflows/history.ts';

export interface ActorCall {
  readonly kind: string;
  readonly key: string;
  readonly role: 'command' | 'query';
  readonly name: string;
  readonly input: unknown;
}

/** The keys of what a handler's turn offers only to workflows. They are the same in every copy of the library. */
export const callMethod: unique symbol = Symbol.for('ringpost.call');
export const earliestMsField: unique symbol = Symbol.for('ringpost.earliestMs');

/** The field `caller` tells it from the notices of the application. */
export interface CallNotice extends Message {
  readonly role: ActorCall['role'];
  readonly caller: { readonly kind: string; readonly key: string; readonly id: string };
}

/** Answers with the handler's result or refusal. Any other error is thrown, so that the call is retried like a notice. */
export function answerCall(turn: ActorTurn, { caller: { id, ...caller } }: CallNotice, handle: () => Encoded): void {
  let outcome: Outcome;
  try {
    outcome = outcomeOf(decodeValue(handle()), 'answer');
  } catch (error) {
    if (!(error instanceof OperationError) || !error.code.startsWith(applicationCodePrefix)) throw error;
    outcome = { error: failureOf(error.data) };
  }
  if ('error' in outcome) turn.discardChanges();

  const answer: Message = { kind: 'answered', input: encodeValue({ id, ...outcome }, 'answer') };
  turn.tell(caller, answer);
}

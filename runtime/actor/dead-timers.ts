/** A timer as a dead letter. A retry sets the timer again, with its time and its payload. */
import type { ErrorData } from '../base/errors.ts';
import type { ActorKind } from './actor.ts';
import { timerExists } from './codes.ts';
import type { ActorTurn } from './turn.ts';

/** `kind` is only a label. */
interface DeadTimer {
  readonly kind: string;
  readonly deadTimer: { readonly name: string; readonly dueMs: number; readonly taken: unknown };
}

export const isDeadTimer = (notice: { readonly kind: string }): notice is DeadTimer => 'deadTimer' in notice;

/** Returns the name that an operator sees, or null for a timer that cannot be cancelled. */
export const shownTimerName = ({ control }: ActorKind, stored: string): string | null =>
  control?.timerName === undefined ? stored : control.timerName(stored);

/** Replaces a timer by a dead letter. A turn can store one. */
export function buryTimer(kind: ActorKind, turn: ActorTurn, name: string, error: ErrorData): void {
  const dueMs = turn.timerDue(name) ?? turn.nowMs;
  const taken = kind.control?.takeTimer?.(turn, name) ?? null;
  const notice: DeadTimer = { kind: `timer ${shownTimerName(kind, name) ?? name}`, deadTimer: { name, dueMs, taken } };
  turn.clearTimer(name);
  turn.deadLetter = { notice, error };
}

/** @throws {OperationError} `timerExists` */
export function restoreTimer(kind: ActorKind, turn: ActorTurn, { deadTimer }: DeadTimer): void {
  const { name, dueMs, taken } = deadTimer;
  if (turn.timerDue(name) !== undefined) throw timerExists(shownTimerName(kind, name) ?? name);

  turn.setTimer(name, Math.max(dueMs, turn.nowMs));
  kind.control?.restoreTimer?.(turn, name, taken);
}

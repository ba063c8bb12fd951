/** The errors of calls between threads. `busy` and `deadlinePassed` share their codes with the engine's errors. */
import { type ErrorData, OperationError, refused, tryLater } from '../base/errors.ts';

export const callsBusy = (): OperationError =>
  tryLater('busy', { problem: 'Too many requests are in progress on this node.', fix: 'try again shortly.' });

export const deadlinePassed = (): OperationError =>
  tryLater('deadlinePassed', {
    problem: 'The request timed out. It may or may not have taken effect.',
    fix: 'try again.',
  });

/** The other thread ended before it replied, so the outcome of the call is unknown. */
export const workerLost = (name: string): OperationError =>
  tryLater('workerLost', {
    problem: `The ${name} thread ended before it replied.`,
    fix: 'try again after it has restarted.',
  });

/** The thread ended before it served, usually because one of its modules failed to load. */
export const workerEndedAtStart = (cause: string): OperationError => tryLater('workerLost', cause);

/** A bug in the caller: the value is not plain data (a function, a promise), or it is nested too deeply. */
export const notSendable = (what: string): OperationError =>
  refused('notSendable', `Cannot send ${what} to another thread.`);

/** Keeps the code and the fix of the cause. */
export const workerStartFailed = (name: string, cause: ErrorData): OperationError =>
  new OperationError({ ...cause, text: `${name} did not start: ${cause.text}` });

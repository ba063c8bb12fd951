/** The errors of workflows. */
import { type ErrorData, type OperationError, problemOf, refused, tryLater } from '../../runtime/base/errors.ts';
import { shown } from '../codes.ts';

export const runName = (workflow: string, id: string): string => `run ${shown(id)} of "${workflow}"`;

const retry = 'After the deployment, retry the dead letter of the run.';

export const noSuchRun = (run: string): OperationError =>
  refused('noSuchRun', {
    problem: `There is no ${run}.`,
    fix: 'start it first. An ended run is deleted after keepMs.',
  });

export const runExists = (run: string): OperationError =>
  refused('runExists', {
    problem: `The ${run} was started with another input.`,
    fix: 'use a new ID for each new run.',
  });

export const runEnded = (run: string): OperationError =>
  refused('runEnded', { problem: `The ${run} has ended, and takes no signal.`, fix: 'read its result.' });

export const runStillRunning = (run: string): OperationError =>
  refused('runStillRunning', {
    problem: `The ${run} is running.`,
    fix: 'cancel it and await its result, or pass { force: true }.',
  });

export const tooManySignals = (run: string): OperationError =>
  tryLater('tooManySignals', {
    problem: `The ${run} has 1,000 signals or 512 KiB that it has not taken yet.`,
    fix: 'send the signal again later, and check that the run waits for signals of this name.',
  });

export const runCancelled = (run: string, reason: string): OperationError =>
  refused('runCancelled', `The ${run} was cancelled${reason === '' ? '.' : `: ${reason}`}`);

export const runStopped = (code: string, reason: string): OperationError =>
  tryLater('runStopped', `The run has stopped with ${code}. ${reason}`);

export const historyMismatch = (run: string, at: number, recorded: string, found: string): OperationError =>
  refused('historyMismatch', {
    problem: `The replay of the ${run} does not match its history. Operation ${at} was ${recorded}, but the code now has ${found}.`,
    fix: `if the function uses Date.now() or randomness, move that into a step. If its code has changed, keep the earlier code for the earlier flow.version. ${retry}`,
  });

export const historyTooLong = (run: string, limit: string): OperationError =>
  refused('historyTooLong', {
    problem: `The history of the ${run} would exceed ${limit}.`,
    fix: `raise historyMax, and let long runs call flow.continueWith. ${retry}`,
  });

export const workflowThrew = (run: string, thrown: string): OperationError =>
  refused('workflowThrew', {
    problem: `The function of the ${run} threw ${thrown}.`,
    fix: `correct the function, or let it throw an ActorError to fail the run. ${retry}`,
  });

/** @param cause the refusal of an operation's argument, or of the result */
export const flowMisused = (run: string, cause: ErrorData): OperationError =>
  refused('workflowThrew', {
    problem: `The function of the ${run} has a mistake. ${problemOf(cause)}`,
    fix: `${cause.fix ?? 'correct the function.'} ${retry}`,
  });

export const workflowStalled = (run: string): OperationError =>
  refused('workflowStalled', {
    problem: `The function of the ${run} awaits something that is not an operation of its flow.`,
    fix: `move I/O into a step, and wait with flow.sleep. ${retry}`,
  });

export const replaysBusy = (count: number): OperationError =>
  tryLater('busy', `This node is replaying ${count} long histories. The run continues after them.`);

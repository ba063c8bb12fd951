/** The errors of workflows. */
import { type OperationError, refused, tryLater } from '../../runtime/base/errors.ts';
import { shown } from '../codes.ts';

export const runName = (workflow: string, id: string): string => `run ${shown(id)} of "${workflow}"`;

const retry = 'Then resume the run, or run "ringpost dead-letters retry --all".';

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

export const runStopped = (reason: string): OperationError => tryLater('runStopped', `The run has stopped. ${reason}`);

export const historyMismatch = (run: string, at: number, recorded: string, found: string): OperationError =>
  refused('historyMismatch', {
    problem: `The code no longer matches the ${run}. Its operation ${at} was ${recorded}, but the code now has ${found}.`,
    fix: `restore the earlier code, or keep it for the earlier flow.version. Use no clock or randomness in the function. ${retry}`,
  });

export const historyTooLong = (run: string, limit: string): OperationError =>
  refused('historyTooLong', {
    problem: `The history of the ${run} would exceed ${limit}.`,
    fix: `raise historyMax, and let long runs call flow.continueWith. ${retry}`,
  });

export const workflowThrew = (run: string, thrown: string): OperationError =>
  refused('workflowThrew', {
    problem: `The function of the ${run} threw ${thrown}.`,
    fix: `correct it. To fail a run, throw an ActorError. ${retry}`,
  });

export const workflowStalled = (run: string): OperationError =>
  refused('workflowStalled', {
    problem: `The function of the ${run} awaits something that is not an operation of its flow.`,
    fix: `move I/O into a step, and wait with flow.sleep. ${retry}`,
  });

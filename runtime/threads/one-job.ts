/**
 * Runs one job in a temporary thread, for rare work that would block the event loop. The job's refusal is passed to the
 * caller, and a thread that exits without a result is an error.
 */
import { parentPort, Worker, workerData } from 'node:worker_threads';
import { type ErrorData, OperationError } from '../base/errors.ts';
import { typeStrippingOptions } from './type-stripping.ts';

type Answer = { readonly done: unknown } | { readonly refused: ErrorData };

/**
 * @param entry a file that calls `answerJob`
 * @param order and the answer: plain values
 * @throws {OperationError} what the job threw
 */
export async function askThread(entry: URL, order: unknown): Promise<unknown> {
  const answer = await new Promise<Answer>((resolve, reject) => {
    const worker = new Worker(entry, { ...typeStrippingOptions, name: 'job', workerData: order });
    worker.once('message', resolve);
    worker.once('error', reject);
    worker.once('exit', () => reject(new Error('The job thread exited without a result.')));
  });
  if ('refused' in answer) throw new OperationError(answer.refused);
  return answer.done;
}

/** In the thread. */
export async function answerJob(act: (order: unknown) => Promise<unknown>): Promise<void> {
  let answer: Answer;
  try {
    answer = { done: await act(workerData) };
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    answer = { refused: error.data };
  }
  parentPort?.postMessage(answer);
}

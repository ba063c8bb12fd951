/**
 * One job in a thread of its own, which ends with it: for what is needed rarely and would keep the loop for long.
 *
 * Promises: what the job refuses is refused to the caller; a thread that ends without an answer is an error.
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
    const worker = new Worker(entry, { ...typeStrippingOptions, workerData: order });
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

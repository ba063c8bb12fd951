/** The request that a courier makes before each final dot. `delivery-domain/fence.ts` answers it. */
import type { Actors, AskOptions } from '../../../runtime/actor/actor.ts';
import { errorData } from '../../../runtime/base/errors.ts';
import { deliveryDomains, type Job } from '../delivery-domain/protocol.ts';

/** @throws {OperationError} when the queue does not answer. The dot must not be sent then, although it may be recorded. */
export async function mayDotBeSent(core: Actors, queue: string, job: Job, options: AskOptions): Promise<boolean> {
  const ref = deliveryDomains.ref(queue);
  const attempt = { itemId: job.itemId, attemptId: job.attemptId };
  if (job.needsDotRecord !== true) return (await core.query(ref, { kind: 'confirm', ...attempt } as const, options)).go;
  try {
    return (await core.ask(ref, { kind: 'recordDot', ...attempt } as const, options)).go;
  } catch (error) {
    // An older node leads the queue now. `confirm` would leave no record, and a later leader would fence a message that was sent.
    if (errorData(error).code === 'unknownCommand') return false;
    throw error;
  }
}

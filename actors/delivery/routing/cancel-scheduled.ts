/** Cancels a scheduled message. Its id does not say which partition holds it, so all are asked. */
import type { ActorRef } from '../../../runtime/actor/actor.ts';
import { refused } from '../../../runtime/base/errors.ts';
import { type ScheduledMailProtocol, type ScheduledMessage, schedulePartitions } from '../scheduled-mail/protocol.ts';

/** @throws {OperationError} `notScheduled`, or a transient error if a partition that may hold the message did not answer */
export async function cancelScheduled(
  mailId: string,
  cancelAt: (partition: ActorRef<ScheduledMailProtocol>) => Promise<ScheduledMessage | null>,
): Promise<ScheduledMessage> {
  const answers = await Promise.allSettled(schedulePartitions.map(cancelAt));
  for (const answer of answers) if (answer.status === 'fulfilled' && answer.value !== null) return answer.value;
  for (const answer of answers) if (answer.status === 'rejected') throw answer.reason;
  throw refused('notScheduled', {
    problem: `The message ${mailId} is not scheduled. It may have been sent or cancelled.`,
    fix: 'check the id. A message that has entered the queue can be removed with "ringpost queue drop".',
  });
}

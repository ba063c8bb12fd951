/** The outcome of an attempt, as it is reported to the queue. */
import type { AttemptResult, Job, RecipientResult } from '../delivery-domain/protocol.ts';
import { noReply, type Reply, resultOf } from './reply.ts';

/** Of the attempt as a whole: where, and how. */
export type Place = Pick<AttemptResult, 'mx' | 'ip' | 'tls' | 'source' | 'tookMs' | 'dsnPassedOn' | 'hadSession'>;

export const nowhere: Omit<Place, 'tookMs'> = {
  mx: '',
  ip: null,
  tls: { policy: '', outcome: '' },
  source: null,
  dsnPassedOn: false,
};

export function attemptResult(job: Job, recipients: readonly RecipientResult[], place: Place): AttemptResult {
  return { itemId: job.itemId, attemptId: job.attemptId, recipients, ...place };
}

/** All recipients alike. */
export function uniformResult(
  job: Job,
  outcome: RecipientResult['outcome'],
  reply: Reply,
  place: Place,
): AttemptResult {
  return attemptResult(
    job,
    job.recipients.map(({ address }) => resultOf(address, reply, outcome)),
    place,
  );
}

/** Ends a dialogue whose messages go back to the queue. It is reported only for a message whose final dot was sent. */
export const stopping = noReply('4.3.2', 'this node is shutting down');

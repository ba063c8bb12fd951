/** Shaped queues on a bench: mail with a sender and a stream, and loans with a priority. */
import type { DeliveryPolicy, Priority, Work } from '../../actors/delivery/delivery-domain/protocol.ts';
import type { OutgoingMessage } from '../../actors/mail/outgoing.ts';
import { QueueBench, resultOf, sampleOutgoing } from './queue-bench.ts';

export function streamMail(sender: string, stream: Priority): OutgoingMessage {
  const message = sampleOutgoing();
  return { ...message, envelope: { ...message.envelope, submitter: sender, stream } };
}

export const localParts = ({ jobs }: Work): string[] =>
  jobs.map(({ recipients }) => recipients[0]!.address.split('@')[0]!);

export class ShapedBench extends QueueBench {
  constructor(policy: Partial<DeliveryPolicy> = {}, key?: string) {
    super({ isShaped: true, ...policy }, key);
    // The first request tells the queue its policy.
    this.begin();
  }

  /** Queues messages to the local parts `SENDER1`, `SENDER2` and so on. */
  sendFrom(sender: string, stream: Priority, count = 1): void {
    const message = streamMail(sender, stream);
    for (let i = 1; i <= count; i++) this.send([`${sender}${i}@example.net`], message);
  }

  /** Ends the attempts of a dialogue with one outcome, and asks for more. */
  end(work: Work, outcome: 'delivered' | 'deferred', mailsMax = 0): Work {
    return this.finish(
      work,
      work.jobs.map((job) => resultOf(job, outcome)),
      mailsMax,
    );
  }

  borrow(borrower: string, priority: Priority | 'none', place: string | null = null, mailsMax = 1) {
    const { courier, policy } = this;
    return this.ask({ kind: 'lend', courier, policy, borrower, priority, place, mailsMax, unused: 0 });
  }

  /** Returns the borrowers that were notified since the last call. */
  called(): string[] {
    return this.takeTold().flatMap(({ key, notice }) => (notice.kind === 'look' ? [key] : []));
  }
}

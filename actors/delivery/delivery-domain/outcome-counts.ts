/** Counts the outcomes and the latency of deliveries from committed events, on the node that leads the queue or the mailbox. */
import type { EventListener } from '../../../runtime/actor/watchers.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { timeOfId } from '../../../runtime/base/ids.ts';
import type { NodeCounts } from '../../../runtime/observe/metric-table.ts';
import { mailboxes } from '../../user-data/mailbox/protocol.ts';
import type { queueMetrics } from './metrics.ts';
import { deliveryDomains } from './protocol.ts';

export function outcomeCounter(counts: NodeCounts<typeof queueMetrics>, clock: Pick<Clock, 'nowMs'>): EventListener {
  const toMailbox = counts.histogram('ringpost_end_to_end_seconds', 'mailbox');
  const toRemote = counts.histogram('ringpost_end_to_end_seconds', 'remote');
  const outcomes = counts.family('ringpost_outbound_recipients_total');
  const inDoubt = counts.counter('ringpost_in_doubt_total');
  // A message id holds the time of receipt by the clock of another node, which may be ahead.
  const secondsSinceReceipt = (mailId: string): number => Math.max(0, clock.nowMs() - timeOfId(mailId)) / 1_000;
  return ({ kind: actor, events }) => {
    if (actor === mailboxes.kind) {
      // A filter may store the message in several folders, with an event for each.
      const delivered = events.find(({ kind }) => kind === 'delivered');
      if (delivered !== undefined) toMailbox.observe(secondsSinceReceipt(delivered.subject));
    } else if (actor === deliveryDomains.kind) {
      let doubtedItem: unknown = null;
      for (const { subject, kind, detail } of events) {
        const recipients = Number(detail['recipients']);
        if (kind === 'delivered') toRemote.observe(secondsSinceReceipt(subject), recipients);
        if (kind === 'delivered' || kind === 'failed' || kind === 'expired') outcomes.of(kind).add(recipients);
        // One attempt can have several events.
        else if (kind === 'inDoubt' && detail['item'] !== doubtedItem) {
          doubtedItem = detail['item'];
          inDoubt.add();
        }
      }
    }
  };
}

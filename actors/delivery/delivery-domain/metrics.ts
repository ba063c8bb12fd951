/** Metrics of the queues and deliveries that this node leads. `queue-gauges.ts` and `outcome-counts.ts` provide them. */
import { destinations, latencyBoundsSeconds } from '../../base/kpi-sample.ts';
import type { MetricTable } from '../../../runtime/observe/metric-table.ts';

export const queueMetrics = {
  counters: {
    ringpost_outbound_recipients_total: {
      help: 'Outbound recipients that are finished, by outcome: delivered, failed or expired. The last two are bounces.',
      label: 'outcome',
      values: ['delivered', 'failed', 'expired'],
    },
    ringpost_in_doubt_total: { help: 'Outbound attempts that ended in doubt, after a lost reply or a node failure.' },
  },
  histograms: {
    ringpost_end_to_end_seconds: {
      help: 'Time from the receipt of a message to its delivery, per recipient, by destination: mailbox or remote (accepted by the next server).',
      label: 'destination',
      values: destinations,
      bounds: latencyBoundsSeconds,
    },
  },
  gauges: {
    ringpost_queue_mails: {
      help: 'Messages in the outbound queues, by state: queued, attempting, inDoubt, held or dropped (can still be restored).',
      label: 'state',
    },
    ringpost_queue_oldest_seconds: {
      help: 'Age of the oldest message in the outbound queues, by state. It is 0 when there is none.',
      label: 'state',
    },
    ringpost_queue_domains: { help: 'Destination domains with queued messages or notifications.' },
    ringpost_queue_reports: { help: 'Delivery status notifications (DSNs) waiting to be sent.' },
    ringpost_queue_domain_mails: { help: 'Messages in each of the 20 longest queues.', label: 'domain' },
    ringpost_queue_complete: {
      help: '1 when the other ringpost_queue_ metrics are up to date, 0 while some queues have not been read yet.',
    },
  },
} as const satisfies MetricTable;

/** Metrics of the outbound queues that this node leads. `queue-gauges.ts` reads them. */
import type { MetricTable } from '../../runtime/observe/metric-table.ts';

export const queueMetrics = {
  counters: {},
  histograms: {},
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

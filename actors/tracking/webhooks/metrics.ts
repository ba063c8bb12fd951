/** Metrics of webhooks. The counters are those of the sending node. The gauges describe the cluster, so every node reports the same. */
import type { MetricTable } from '../../../runtime/observe/metric-table.ts';

export const webhookMetrics = {
  counters: {
    ringpost_webhook_requests_total: {
      help: 'Requests to the receivers of webhooks, by result: accepted or failed.',
      label: 'result',
      values: ['accepted', 'failed'],
    },
    ringpost_webhook_events_dropped_total: {
      help: 'Events that left the backlog of a webhook without being accepted.',
    },
  },
  histograms: {},
  gauges: {
    ringpost_webhook_backlog: {
      help: 'Entries of the event log that webhooks have yet to handle. Absent without a webhook.',
    },
    ringpost_webhook_delay_seconds: {
      help: 'Age of the oldest event that a receiver has yet to accept. Absent without a webhook.',
    },
    ringpost_webhook_receivers_down: { help: 'Webhooks whose receiver is down. Absent without a webhook.' },
  },
} as const satisfies MetricTable;

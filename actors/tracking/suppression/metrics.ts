/** Metrics of suppression and one-click unsubscribe. */
import type { MetricTable } from '../../../runtime/observe/metric-table.ts';

export const suppressionMetrics = {
  counters: {
    ringpost_suppressed_recipients_total: {
      help: 'Recipients that were left out or refused at submission because they are on a suppression list.',
      label: 'reason',
      values: ['complaint', 'bounce', 'manual', 'unsubscribe'],
    },
    ringpost_unsubscribe_links_total: {
      help: 'Recipients of bulk mail, by their unsubscribe link: added, the own one of the sender, or none because unsubscribe.url is not set.',
      label: 'result',
      values: ['added', 'own', 'noUrl'],
    },
    ringpost_unsubscribe_requests_total: {
      help: 'POST requests to unsubscribe links.',
      label: 'result',
      values: ['unsubscribed', 'repeated', 'invalid', 'failed'],
    },
  },
  histograms: {},
  gauges: {},
} as const satisfies MetricTable;

/** Metrics of the external content filters. */
import type { MetricTable } from '../../../../runtime/observe/metric-table.ts';

export const scannerMetrics = {
  counters: {
    ringpost_content_filter_failures_total: {
      help: 'Requests to clamav, rspamd, spamd or a milter that failed or timed out.',
      label: 'filter',
      values: ['clamav', 'rspamd', 'spamd', 'milter'],
    },
  },
  histograms: {},
  gauges: {},
} as const satisfies MetricTable;

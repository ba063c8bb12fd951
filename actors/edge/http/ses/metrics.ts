/** Metrics of the SES API. */
import type { MetricTable } from '../../../../runtime/observe/metric-table.ts';

export const sesMetrics = {
  counters: {
    ringpost_ses_requests_total: {
      help: 'Requests of the SES API, by operation. It is unknown for a request that is unsupported or not authenticated.',
      label: 'operation',
    },
    ringpost_ses_errors_total: { help: 'Failed requests of the SES API, by AWS exception.', label: 'exception' },
    ringpost_ses_retries_total: {
      help: 'Messages of the SES API that were recognised as a retry and not sent again.',
    },
  },
  histograms: {},
  gauges: {},
} as const satisfies MetricTable;

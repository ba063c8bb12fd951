/** Metrics of DMARC and TLS reports. */
import type { MetricTable } from '../../../runtime/observe/metric-table.ts';

export const reportMetrics = {
  counters: {
    ringpost_aggregate_reports_sent_total: {
      help: 'Attempts to send a DMARC or TLS report, by outcome: queued, noDestination, disabled or postponed.',
      label: 'outcome',
      values: ['queued', 'noDestination', 'disabled', 'postponed'],
    },
    ringpost_aggregate_reports_received_total: {
      help: 'DMARC and TLS reports in inbound mail, by outcome: stored, duplicate, overQuota, foreignDomain, unauthenticated, invalid, busy or unavailable.',
      label: 'outcome',
      values: [
        'stored',
        'duplicate',
        'overQuota',
        'foreignDomain',
        'unauthenticated',
        'invalid',
        'busy',
        'unavailable',
      ],
    },
    ringpost_aggregate_results_dropped_total: {
      help: 'Messages and TLS sessions that are missing from sent reports, by reason: limit or unavailable.',
      label: 'reason',
      values: ['limit', 'unavailable'],
    },
  },
  histograms: {},
  gauges: {},
} as const satisfies MetricTable;

/** Metrics of the reports that arrive at signed return paths. */
import type { MetricTable } from '../../../runtime/observe/metric-table.ts';

export const returnPathMetrics = {
  counters: {
    ringpost_return_path_reports_total: {
      help: 'Inbound messages for or about a signed return path, by outcome: bounce, complaint, delay, other (no report), duplicate, unknownMessage (no longer in the event log) or invalid (forged or expired).',
      label: 'outcome',
      values: ['bounce', 'complaint', 'delay', 'other', 'duplicate', 'unknownMessage', 'invalid'],
    },
  },
  histograms: {},
  gauges: {},
} as const satisfies MetricTable;

/** Metrics of the inspection pipeline. */
import { type MetricTable, successorOf } from '../../../runtime/observe/metric-table.ts';

export const inspectionMetrics = {
  counters: {
    ringpost_inbound_verdicts_total: {
      help:
        'Decisions of the inbound checks: accept, junk, defer and refuse. Without enforcement: accept, "would junk", ' +
        '"would defer" and "would refuse".',
      label: 'verdict',
      values: ['accept', 'junk', 'defer', 'refuse'],
    },
    ringpost_inbound_refusals_untraced_total: {
      help: 'Refusals and deferrals that are logged but have no trace, because of a limit or an error.',
      label: 'reason',
      values: ['limit'],
    },
    ringpost_inbound_checks_total: {
      help: 'Results of inbound checks, as the check and its result, such as "dmarc fail".',
      label: 'result',
    },
  },
  histograms: {},
  gauges: {},
  derived: {
    ringpost_inbound_check_results_total: successorOf('ringpost_inbound_checks_total', {
      help: 'Results of inbound checks, such as the check dmarc with the result fail.',
      type: 'counter',
      labels: ['check', 'result'],
    }),
  },
} as const satisfies MetricTable;

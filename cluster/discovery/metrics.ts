/** Metrics of service discovery. They have values only if `discovery.url` is set. */
import type { MetricTable } from '../../runtime/observe/metric-table.ts';

export const discoveryMetrics = {
  counters: {},
  histograms: {},
  gauges: {
    ringpost_discovery_registered: {
      label: 'registry',
      help: '1 if the latest registration in the service registry succeeded, and 0 after a failure or while draining.',
    },
    ringpost_discovery_failures_total: {
      label: 'registry',
      type: 'counter',
      help: 'Failed attempts to update the service registry.',
    },
  },
} as const satisfies MetricTable;

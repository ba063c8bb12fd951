/** Metrics of IP pools. The couriers count them. */
import type { MetricTable } from '../../../runtime/observe/metric-table.ts';

export const poolMetrics = {
  counters: {
    ringpost_pool_attempts_total: {
      help: 'Delivery attempts of mail that belongs to an IP pool, by route: pool, fallback (its nodes are down) or overflow (its warm-up allowance is used).',
      label: 'route',
      values: ['pool', 'fallback', 'overflow'],
    },
    ringpost_pool_waits_total: {
      help: 'Times that a queue had to wait for its IP pool, by reason: fallback (its nodes are down) or overflow (its warm-up allowance is used).',
      label: 'reason',
      values: ['fallback', 'overflow'],
    },
  },
  histograms: {},
  gauges: {},
} as const satisfies MetricTable;

/** Metrics of the scrub. They are read from its saved state, so the counters continue after a restart. */
import type { MetricTable, ReadingsOf } from '../../observe/metric-table.ts';
import { type ScrubState, unrepairedCount } from './state.ts';

export const scrubMetrics = {
  counters: {},
  histograms: {},
  gauges: {
    ringpost_scrub_checked_bytes_total: {
      help: 'Bytes of rows and bodies that the scrub has checked.',
      type: 'counter',
    },
    ringpost_scrub_found_total: { help: 'Damaged rows and bodies that the scrub has found.', type: 'counter' },
    ringpost_scrub_repaired_total: { help: 'Findings of the scrub that were repaired or deleted.', type: 'counter' },
    ringpost_scrub_unrepaired: { help: 'Damaged rows and bodies on this node that are not repaired yet.' },
    ringpost_scrub_progress_ratio: { help: 'Estimated progress of the latest scrub pass, from 0 to 1.' },
    ringpost_scrub_last_completed_timestamp_seconds: {
      help: 'Unix time at which the last complete scrub pass ended. 0 before the first.',
    },
  },
} as const satisfies MetricTable;

export const scrubReadings = (state: ScrubState): ReadingsOf<typeof scrubMetrics> => ({
  ringpost_scrub_checked_bytes_total: state.totals.bytes,
  ringpost_scrub_found_total: state.totals.found,
  ringpost_scrub_repaired_total: state.totals.repaired,
  ringpost_scrub_unrepaired: unrepairedCount(state),
  ringpost_scrub_progress_ratio: state.pass?.share ?? 0,
  ringpost_scrub_last_completed_timestamp_seconds: Math.floor((state.lastEndedMs ?? 0) / 1000),
});

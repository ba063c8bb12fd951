/** Metrics of the event log. The node that leads a partition counts its events, a few seconds after their commit. */
import type { EventListener } from '../../../runtime/actor/watchers.ts';
import type { MetricTable, NodeCounts } from '../../../runtime/observe/metric-table.ts';
import { eventLogs, eventTypes } from './protocol.ts';

export const eventMetrics = {
  counters: {
    ringpost_mail_events_total: {
      help: 'Events of tracked mail, one per recipient, by type.',
      label: 'type',
      values: eventTypes,
    },
    ringpost_mail_events_evicted_total: {
      help: 'Events that were deleted before their retention ended, because of events.storedMax.',
    },
  },
  histograms: {},
  gauges: {},
} as const satisfies MetricTable;

/** Reads the totals that `housekeeping.ts` records. */
export function eventCounter(counts: NodeCounts<typeof eventMetrics>): EventListener {
  const byType = counts.family('ringpost_mail_events_total');
  const evicted = counts.counter('ringpost_mail_events_evicted_total');
  return ({ kind, events }) => {
    if (kind !== eventLogs.kind) return;
    for (const { detail } of events) {
      for (const type of eventTypes) byType.of(type).add(Number(detail[type] ?? 0));
      evicted.add(Number(detail['evicted'] ?? 0));
    }
  };
}

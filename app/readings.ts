/** Connects the metrics of queues and deliveries to the core of a node. */
import type { queueMetrics } from '../actors/delivery/delivery-domain/metrics.ts';
import { outcomeCounter } from '../actors/delivery/delivery-domain/outcome-counts.ts';
import { queueReadings } from '../actors/delivery/delivery-domain/queue-readings.ts';
import { eventCounter, type eventMetrics } from '../actors/tracking/event-log/metrics.ts';
import { senderReadings } from '../actors/tracking/senders/metrics.ts';
import { systemClock } from '../runtime/base/clock.ts';
import type { NodeOptions } from '../runtime/node/node.ts';
import type { Logger } from '../runtime/observe/logger.ts';
import type { NodeCounts, Readings } from '../runtime/observe/metric-table.ts';

/** @param others reads the gauges of the remaining subsystems */
export function mailReadings(log: Logger, others: () => Promise<Readings>): NonNullable<NodeOptions['readings']> {
  return (core, counts) => {
    const queues = queueReadings(core, systemClock, log);
    core.engine.watchEvents(outcomeCounter(counts as NodeCounts<typeof queueMetrics>, systemClock));
    core.engine.watchEvents(eventCounter(counts as NodeCounts<typeof eventMetrics>));
    return {
      read: async () => ({ ...(await queues.read()), ...(await senderReadings(core)), ...(await others()) }),
      close: () => queues.close(),
    };
  };
}

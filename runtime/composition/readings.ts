/** Connects the metrics of queues and deliveries to the core of a node. */
import type { queueMetrics } from '../../actors/delivery-domain/metrics.ts';
import { outcomeCounter } from '../../actors/delivery-domain/outcome-counts.ts';
import { queueReadings } from '../../actors/delivery-domain/queue-readings.ts';
import { eventCounter, type eventMetrics } from '../../actors/event-log/metrics.ts';
import { senderReadings } from '../../actors/senders/metrics.ts';
import { systemClock } from '../base/clock.ts';
import type { NodeOptions } from '../node/node.ts';
import type { Logger } from '../observe/logger.ts';
import type { NodeCounts, Readings } from '../observe/metric-table.ts';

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

/** Connects the queue gauges to the core of a node. They cover the delivery domains in the shards that this node leads. */
import { actorKeys } from '../../../runtime/actor/actor-keys.ts';
import { shardOf } from '../../../runtime/actor/shard.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { shardId } from '../../../runtime/base/ids.ts';
import type { Core } from '../../../runtime/node/core.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import { deliveryDomains } from './protocol.ts';
import { QueueGauges } from './queue-gauges.ts';
import type { Service } from '../../../runtime/node/service.ts';
import { outcomeCounter } from './outcome-counts.ts';

/** Reports the gauges of the queues, and counts the outcomes of deliveries. */
export function queueService(clock: Clock, log: Pick<Logger, 'error'>): Service {
  let gauges: QueueGauges;
  return {
    attach(core, counts) {
      gauges = queueReadings(core, clock, log);
      core.engine.watchEvents(outcomeCounter(counts as Parameters<typeof outcomeCounter>[0], clock));
    },
    readings: () => gauges.read(),
    async levels() {
      const { ringpost_queue_oldest_seconds: ages } = await gauges.read();
      return { queueHeldSeconds: new Map(ages).get('held') ?? 0 };
    },
    detach: () => gauges.close(),
  };
}

export function queueReadings(core: Core, clock: Clock, log: Pick<Logger, 'error'>): QueueGauges {
  const { shardCount } = core.directory.header;
  const ledShards = (): ReadonlySet<number> =>
    new Set(Array.from({ length: shardCount }, (_, shard) => shardId(shard)).filter((shard) => core.log.serves(shard)));
  const pause = (): Promise<void> => new Promise((resolve) => clock.soon(resolve));
  return new QueueGauges({
    engine: core.engine,
    clock,
    shardOf: (domain) => shardOf(deliveryDomains.kind, domain, shardCount),
    leads: (shard) => core.log.serves(shard),
    keys: (after, limit) =>
      actorKeys(core.store, shardCount, { kind: deliveryDomains.kind, after, limit, shards: ledShards() }, pause),
    failed: (err) => log.error({ err }, 'failed to count the queues; retrying at the next scrape'),
  });
}

/** Connects the core thread to the log thread. */
import { join } from 'node:path';
import type { Inspection } from '../runtime/node/core-target.ts';
import { systemClock } from '../runtime/base/clock.ts';
import type { Core } from '../runtime/node/core.ts';
import type { Logger } from '../runtime/observe/logger.ts';
import { logsApi } from '../runtime/observe/logs/api.ts';
import { logStoreOff } from '../runtime/observe/logs/codes.ts';
import { consumerCloseMsMax } from '../runtime/observe/logs/record.ts';
import { sealSegments } from '../runtime/observe/logs/seal-segments.ts';
import { logDirectoryName, Segments } from '../runtime/observe/logs/segments.ts';
import type { Readings } from '../runtime/observe/metric-table.ts';
import { shippingPort } from '../runtime/observe/shipping/core-side.ts';
import { type ShippingOptions, shippingOptions } from '../runtime/observe/shipping/options.ts';
import { filesSealerOf } from '../runtime/store/sealing/files-key.ts';
import { jmapThreadName } from '../actors/edge/jmap/protocol.ts';
import type { CoreApi } from '../runtime/threads/core-api.ts';
import { coreThreadName, logFeedOf } from '../runtime/threads/log-feed.ts';
import { LogThread, logThreadName } from '../runtime/threads/log-thread.ts';
import type { Config } from './config.ts';
import { hasLogConsumers } from './log-consumers.ts';

export interface LogWorkerSeed {
  readonly config: Config;
  /** Resolved on the core thread, because the secrets in `config` do not survive a copy. */
  readonly shipping: ShippingOptions | null;
}

export interface NodeLogs {
  /** Starts the log thread, and returns the inspections that it answers. The core has locked the data directory by now. */
  start(core: Core): readonly [string, Inspection][];
  /** Directs the counters of the log thread to the node's metrics. */
  countIn(core: Pick<CoreApi, 'count'>): void;
  readings(): Promise<Readings>;
  /** Never rejects. */
  stop(): Promise<void>;
}

const earlyCountsMax = 1_000;

export const needsLogThread = (config: Config): boolean => config.log.storeBytesMax > 0 || hasLogConsumers(config);

/** @param workers the names of the worker threads */
export function composeLogs(config: Config, version: string, log: Logger, workers: readonly string[]): NodeLogs {
  const feed = logFeedOf(coreThreadName);
  const earlyCounts: Parameters<CoreApi['count']>[] = [];
  let metrics: Pick<CoreApi, 'count'> | undefined;
  let stopSealing: (() => void) | undefined;
  const seed: LogWorkerSeed = { config, shipping: shippingOptions(config, version, process.env) };
  const thread = new LogThread({
    entry: new URL('./log-worker.ts', import.meta.url).href,
    threads: [coreThreadName, logThreadName, jmapThreadName, ...workers],
    config: seed,
    clock: systemClock,
    log,
    count(...count) {
      if (metrics !== undefined) metrics.count(...count);
      else if (earlyCounts.length < earlyCountsMax) earlyCounts.push(count);
    },
  });
  const shipping = shippingPort(seed.shipping, thread);
  return {
    readings: shipping.readings,
    start({ engine, ring }) {
      if (feed !== undefined) {
        thread.start();
        engine.watchEvents(({ kind, atMs, events }) => {
          const lines = events.reduce((sum, { logLines }) => sum + (logLines?.length || 1), 0);
          feed.add({ kind, atMs, events }, lines);
        });
      } else {
        // There is no log thread, but an earlier run may have left segments.
        const segments = new Segments(join(config.data, logDirectoryName), () => filesSealerOf(config.data));
        ring.whenFilesKey(() => (stopSealing = sealSegments(segments, systemClock, log)));
      }
      return [
        ...shipping.inspections,
        logsApi.search.handledBy((search) => {
          if (config.log.storeBytesMax === 0) throw logStoreOff();
          return logsApi.search.call(thread, search);
        }),
      ];
    },
    countIn(core) {
      metrics = core;
      for (const count of earlyCounts.splice(0)) core.count(...count);
    },
    async stop() {
      metrics = undefined;
      stopSealing?.();
      feed?.flush();
      await thread.stop(consumerCloseMsMax);
    },
  };
}

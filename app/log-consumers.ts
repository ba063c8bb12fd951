/** The consumers of the log thread other than the local store. */
import type { LogConsumer, LogConsumerContext } from '../runtime/observe/logs/record.ts';
import { activeDestinations } from '../runtime/observe/shipping/options.ts';
import type { Config } from './config.ts';

/** A node without a consumer starts no log thread. */
export function hasLogConsumers(config: Config): boolean {
  return config.log.mailEventsToStderr || activeDestinations(config, process.env).length > 0;
}

/** Runs on the log thread. Imports only the consumers that are configured. `log-worker.ts` opens the shippers, which also answer calls. */
export async function openLogConsumers(config: Config, _context: LogConsumerContext): Promise<LogConsumer[]> {
  const consumers: LogConsumer[] = [];
  if (config.log.mailEventsToStderr) {
    consumers.push((await import('../actors/operations/mail-log/stderr-consumer.ts')).mailEventsToStderr());
  }
  return consumers;
}

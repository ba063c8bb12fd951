/** Entry point of the log thread. Connects the feeds of all threads to the local store and the other consumers. */
import { join, resolve } from 'node:path';
import { abandonedRecords, auditEntry, type AuditFeedItem } from '../actors/operations/audit/log-line.ts';
import { MailEventLines, type TurnEvents } from '../actors/operations/mail-log/events.ts';
import type { EdgeMailEvent } from '../actors/operations/mail-log/fields.ts';
import { systemClock as clock } from '../runtime/base/clock.ts';
import { systemRandom as random } from '../runtime/base/random.ts';
import { threadLogger } from '../runtime/observe/logger.ts';
import { logsApi } from '../runtime/observe/logs/api.ts';
import { entryOfLine } from '../runtime/observe/logs/entries.ts';
import type { LogConsumer, LogEntry } from '../runtime/observe/logs/record.ts';
import { sealSegments } from '../runtime/observe/logs/seal-segments.ts';
import { searchLogs } from '../runtime/observe/logs/search.ts';
import { logDirectoryName, Segments } from '../runtime/observe/logs/segments.ts';
import { LogStore } from '../runtime/observe/logs/store.ts';
import type { Shipping } from '../runtime/observe/shipping/shipping.ts';
import { freeBytesAt } from '../runtime/store/file-system.ts';
import { filesSealerOf } from '../runtime/store/sealing/files-key.ts';
import { logThreadName } from '../runtime/threads/log-thread.ts';
import { runLogThread } from '../runtime/threads/log-thread-main.ts';
import { watchTurns } from '../runtime/watchdog/watcher.ts';
import { openLogConsumers } from './log-consumers.ts';
import type { LogWorkerSeed } from './logs.ts';

await runLogThread<LogWorkerSeed>(async ({ config, shipping }, count) => {
  const { storeBytesMax: bytesMax, storeAgeMsMax: ageMsMax, level } = config.log;
  const node = config.node.id;
  const log = threadLogger(logThreadName, level);
  if (config.watchdog.turnMsMax > 0) watchTurns((err) => log.error({ err }, 'the watchdog failed to check a turn'));
  const context = { clock, log, count };
  const segments = new Segments(join(resolve(config.data), logDirectoryName), () => filesSealerOf(config.data));
  const stopSealing = sealSegments(segments, clock, log);
  const space = { freeBytesMin: config.store.freeBytesMin, freeBytes: () => freeBytesAt(config.data) };
  const store = bytesMax === 0 ? [] : [new LogStore({ ...context, ...space, segments, bytesMax, ageMsMax })];
  const shippers: Shipping[] = [];
  if (shipping !== null) {
    const { openShipping } = await import('../runtime/observe/shipping/shipping.ts');
    shippers.push(await openShipping({ ...shipping, clock, random, environment: process.env }, log));
  }
  const consumers: LogConsumer[] = [...store, ...shippers, ...(await openLogConsumers(config, context))];
  const mailEvents = new MailEventLines(node);
  return {
    take(thread, items) {
      const entries: LogEntry[] = [];
      for (const item of items) {
        if (typeof item === 'string') entries.push(entryOfLine(item, node));
        else if ('audit' in item) entries.push(auditEntry((item as AuditFeedItem).audit, node, clock.nowMs()));
        else if ('events' in item) {
          mailEvents.ofTurn(item as TurnEvents, entries);
          for (const record of abandonedRecords(item as TurnEvents))
            entries.push(auditEntry(record, node, clock.nowMs()));
        } else entries.push(mailEvents.ofEdge(item as EdgeMailEvent, thread));
      }
      for (const consumer of consumers) consumer.take(entries);
    },
    dropped: (lines) => count('ringpost_log_lines_dropped_total', { reason: 'backlog' }, lines),
    handlers: new Map([
      logsApi.search.handledBy((search) => searchLogs(segments, clock, search)),
      ...shippers.flatMap(({ handlers }) => handlers),
    ]),
    bug: (err) => log.error({ err }, 'failed to answer a request to the log thread'),
    async close() {
      stopSealing();
      await Promise.all(consumers.map((consumer) => consumer.close()));
    },
  };
});

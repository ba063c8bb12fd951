/** A log line as the log thread passes it on, and the interface of those that consume it. `docs/monitor/logs.md` lists the fields. */
import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../logger.ts';

export const recordLevels = ['trace', 'debug', 'info', 'warn', 'error', 'fatal'] as const;

export type RecordLevel = (typeof recordLevels)[number];

/** The `event` of an audit record. No log level filters it. */
export const auditEvent = 'audit';

export interface LogRecord {
  /** ISO 8601 in UTC, with milliseconds. */
  readonly time: string;
  readonly level: RecordLevel;
  readonly node: string;
  /** Absent for the core thread. */
  readonly thread?: string;
  readonly text: string;
  /** Present only in mail events (`actors/operations/mail-log/events.ts`) and audit records. */
  readonly event?: string;
  /** Any JSON value. */
  readonly [field: string]: unknown;
}

export interface LogEntry {
  readonly atMs: number;
  /** Free of secrets and bounded in size. */
  readonly record: LogRecord;
  /** `record` as JSON, without a line end. */
  readonly line: string;
}

/** Runs on the log thread, and receives the lines of all threads. */
export interface LogConsumer {
  /** Called a few times per second. It must not block, and must bound what it keeps. */
  take(entries: readonly LogEntry[]): void;
  /** Called when the node stops. The thread is terminated `consumerCloseMsMax` later. */
  close(): Promise<void>;
}

export const consumerCloseMsMax = 1_000;

export interface LogConsumerContext {
  readonly clock: Clock;
  /** Its lines reach the consumers too, so log changes of state, and not each failure. */
  readonly log: Logger;
  /** Adds to a counter of the node's metrics. Each call is a message to the core thread, so count per batch. */
  readonly count: (metric: string, labels: Readonly<Record<string, string>>, by: number) => void;
}

/**
 * Buffers, batches, retries and counts the records of one destination.
 *
 * `add` never waits. Every record that passes the level filter is counted as sent, queued or dropped. One batch is in flight at a
 * time, and it counts against the buffer until the receiver has answered.
 */
import type { Clock } from '../../base/clock.ts';
import type { ErrorData } from '../../base/errors.ts';
import type { Random } from '../../base/random.ts';
import { backoffMs } from '../../base/waiting.ts';
import type { Logger } from '../logger.ts';
import { auditEvent, type LogEntry, type RecordLevel, recordLevels } from '../logs/record.ts';
import type { Destination, Outcome } from './destination.ts';
import { Link } from './link.ts';
import type { DestinationName } from './options.ts';
import { RecordQueue } from './record-queue.ts';
import type { DestinationReport, DestinationTest, DropReason } from './report.ts';

export interface ShipperOptions {
  readonly name: DestinationName;
  readonly destination: Destination;
  readonly level: RecordLevel;
  readonly bufferBytesMax: number;
  readonly timeoutMs: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Pick<Logger, 'info' | 'warn'>;
}

const batchRecordsMax = 1_000;
/** Below the 1 MB that nginx and older Splunk servers accept by default. */
const batchBytesMax = 512 * 1024;
const lingerMs = 1_000;
const backoffMsMin = 1_000;
const backoffMsMax = 30_000;
/** A wrong Retry-After must not suspend shipping for longer. */
const retryAfterMsMax = 300_000;
const warningIntervalMs = 60_000;
/** How long a drop is reported as recent. */
const recentMs = 900_000;

export class Shipper {
  readonly #options: ShipperOptions;
  readonly #levels: ReadonlySet<RecordLevel>;
  readonly #link: Link;
  readonly #queue = new RecordQueue();
  readonly #dropped: Record<DropReason, number> = { bufferFull: 0, rejected: 0 };
  #sent = 0;
  #failures = 0;
  #failuresInRow = 0;
  #lastError: ErrorData | null = null;
  #droppedAtMs = Number.NEGATIVE_INFINITY;
  #warnedAtMs = Number.NEGATIVE_INFINITY;
  #isRecoveryDue = false;
  /** Set when a record did not fit, so that further ones are dropped without the cost of encoding them. */
  #isFull = false;
  #isStopping = false;
  #cancelTimer: (() => void) | null = null;
  #sending: Promise<void> | null = null;

  constructor(options: ShipperOptions) {
    this.#options = options;
    this.#levels = new Set(recordLevels.slice(recordLevels.indexOf(options.level)));
    this.#link = new Link(options.destination, options.clock, options.timeoutMs);
  }

  add(entry: LogEntry): void {
    const { level, event } = entry.record;
    if (this.#isStopping || !(this.#levels.has(level) || event === auditEvent)) return;
    if (this.#isFull) return this.#drop('bufferFull', 1);
    const { destination, bufferBytesMax } = this.#options;
    const encoded = destination.encode(entry);
    if (this.#queue.sizeBytes + encoded.length > bufferBytesMax) {
      this.#isFull = this.#queue.length > 0;
      this.#drop('bufferFull', 1);
    } else {
      this.#queue.push(encoded);
    }
    if (this.#failuresInRow === 0) this.#schedule();
  }

  report(): DestinationReport {
    const { name, destination, clock } = this.#options;
    return {
      name,
      address: destination.address,
      sent: this.#sent,
      queued: this.#queue.length,
      queuedBytes: this.#queue.sizeBytes,
      dropped: { ...this.#dropped },
      failures: this.#failures,
      isFailing: this.#failuresInRow > 0,
      hasRecentDrops: clock.monotonicMs() - this.#droppedAtMs < recentMs,
      lastError: this.#lastError,
    };
  }

  /** Sends one record over a new connection, regardless of the level, the buffer and the back-off. */
  async test(entry: LogEntry): Promise<DestinationTest> {
    const { name, destination, clock, timeoutMs } = this.#options;
    const link = new Link(destination, clock, timeoutMs);
    const { error } = await link.send([Buffer.from(destination.encode(entry))]);
    link.close();
    return { name, address: destination.address, error: error?.data ?? null };
  }

  /** Sends what is queued until the first failure, for at most `flushMs`. */
  async stop(flushMs: number): Promise<void> {
    const { name, clock, log } = this.#options;
    this.#isStopping = true;
    const cancel = clock.after(flushMs, () => this.#link.close());
    this.#cancelTimer?.();
    this.#schedule();
    while (this.#sending !== null) await this.#sending;
    cancel();
    this.#link.close();
    const count = this.#queue.length;
    if (count > 0) log.warn({ logDestination: name, count }, 'log records were not shipped before the stop');
  }

  #schedule(): void {
    if (this.#sending !== null || this.#queue.length === 0) return;
    const { length, sizeBytes } = this.#queue;
    const isBatchFull =
      length >= batchRecordsMax || sizeBytes >= Math.min(batchBytesMax, this.#options.bufferBytesMax / 4);
    if (isBatchFull || this.#isStopping) this.#start();
    else this.#cancelTimer ??= this.#options.clock.after(lingerMs, () => this.#start());
  }

  #start(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
    const batch = this.#queue.peek(batchRecordsMax, batchBytesMax);
    this.#sending = this.#link.send(batch).then((outcome) => this.#settle(batch, outcome));
  }

  #settle(batch: readonly Buffer[], { rejected = 0, retry = [], error, retryAfterMs = 0 }: Outcome): void {
    const { name, clock, log } = this.#options;
    const accepted = batch.length - rejected - retry.length;
    this.#sending = null;
    this.#queue.settle(batch.length, retry);
    if (retry.length < batch.length) this.#isFull = false;
    this.#sent += accepted;
    if (error !== undefined) {
      this.#failures++;
      this.#lastError = error.data;
      this.#warn(error.code, error.message);
    }
    if (rejected > 0) this.#drop('rejected', rejected);
    if (accepted > 0) this.#failuresInRow = 0;
    if (accepted === 0 || retry.length > 0) {
      this.#failuresInRow++;
      if (!this.#isStopping) this.#cancelTimer = clock.after(this.#backoffMs(retryAfterMs), () => this.#resume());
      return;
    }
    if (error === undefined && this.#isRecoveryDue) {
      this.#isRecoveryDue = false;
      log.info({ logDestination: name }, 'log shipping resumed');
    }
    this.#schedule();
  }

  /** Ends a back-off. If the last batch was rejected and nothing waits, it checks again later. */
  #resume(): void {
    if (this.#queue.length > 0) this.#start();
    else this.#cancelTimer = this.#options.clock.after(lingerMs, () => this.#resume());
  }

  /** The jitter keeps the nodes of a cluster from retrying at the same moment. */
  #backoffMs(retryAfterMs: number): number {
    const fullMs = backoffMs(backoffMsMin, this.#failuresInRow - 1, backoffMsMax);
    const jitteredMs = fullMs * (0.5 + this.#options.random.bytes(1)[0]! / 510);
    return Math.max(jitteredMs, Math.min(retryAfterMs, retryAfterMsMax));
  }

  #drop(reason: DropReason, count: number): void {
    this.#dropped[reason] += count;
    this.#droppedAtMs = this.#options.clock.monotonicMs();
    if (reason === 'bufferFull') this.#warn('logsDropped', 'The buffer is full, so new records are dropped.');
  }

  #warn(code: string, reason: string): void {
    const { name, clock, log } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#warnedAtMs < warningIntervalMs) return;
    this.#warnedAtMs = nowMs;
    this.#isRecoveryDue = true;
    const dropped = this.#dropped.bufferFull + this.#dropped.rejected;
    log.warn({ logDestination: name, code, reason, dropped }, 'log shipping failed');
  }
}

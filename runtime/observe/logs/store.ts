/**
 * Writes all log lines of a node to its segments, and keeps them within their size and age.
 *
 * The store gives way to mail: it frees its space before the node would reject mail for lack of it. A failed write loses only its batch.
 */
import type { LogConsumer, LogConsumerContext, LogEntry } from './record.ts';
import type { Segment, Segments } from './segments.ts';
import { timeRangeOf } from '../../base/clock.ts';

export interface LogStoreOptions extends LogConsumerContext {
  readonly segments: Segments;
  readonly bytesMax: number;
  readonly ageMsMax: number;
  /** The free space below which the node rejects mail. */
  readonly freeBytesMin: number;
  readonly freeBytes: () => number;
}

/** Whole segments are deleted, so each covers at most this share of the size and of the age. */
const segmentShare = 1 / 16;
const segmentBytesMax = 64 * 1024 * 1024;
/** The store leaves this multiple of `freeBytesMin` free. */
const headroomFactor = 1.25;
const pruneEveryMs = 5_000;

type Problem = 'diskLow' | 'writeFailed';

interface OpenSegment {
  readonly number: number;
  readonly startedMs: number;
  readonly isSealed: boolean;
  sizeBytes: number;
}

export class LogStore implements LogConsumer {
  readonly #o: LogStoreOptions;
  /** Null until the first write, and after a failed one, which may have left a torn line. */
  #current: OpenSegment | null = null;
  #lastNumber = 0;
  #isDiskLow = false;
  #problem: Problem | null = null;
  #cancelTimer = (): void => {};

  constructor(options: LogStoreOptions) {
    this.#o = options;
    this.#pruneRegularly();
  }

  take(entries: readonly LogEntry[]): void {
    const { bytesMax } = this.#o;
    const charactersMax = bytesMax * segmentShare;
    let text = '';
    let count = 0;
    for (const { line } of entries) {
      text += `${line}\n`;
      count++;
      if (text.length < charactersMax) continue;
      this.#write(text, count);
      [text, count] = ['', 0];
    }
    if (count > 0) this.#write(text, count);
  }

  close(): Promise<void> {
    this.#cancelTimer();
    return Promise.resolve();
  }

  #write(text: string, lineCount: number): void {
    const { segments, clock, bytesMax, ageMsMax, count } = this.#o;
    const bytes = Buffer.from(text);
    const fullBytes = Math.min(bytesMax * segmentShare, segmentBytesMax);
    try {
      const nowMs = clock.monotonicMs();
      const current = this.#current;
      const isFull = current !== null && current.sizeBytes + bytes.length > fullBytes;
      const isSealed = segments.isSealing;
      if (current?.isSealed !== isSealed || isFull || nowMs - current.startedMs > ageMsMax * segmentShare) {
        this.#current = null;
        this.#prune(Math.max(fullBytes, bytes.length));
      }
      if (!this.#isDiskLow) {
        if (this.#current === null) segments.createDirectory();
        this.#current ??= { number: ++this.#lastNumber, startedMs: nowMs, isSealed, sizeBytes: 0 };
        this.#current.sizeBytes += segments.append(this.#current.number, bytes, isSealed);
      }
      this.#report(this.#isDiskLow ? 'diskLow' : null);
    } catch (error) {
      this.#current = null;
      this.#report('writeFailed', error);
    }
    if (this.#problem !== null) count('ringpost_log_lines_dropped_total', { reason: this.#problem }, lineCount);
  }

  #pruneRegularly(): void {
    this.#cancelTimer = this.#o.clock.after(pruneEveryMs, () => this.#pruneRegularly());
    try {
      this.#prune(0);
    } catch (error) {
      this.#report('writeFailed', error);
    }
  }

  /** @param roomBytes what the next segment will need */
  #prune(roomBytes: number): void {
    const { segments, clock, bytesMax, ageMsMax, freeBytes, freeBytesMin } = this.#o;
    const all = segments.list();
    this.#lastNumber = Math.max(this.#lastNumber, all.at(-1)?.number ?? 0);
    let excessBytes = all.reduce((sum, { sizeBytes }) => sum + sizeBytes, roomBytes) - bytesMax;
    let missingBytes = freeBytesMin * headroomFactor - freeBytes();
    const isExpired = ({ modifiedMs }: Segment): boolean => timeRangeOf(clock).earliestMs - modifiedMs > ageMsMax;
    for (const segment of all) {
      // The newest segment may tell why the disk is low.
      const givesWay = missingBytes > 0 && segment !== all.at(-1);
      if (excessBytes <= 0 && !givesWay && !isExpired(segment) && segment.sizeBytes > 0) continue;
      segments.remove(segment.number);
      if (segment.number === this.#current?.number) this.#current = null;
      excessBytes -= segment.sizeBytes;
      missingBytes -= segment.sizeBytes;
    }
    this.#isDiskLow = missingBytes > 0;
  }

  #report(problem: Problem | null, err?: unknown): void {
    if (problem === this.#problem) return;
    this.#problem = problem;
    const { log, segments } = this.#o;
    const { path } = segments;
    if (problem === null) log.info({ path }, 'the log store is being written again');
    else if (problem === 'diskLow') log.warn({ path }, 'the log store is paused until the disk has more free space');
    else log.error({ path, err }, 'cannot write the log store; check its disk and its permissions');
  }
}

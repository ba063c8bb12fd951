/**
 * The KPI history of a node: a day by the minute and 30 days by the hour, in two files of together at most 4.4 MiB.
 *
 * It is outside the replicated log and outside backups. While the disk is low or fails, the last hour waits in memory and is still
 * part of every answer. Reads and writes take turns, so an answer counts each sample once.
 */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { dayMs, hourMs, minuteMs } from '../../../runtime/base/durations.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import { RingFile } from './ring-file.ts';
import { type KpiSample, mergeOverTime, sampleEveryMs, timeOf } from '../../base/kpi-sample.ts';

export interface KpiHistoryOptions {
  readonly directory: string;
  readonly isDiskLow: () => boolean;
  readonly log: Pick<Logger, 'info' | 'warn'>;
}

export interface HistoryQuery {
  /** A multiple of `stepMs`. */
  readonly fromMs: number;
  /** Whole minutes. Only whole hours reach back further than a day. */
  readonly stepMs: number;
}

interface Tier {
  readonly file: RingFile;
  readonly unwritten: KpiSample[];
}

const unwrittenMax = hourMs / sampleEveryMs;

export class KpiHistory {
  readonly #o: KpiHistoryOptions;
  readonly #minutes: Tier;
  readonly #hours: Tier;
  #turns: Promise<unknown> = Promise.resolve();
  #isWriteQueued = false;
  #isFailing = false;

  constructor(options: KpiHistoryOptions) {
    this.#o = options;
    // The extra slots serve a query that is rounded to its step. The numbers of slots are part of the file format.
    const tier = (name: string, stepMs: number, keptMs: number): Tier => ({
      file: new RingFile(join(options.directory, name), stepMs, keptMs / stepMs),
      unwritten: [],
    });
    this.#minutes = tier('minutes', minuteMs, dayMs + hourMs);
    this.#hours = tier('hours', hourMs, 31 * dayMs);
  }

  add(sample: KpiSample): void {
    for (const { unwritten } of [this.#minutes, this.#hours])
      if (unwritten.push(sample) > unwrittenMax) unwritten.shift();
    if (this.#isWriteQueued) return;
    this.#isWriteQueued = true;
    void this.#inTurn(() => this.#write());
  }

  /** Resolves when the writes that have begun are done. */
  async settled(): Promise<void> {
    await this.#turns;
  }

  /**
   * Returns one sample for each step in which the node ran, oldest first. What is stored for times after `nowMs` is left out.
   * @param open returns the sample that has not been added yet
   */
  read({ fromMs, stepMs }: HistoryQuery, nowMs: number, open: () => Promise<KpiSample[]>): Promise<KpiSample[]> {
    const { file, unwritten } = stepMs % hourMs === 0 ? this.#hours : this.#minutes;
    return this.#inTurn(async () => {
      const steps = new Map<number, KpiSample>();
      const take = (sample: KpiSample): void => {
        if (timeOf(sample) < fromMs) return;
        const step = Math.floor(timeOf(sample) / stepMs);
        const earlier = steps.get(step);
        steps.set(step, earlier === undefined ? sample : mergeOverTime([earlier, sample])!);
      };
      try {
        for await (const sample of file.read(fromMs, nowMs)) take(sample);
      } catch (error) {
        this.#failed(error);
      }
      const latest = await open();
      for (const sample of [...unwritten, ...latest]) take(sample);
      return [...steps].sort(([a], [b]) => a - b).map(([, sample]) => sample);
    });
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#turns.then(work);
    this.#turns = Promise.allSettled([result]).then(() => undefined);
    return result;
  }

  async #write(): Promise<void> {
    this.#isWriteQueued = false;
    if (this.#o.isDiskLow()) return;
    try {
      await mkdir(this.#o.directory, { recursive: true, mode: 0o700 });
      for (const { file, unwritten } of [this.#minutes, this.#hours]) {
        for (let sample = unwritten[0]; sample !== undefined; sample = unwritten[0]) {
          await file.add(sample);
          if (unwritten[0] === sample) unwritten.shift();
        }
      }
      if (this.#isFailing) this.#o.log.info({}, 'the KPI history is being saved again');
      this.#isFailing = false;
    } catch (error) {
      this.#failed(error);
    }
  }

  #failed(err: unknown): void {
    const { directory, log } = this.#o;
    if (!this.#isFailing)
      log.warn(
        { err },
        `cannot use the KPI history, so only the last hour is kept. Fix: check ${directory}, or delete it.`,
      );
    this.#isFailing = true;
  }
}

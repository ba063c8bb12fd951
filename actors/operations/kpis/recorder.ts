/** Samples the KPIs of a node every ten seconds, and keeps the last hour in memory. */
import type { Clock } from '../../../runtime/base/clock.ts';
import { type KpiReading, type KpiSample, sampleBetween, sampleEveryMs } from '../../base/kpi-sample.ts';

export interface KpiRecorderOptions {
  readonly clock: Clock;
  readonly read: () => Promise<KpiReading>;
  /** Receives each finished sample. */
  readonly sampled: (sample: KpiSample) => void;
  readonly failed: (error: unknown) => void;
}

const samplesKept = 3_600_000 / sampleEveryMs;

export class KpiRecorder {
  readonly #o: KpiRecorderOptions;
  readonly #samples: KpiSample[] = [];
  /** The reading at which the open sample began. Null unless the recorder runs and has had a reading. */
  #last: KpiReading | null = null;
  #cancel: (() => void) | undefined;
  #sampling: Promise<void> = Promise.resolve();

  constructor(options: KpiRecorderOptions) {
    this.#o = options;
  }

  /** @param first the totals from which the first sample counts, or null to count from the next reading */
  start(first: KpiReading | null): void {
    this.#last = first;
    this.#schedule();
  }

  /** Finishes the open sample. */
  async stop(): Promise<void> {
    await this.#sampling;
    this.#cancel?.();
    if (this.#last !== null) await this.#sample();
    this.#last = null;
  }

  /** Returns the open sample, from the last finished one until now, or nothing unless the recorder runs. */
  async open(): Promise<KpiSample[]> {
    if (this.#last === null) return [];
    const reading = await this.#o.read();
    const sample = this.#last === null ? null : sampleBetween(this.#last, reading);
    return sample === null ? [] : [sample];
  }

  /** Returns the fewest samples that cover `windowMs`, oldest first. The last one is the open sample. */
  async recent(windowMs: number): Promise<KpiSample[]> {
    const samples = await this.open();
    let coveredMs = samples[0]?.spanMs ?? 0;
    for (const sample of this.#samples.toReversed()) {
      if (coveredMs >= windowMs) break;
      samples.push(sample);
      coveredMs += sample.spanMs;
    }
    return samples.reverse();
  }

  /** Samples end on multiples of their length, so that none straddles two minutes, and those of all nodes line up. */
  #schedule(): void {
    const { clock } = this.#o;
    const waitMs = sampleEveryMs - (clock.nowMs() % sampleEveryMs);
    // A timer that fired a moment early must not fire again at once.
    this.#cancel = clock.after(waitMs < sampleEveryMs / 10 ? waitMs + sampleEveryMs : waitMs, () => {
      this.#sampling = this.#sample().then(() => this.#schedule());
    });
  }

  /** After a failure, the next sample covers the time of both. */
  async #sample(): Promise<void> {
    try {
      const reading = await this.#o.read();
      const sample = this.#last === null ? null : sampleBetween(this.#last, reading);
      this.#last = reading;
      if (sample === null) return;
      if (this.#samples.push(sample) > samplesKept) this.#samples.shift();
      this.#o.sampled(sample);
    } catch (error) {
      this.#o.failed(error);
    }
  }
}

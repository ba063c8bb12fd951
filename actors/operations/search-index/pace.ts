/**
 * Makes indexing yield to mail. The rest after a piece of work grows with the square of the rate of changes on this node.
 *
 *     changes a second     10    50   100   200 and more
 *     share of the time   96 %  50 %  20 %   2 %
 *
 * The last column is a burst. Indexing could not keep up with it, and part of its cost escapes pacing: the start of the thread, and
 * the compiler and the garbage collector on other threads. So during a burst the scheduler starts only jobs that cannot wait.
 * A long burst also ends the other jobs, which frees the memory of the thread.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import { sleep } from '../../../runtime/base/waiting.ts';

const halfShareRate = 50;
/** Work that has waited long gets a fifth of the time, so that a permanent load cannot starve it. */
const restPerWorkMax = { usual: 49, late: 4 } as const;
const burstRate = 200;
/** A slow write to disk stops the changes for a moment, and does not end a burst. */
const burstGapMsMax = 2_500;
const longBurstMs = 2_000;
const decayMs = 500;
const checkMs = 100;
/** Below the deadline of a call from a worker. */
const restMsMax = 20_000;

export class Pace {
  readonly #clock: Clock;
  /** The recent changes. Each fades with its age. */
  #weight = 0;
  #weighedMs = 0;
  #burstMs = -Infinity;
  #burstStartMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param changes negative to take back those that the indexer has caused itself */
  count(changes: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#weight = Math.max(0, this.#weight * Math.exp((this.#weighedMs - nowMs) / decayMs) + changes);
    this.#weighedMs = nowMs;
    if (changes <= 0 || this.#rate < burstRate) return;
    if (nowMs - this.#burstMs >= burstGapMsMax) this.#burstStartMs = nowMs;
    this.#burstMs = nowMs;
  }

  get isBurst(): boolean {
    return this.sinceBurstMs < burstGapMsMax;
  }

  get isLongBurst(): boolean {
    return this.isBurst && this.#burstMs - this.#burstStartMs >= longBurstMs;
  }

  get sinceBurstMs(): number {
    return this.#clock.monotonicMs() - this.#burstMs;
  }

  get #rate(): number {
    return (this.#weight * 1_000) / decayMs;
  }

  restMs(workMs: number, isLate = false): number {
    this.count(0);
    const rate = this.isBurst ? Infinity : this.#rate;
    const restPerWork = Math.min((rate / halfShareRate) ** 2, restPerWorkMax[isLate ? 'late' : 'usual']);
    return Math.min(restMsMax, workMs * restPerWork);
  }

  /** Resolves early if the load ends. */
  async rest(workMs: number, isLate: boolean): Promise<void> {
    const startedMs = this.#clock.monotonicMs();
    for (;;) {
      const leftMs = startedMs + this.restMs(workMs, isLate) - this.#clock.monotonicMs();
      if (leftMs < 1) return;
      await sleep(this.#clock, Math.min(checkMs, leftMs));
    }
  }
}

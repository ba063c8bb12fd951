/**
 * Starts the calls of a backup on the core thread in short slices, in order, so that mail never waits behind many of them.
 *
 * While clients are active, the slices take a fixed share of the thread's time, so a backup also finishes under permanent load.
 * Otherwise they follow each other without a pause. The number of open calls is not limited, because slow links need many.
 */
import type { Clock } from '../base/clock.ts';

const paces = {
  /** A quarter of the time. */
  patient: { sliceMsMin: 0.5, restPerWork: 3 },
  /** For calls that deliveries wait for. Other work between the slices adds about as much time as the calls take. */
  urgent: { sliceMsMin: 4, restPerWork: 1 },
};
/** A longer slice was a pause of the collector or the system, and is not paid for. */
const restMsMax = 20;
const activeForMs = 250;
/** Well below the deadline for a step of a cut. */
const waitMsMax = 1_000;

interface Call {
  readonly start: () => void;
  readonly costMs: number;
  readonly addedMs: number;
}

export class BackgroundCalls {
  readonly #clock: Clock;
  readonly #pace: keyof typeof paces;
  readonly #waiting: Call[] = [];
  #isDue = false;
  #hasForeground = false;
  #activeUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, pace: keyof typeof paces = 'patient') {
    this.#pace = pace;
    this.#clock = clock;
  }

  noteForeground(): void {
    this.#hasForeground = true;
  }

  /** @param costMs counted if `start` returns sooner, because the work may happen later or on another node */
  add(costMs: number, start: () => void): void {
    this.#waiting.push({ start, costMs, addedMs: this.#clock.monotonicMs() });
    if (!this.#isDue) this.#runAfter(0);
  }

  #runAfter(restMs: number): void {
    this.#isDue = true;
    const sinceMs = this.#clock.monotonicMs();
    const run = (): void => this.#runSlice(this.#clock.monotonicMs() - sinceMs - restMs);
    if (restMs < 1) this.#clock.soon(run);
    else this.#clock.after(restMs, run);
  }

  /** @param lateMs how long other work has delayed the slice, which grows in proportion */
  #runSlice(lateMs: number): void {
    this.#isDue = this.#waiting.length > 0;
    if (!this.#isDue) return;
    const { sliceMsMin, restPerWork } = paces[this.#pace];
    const sliceMs = sliceMsMin + Math.max(0, lateMs) / restPerWork;
    let nowMs = this.#clock.monotonicMs();
    let usedMs = 0;
    for (let call = this.#waiting[0]; call !== undefined; call = this.#waiting[0]) {
      if (usedMs >= sliceMs && nowMs - call.addedMs < waitMsMax) break;
      this.#waiting.shift();
      const startedMs = nowMs;
      call.start();
      nowMs = this.#clock.monotonicMs();
      usedMs += Math.max(call.costMs, nowMs - startedMs);
    }
    if (this.#hasForeground) this.#activeUntilMs = nowMs + activeForMs;
    this.#hasForeground = false;
    const owedMs = Math.min(restMsMax, usedMs * restPerWork - lateMs);
    this.#runAfter(nowMs < this.#activeUntilMs ? Math.max(0, Math.round(owedMs)) : 0);
  }
}

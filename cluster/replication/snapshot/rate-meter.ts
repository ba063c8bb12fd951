/** The recent rate of a transfer, for `status`. It has no timer. */
import type { Clock } from '../../../runtime/base/clock.ts';

/** The weight of an amount falls by the factor e in this time. */
const decayMs = 30_000;
/** A transfer has ended after this much silence, and the next one is measured from its own start. */
const endedMs = 120_000;
const spanMsMin = 1_000;

export class RateMeter {
  readonly #clock: Clock;
  #sum = 0;
  #startMs = 0;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(amount: number): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#lastMs > endedMs) this.#startMs = nowMs;
    this.#sum = this.#sumAt(nowMs) + amount;
    this.#lastMs = nowMs;
  }

  /** Infinite before the first amount. */
  get idleMs(): number {
    return this.#clock.monotonicMs() - this.#lastMs;
  }

  get perSecond(): number {
    const nowMs = this.#clock.monotonicMs();
    const spanMs = decayMs * (1 - Math.exp((this.#startMs - nowMs) / decayMs));
    return (1_000 * this.#sumAt(nowMs)) / Math.max(spanMsMin, spanMs);
  }

  #sumAt(nowMs: number): number {
    return nowMs - this.#lastMs > endedMs ? 0 : this.#sum * Math.exp((this.#lastMs - nowMs) / decayMs);
  }
}

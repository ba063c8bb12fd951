/**
 * Starts the calls of a backup on the core thread in short slices, in order, so that mail never waits behind many of them.
 *
 * The slices follow each other without a pause until the commands of clients take clearly longer than they do without a backup.
 * The rests then grow quickly and shrink slowly. They have a limit, so a backup also finishes under permanent load. The number of
 * open calls is not limited, because slow links need many.
 */
import type { Clock } from '../base/clock.ts';

/** Deliveries wait for urgent calls. */
const sliceMsMin = { patient: 0.5, urgent: 4 };
/** Rest for each unit of work. The factors are in balance when one command in 15 is slow. */
const rest = { first: 1, max: 9, growth: 2, decay: 0.95 };
/** The weight of one command in the usual time. */
const gain = 1 / 32;
/** A command that takes longer waits for a failover. */
const commandMsMax = 1_000;
/** A longer slice was a pause of the collector or the system, and is not paid for. */
const restMsMax = 40;
const activeForMs = 250;
/** After this time without a call, commands show their usual time. */
const idleAfterMs = 1_000;
/** Well below the deadline for a step of a cut. */
const waitMsMax = 1_000;

interface Call {
  readonly start: () => void;
  readonly costMs: number;
  readonly addedMs: number;
}

export class BackgroundCalls {
  readonly #clock: Clock;
  readonly #pace: keyof typeof sliceMsMin;
  readonly #waiting: Call[] = [];
  #isDue = false;
  #restPerWork = rest.first;
  #usualMs = 5;
  #workedMs = Number.NEGATIVE_INFINITY;
  #activeUntilMs = Number.NEGATIVE_INFINITY;
  #timingUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, pace: keyof typeof sliceMsMin = 'patient') {
    this.#pace = pace;
    this.#clock = clock;
  }

  /** Notes a client's read. It is not timed, because its duration depends on its size. */
  noteRead(): void {
    this.#activeUntilMs = this.#clock.monotonicMs() + activeForMs;
  }

  /** Wraps the callback of a client's command. One command is timed at once, so that the cost does not grow with the load. */
  timed<Outcome>(settle: (outcome: Outcome) => void): (outcome: Outcome) => void {
    const startedMs = this.#clock.monotonicMs();
    this.#activeUntilMs = startedMs + activeForMs;
    if (startedMs < this.#timingUntilMs) return settle;

    this.#timingUntilMs = startedMs + commandMsMax;
    return (outcome) => {
      const nowMs = this.#clock.monotonicMs();
      this.#timingUntilMs = nowMs;
      this.#judge(Math.min(commandMsMax, nowMs - startedMs), nowMs);
      settle(outcome);
    };
  }

  #judge(tookMs: number, nowMs: number): void {
    const isIdle = nowMs - this.#workedMs > idleAfterMs;
    const slowMs = 2 * this.#usualMs + 2;
    // Commands that are slow even beside the longest rests have another cause.
    if (isIdle || this.#restPerWork === rest.max) this.#usualMs += gain * (Math.min(tookMs, slowMs) - this.#usualMs);

    if (isIdle) this.#restPerWork = rest.first;
    else if (tookMs <= slowMs) this.#restPerWork *= rest.decay;
    else this.#restPerWork = Math.min(rest.max, Math.max(rest.first, rest.growth * this.#restPerWork));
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
    const restPerWork = this.#restPerWork;
    const sliceMs = sliceMsMin[this.#pace] + Math.max(0, lateMs) / Math.max(1, restPerWork);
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
    this.#workedMs = nowMs;
    const owedMs = Math.min(restMsMax, usedMs * restPerWork - lateMs);
    this.#runAfter(nowMs < this.#activeUntilMs ? Math.max(0, Math.round(owedMs)) : 0);
  }
}

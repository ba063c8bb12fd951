/** The waiting times after failures: for one event, and for a receiver that is down. */
import { hourMs, minuteMs } from '../../../runtime/base/durations.ts';
import type { Random } from '../../../runtime/base/random.ts';
import { backoffMs } from '../../../runtime/base/waiting.ts';
import type { PostFailure } from './http-post.ts';

const retryDelaysMs = [2_000, 10_000, minuteMs, 5 * minuteMs, 15 * minuteMs, 30 * minuteMs, hourMs];
const probeMs = { min: 1_000, max: minuteMs };
const retryAfterMsMax = 10 * minuteMs;
/** Failures in a row after which the receiver counts as down. */
const outageFailures = 5;
const requestsMax = 32;
/** After a start or an outage. Each success allows one more. */
const requestsAtFirst = 4;

/** Adds up to a quarter, so that events which failed together are not retried together. */
export function retryDelayMs(attempts: number, random: Random): number {
  const delayMs = retryDelaysMs[Math.min(attempts, retryDelaysMs.length) - 1]!;
  return Math.round(delayMs * (1 + random.bytes(1)[0]! / 1_024));
}

/** A circuit breaker. While the receiver is down, it allows one request at a time, at growing intervals. */
export class ReceiverHealth {
  #failures = 0;
  #delayMs = 0;
  #requests = requestsAtFirst;
  #probeMs: number | null;

  /** @param probeMs as the previous holder of the lease left it */
  constructor(probeMs: number | null) {
    this.#probeMs = probeMs;
  }

  /** The time of the next request while the receiver is down, otherwise null. */
  get probeMs(): number | null {
    return this.#probeMs;
  }

  requestsAllowed(nowMs: number): number {
    // No wait is this long, so the clock has gone back.
    if (this.#probeMs !== null && this.#probeMs > nowMs + retryAfterMsMax + minuteMs) this.#probeMs = nowMs;
    return this.#probeMs === null ? this.#requests : Number(nowMs >= this.#probeMs);
  }

  succeeded(): void {
    this.#requests = this.#probeMs === null ? Math.min(this.#requests + 1, requestsMax) : requestsAtFirst;
    this.#failures = this.#delayMs = 0;
    this.#probeMs = null;
  }

  /** @param counts false if the failure may be the fault of its event */
  failed({ waitMs }: PostFailure, counts: boolean, nowMs: number): void {
    if (counts) this.#failures++;
    if (this.#probeMs === null && this.#failures < outageFailures && waitMs === undefined) return;
    // The requests that were in flight when the outage began do not lengthen the wait.
    if (this.#probeMs === null || nowMs >= this.#probeMs) {
      this.#delayMs = Math.max(backoffMs(this.#delayMs, 1, probeMs.max), probeMs.min);
      this.#probeMs = nowMs + this.#delayMs;
    }
    this.#probeMs = Math.max(this.#probeMs, nowMs + Math.min(waitMs ?? 0, retryAfterMsMax));
  }
}

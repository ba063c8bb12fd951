/** How a backup job waits: for its rate limit, and before it repeats a call. */
import type { Clock } from '../base/clock.ts';
import { OperationError } from '../base/errors.ts';
import { backoffMs, sleep } from '../base/waiting.ts';

/** Shorter delays are saved up, because timers are not that exact. */
const delayMsMin = 20;
/** Unused time counts for at most this long, so that no long burst follows a stall. */
const creditMsMax = 250;

/** Limits the combined rate of all its callers. */
export class Throttle {
  readonly #clock: Clock;
  readonly #bytesPerSecond: number;
  /** When the bytes taken so far are paid for. */
  #paidMs: number;

  /** @param bytesPerSecond 0 for no limit */
  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
    this.#paidMs = clock.monotonicMs();
  }

  /** The time for which no caller has taken bytes or waited for them. */
  get idleMs(): number {
    return this.#clock.monotonicMs() - this.#paidMs;
  }

  async take(bytes: number, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const nowMs = this.#clock.monotonicMs();
    const costMs = this.#bytesPerSecond === 0 ? 0 : (bytes * 1000) / this.#bytesPerSecond;
    this.#paidMs = Math.max(this.#paidMs, nowMs - creditMsMax) + costMs;
    if (this.#paidMs - nowMs >= delayMsMin) await sleep(this.#clock, this.#paidMs - nowMs, signal);
  }
}

export interface RetryPolicy {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** How long a call may keep failing. */
  readonly timeoutMs: number;
  isRetryable(error: OperationError): boolean;
  onRetry(error: OperationError): void;
}

const retryMs = { first: 200, max: 3_000 };

/**
 * Repeats `call` with exponential back-off. A call that makes progress before it fails reports that, which restarts the timeout.
 * @throws the last error, or the reason of the signal
 */
export async function retrying<Result>(
  policy: RetryPolicy,
  call: (progressed: () => void) => Promise<Result>,
): Promise<Result> {
  const { clock, signal } = policy;
  let failingSinceMs: number | null = null;
  let delayMs = retryMs.first;
  const progressed = (): void => {
    failingSinceMs = null;
    delayMs = retryMs.first;
  };
  for (;;) {
    signal.throwIfAborted();
    try {
      return await call(progressed);
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof OperationError) || !policy.isRetryable(error)) throw error;
      failingSinceMs ??= clock.monotonicMs();
      if (clock.monotonicMs() - failingSinceMs >= policy.timeoutMs) throw error;
      policy.onRetry(error);
    }
    await sleep(clock, delayMs, signal);
    delayMs = backoffMs(delayMs, 1, retryMs.max);
  }
}

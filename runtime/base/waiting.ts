/** Back-off, sleep and deadlines on the injected clock. No timer or abort listener outlives the wait that set it. */
import type { Clock } from './clock.ts';

/** Exponential back-off: `firstMs` doubled `doublings` times, and at most `msMax`. The caller adds any jitter. */
export function backoffMs(firstMs: number, doublings: number, msMax: number = Number.POSITIVE_INFINITY): number {
  // 2 ** 1024 is infinite, and zero times that is NaN.
  return Math.min(msMax, firstMs * 2 ** Math.min(doublings, 1_023));
}

/** Resolves after `delayMs`. Rejects with the reason of `signal` as soon as that is aborted. */
export function sleep(clock: Pick<Clock, 'after'>, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = (): void => {
      cancel();
      reject(signal?.reason);
    };
    signal?.addEventListener('abort', abort, { once: true });
    const wake = (): void => {
      signal?.removeEventListener('abort', abort);
      resolve();
    };
    const cancel = clock.after(delayMs, wake, true);
  });
}

/** The sleep of one loop, which other code can end early. */
export class Sleeper {
  readonly #clock: Clock;
  #wake: (() => void) | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves after `delayMs`, or at the next `wake`. */
  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#clock.after(delayMs, resolve);
      this.#wake = (): void => {
        cancel();
        resolve();
      };
    });
  }

  /** Ends the current sleep, if there is one. */
  wake(): void {
    this.#wake?.();
    this.#wake = null;
  }
}

/** Settles as `work` does, or resolves to null after `msMax`. The work is not cancelled. */
export function waitAtMost<Value>(clock: Clock, msMax: number, work: Promise<Value>): Promise<Value | null> {
  const late = Promise.withResolvers<null>();
  return Promise.race([work, late.promise]).finally(clock.after(msMax, () => late.resolve(null)));
}

/** Settles as `work` does, or rejects with the reason of `signal` as soon as that is aborted. The work is not cancelled. */
export function unlessAborted<Value>(signal: AbortSignal | undefined, work: Promise<Value>): Promise<Value> {
  const aborted = Promise.withResolvers<never>();
  const abort = (): void => aborted.reject(signal?.reason);
  if (signal?.aborted === true) abort();
  signal?.addEventListener('abort', abort);
  return Promise.race([aborted.promise, work]).finally(() => signal?.removeEventListener('abort', abort));
}

/** Settles as `work` does, or rejects with `lateError()` after `msMax`. The work is not cancelled. */
export function withDeadline<Value>(
  clock: Clock,
  msMax: number,
  work: Promise<Value>,
  lateError: () => Error,
): Promise<Value> {
  const late = Promise.withResolvers<never>();
  return Promise.race([work, late.promise]).finally(clock.after(msMax, () => late.reject(lateError())));
}

/**
 * Like `withDeadline`, for work that can be cancelled. Its signal is aborted with `lateError()` after `msMax`, or with the
 * reason of `stop`. The result then rejects with that reason, even if the work ignores its signal.
 */
export async function abortAtDeadline<Value>(
  clock: Clock,
  msMax: number,
  work: (signal: AbortSignal) => Promise<Value>,
  lateError: () => Error,
  stop?: AbortSignal,
): Promise<Value> {
  stop?.throwIfAborted();
  const controller = new AbortController();
  const aborted = Promise.withResolvers<never>();
  const abort = (reason: unknown): void => {
    aborted.reject(reason);
    controller.abort(reason);
  };
  const onStop = (): void => abort(stop?.reason);
  const cancel = clock.after(msMax, () => abort(lateError()));
  stop?.addEventListener('abort', onStop);
  try {
    return await Promise.race([work(controller.signal), aborted.promise]);
  } finally {
    cancel();
    stop?.removeEventListener('abort', onStop);
  }
}

/** Calls `act` when no promise job is left, without a turn of the event loop. A tick that a job requests runs after all jobs. */
export function whenJobsAreDone(act: () => void): void {
  queueMicrotask(() => process.nextTick(act));
}

/** Bounds the time of one notification or test message. */
import type { Clock } from '../../../runtime/base/clock.ts';
import { tryLater } from '../../../runtime/base/errors.ts';

/** Rejects after `ms` or when `stop` is aborted, even if `work` ignores its signal. */
export async function within<Result>(
  clock: Clock,
  ms: number,
  stop: AbortSignal,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const controller = new AbortController();
  const late = Promise.withResolvers<never>();
  const abort = (): void => {
    late.reject(tryLater('deadlinePassed', `no answer within ${ms / 1_000} seconds`));
    controller.abort();
  };
  const cancel = clock.after(ms, abort);
  stop.addEventListener('abort', abort);
  try {
    return await Promise.race([work(controller.signal), late.promise]);
  } finally {
    cancel();
    stop.removeEventListener('abort', abort);
  }
}

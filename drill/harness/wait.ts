/** Waits for a condition. The timeout error names the condition. */
import { systemClock } from '../../runtime/base/clock.ts';
import { awakeMs } from './awake.ts';

export function pause(delayMs: number): Promise<void> {
  return new Promise((resolve) => {
    systemClock.after(delayMs, resolve);
  });
}

/**
 * Asks `isTrue` again and again.
 * @param everyMs between two questions; default: at first 5, later 50. More where a question costs what is waited for
 * @returns milliseconds that it took
 * @throws {Error} that names `what` when `timeoutMs` have passed
 */
export async function until(
  what: string,
  isTrue: () => boolean | Promise<boolean>,
  timeoutMs: number,
  everyMs?: number,
): Promise<number> {
  const startMs = awakeMs();
  for (;;) {
    if (await isTrue()) return awakeMs() - startMs;
    const tookMs = awakeMs() - startMs;
    if (tookMs > timeoutMs) throw new Error(`Timed out after ${Math.round(tookMs)} ms waiting until ${what}`);
    await pause(everyMs ?? (tookMs < 1000 ? 5 : 50));
  }
}

/** Like `Promise.all`, but waits for all of `work` even if a part fails. */
export async function allFinished<T>(work: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(work);
  return Promise.all(work);
}

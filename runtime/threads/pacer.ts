/**
 * Shares a thread among long computations. In each pass of the event loop only one of them continues, and their clients take turns.
 * So the delay of a short request does not grow with the number of long ones.
 */
import type { Clock } from '../base/clock.ts';
import { FairPermits } from './fair-permits.ts';

/** Most requests end within their first slice, and never wait. */
const firstSliceMs = 10;
/** A short request waits for one slice at each of its steps. */
const sliceMs = 2;

const turnsByClock = new WeakMap<Clock, FairPermits>();

/**
 * Returns the function that one computation awaits between its steps. That resolves to true if it has waited.
 * @param client such as the id of an account
 */
export function pacer(clock: Clock, client: string): () => Promise<boolean> {
  const turns = turnsByClock.get(clock) ?? new FairPermits(1, Infinity);
  turnsByClock.set(clock, turns);

  let untilMs = clock.monotonicMs() + firstSliceMs;
  return async () => {
    if (clock.monotonicMs() < untilMs) return false;

    const release = await new Promise<(() => void) | null>((resolve) => turns.request(client, resolve));
    await new Promise<void>((resolve) => clock.soon(resolve));
    release?.();
    untilMs = clock.monotonicMs() + sliceMs;
    return true;
  };
}

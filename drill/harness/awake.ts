/**
 * A clock that excludes time during which the machine was suspended or all its processes were stopped. That time counts
 * towards no timeout and no measured pause.
 */
import { systemClock } from '../../runtime/base/clock.ts';

const tickMs = 250;
/** A tick that is later than this was no busy processor. */
const lateMsMax = 5_000;

let sleptMs = 0;
let lastMs = systemClock.monotonicMs();

/** Milliseconds, from no matter when. */
export function awakeMs(): number {
  const nowMs = systemClock.monotonicMs();
  if (nowMs - lastMs > lateMsMax) sleptMs += nowMs - lastMs;
  lastMs = nowMs;
  return nowMs - sleptMs;
}

/** Does it again when the machine slept amid it: what ran into a limit by that says nothing. */
export async function evenAsleep<Value>(act: () => Promise<Value>): Promise<Value> {
  for (;;) {
    awakeMs();
    const before = sleptMs;
    try {
      return await act();
    } catch (error) {
      awakeMs();
      if (sleptMs === before) throw error;
    }
  }
}

/** As the clock's `after`. */
export function afterAwake(delayMs: number, act: () => void): () => void {
  const endMs = awakeMs() + delayMs;
  let cancel: () => void = () => undefined;
  const look = (): void => {
    const leftMs = endMs - awakeMs();
    if (leftMs <= 0) act();
    else cancel = systemClock.after(Math.min(tickMs, leftMs), look);
  };
  look();
  return () => cancel();
}

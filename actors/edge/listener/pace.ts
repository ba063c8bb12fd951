/**
 * Disconnects a client that uploads too slowly and would hold memory for hours. Each interval is measured on its own, so a
 * fast start earns no credit.
 */
import type { Clock } from '../../../runtime/base/clock.ts';

/** A phone on a bad line does ten times as much. */
const bytesPerSecondMin = 1_024;
const stretchMs = 20_000;
/** One after another: a phone may be in a tunnel. */
const slowStretchesMax = 3;
/** A look that is later tells of this machine, which stood still or had too much to do, and nothing of the client. */
const lateMsMax = 1_000;

export interface Pace {
  readonly isTooSlow: boolean;
  came(bytes: number): void;
  /** The mail is here, or given up. */
  stop(): void;
}

export function watchPace(clock: Clock, cut: () => void): Pace {
  let bytes = 0;
  let slow = 0;
  let beganMs = clock.monotonicMs();
  const pace = {
    isTooSlow: false,
    came: (count: number): void => void (bytes += count),
    stop: (): void => cancel(),
  };
  const look = (): void => {
    const nowMs = clock.monotonicMs();
    const isLate = nowMs - beganMs > stretchMs + lateMsMax;
    const isSlow = bytes < (stretchMs / 1_000) * bytesPerSecondMin;
    if (!isLate) slow = isSlow ? slow + 1 : 0;
    if (slow === slowStretchesMax) {
      pace.isTooSlow = true;
      cut();
      return;
    }
    bytes = 0;
    beganMs = nowMs;
    cancel = clock.after(stretchMs, look);
  };
  let cancel = clock.after(stretchMs, look);
  return pace;
}

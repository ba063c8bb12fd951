/** Runs a check periodically between `start` and `stop`, for conditions that raise no event. */
import type { Clock } from '../../runtime/base/clock.ts';

/** Often enough for what is counted in seconds, and no work to speak of. */
const lookMs = 1_000;

export class PeriodicCheck {
  readonly #clock: Clock;
  readonly #look: () => void;
  #cancel: () => void = () => undefined;

  constructor(clock: Clock, look: () => void) {
    this.#clock = clock;
    this.#look = look;
  }

  start(): void {
    this.#cancel = this.#clock.after(lookMs, () => {
      this.#look();
      this.start();
    });
  }

  stop(): void {
    this.#cancel();
  }
}

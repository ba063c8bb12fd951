/** Schedules this node's test messages and keeps the result of the last. `canary-probe.ts` sends one. */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { Bulletin } from './bulletin.ts';

export interface CanaryOptions {
  readonly clock: Clock;
  /** Returns 0 if the canary is off, or if this node has no SMTP listener. */
  readonly everyMs: () => number;
  /** Returns the reason of a failure, or null. Never rejects. */
  readonly probe: (node: string, round: number) => Promise<string | null>;
}

/** After a failure the next message follows soon, so that one bad moment does not last for `alerts.fireAfter`. */
const afterFailureMs = 20_000;

export class Canary {
  readonly #o: CanaryOptions;
  #result: Bulletin['canary'] = { state: 'waiting', error: '' };
  #lastMs = -Infinity;
  #round = 0;
  #isRunning = false;

  constructor(options: CanaryOptions) {
    this.#o = options;
  }

  /** @param isDrained a drained node refuses sessions on purpose */
  check(node: string, isDrained: boolean): Bulletin['canary'] {
    const { clock, everyMs, probe } = this.#o;
    if (everyMs() === 0 || isDrained) {
      this.#result = { state: 'waiting', error: '' };
      this.#lastMs = -Infinity;
      return { state: 'off', error: '' };
    }
    const hasFailed = this.#result.state === 'failed';
    const waitMs = hasFailed ? Math.min(everyMs(), afterFailureMs) : everyMs();
    if (!this.#isRunning && clock.monotonicMs() - this.#lastMs >= waitMs) {
      this.#isRunning = true;
      // A failed round is repeated, so that trouble with one shard is not hidden by the next.
      void probe(node, hasFailed ? this.#round : ++this.#round).then((error) => {
        this.#result = { state: error === null ? 'ok' : 'failed', error: error ?? '' };
        this.#lastMs = clock.monotonicMs();
        this.#isRunning = false;
      });
    }
    return this.#result;
  }
}

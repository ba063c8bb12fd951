/** Follows the bounds of the partitions of the event log, once for all webhooks that this node sends. It polls only for a listener. */
import type { Actors, Principal } from '../../../runtime/actor/actor.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { backoffMs, sleep } from '../../../runtime/base/waiting.ts';
import { type LogBounds, partitionRef, partitions } from '../event-log/protocol.ts';

export type BoundsListener = (partition: number, bounds: LogBounds) => void;

/** The interval doubles while a partition does not change. */
const pollMs = { min: 125, max: 1_000 } as const;
const queryMsMax = 3_000;

export class LogWatch {
  readonly #core: Actors;
  readonly #clock: Clock;
  readonly #principal: Principal;
  readonly #listeners = new Set<BoundsListener>();
  readonly #polled = new Set<number>();

  constructor(core: Actors, clock: Clock, principal: Principal) {
    this.#core = core;
    this.#clock = clock;
    this.#principal = principal;
  }

  /** Calls `listener` after every poll, until the returned function is called. */
  listen(listener: BoundsListener): () => void {
    this.#listeners.add(listener);
    for (const partition of partitions) if (!this.#polled.has(partition)) void this.#poll(partition);
    return () => void this.#listeners.delete(listener);
  }

  /** Each partition has its own loop, so that one without a leader does not delay the others. */
  async #poll(partition: number): Promise<void> {
    this.#polled.add(partition);
    const options = { principal: this.#principal, timeoutMs: queryMsMax };
    let [lastSeq, delayMs]: [number, number] = [-1, pollMs.min];
    while (this.#listeners.size > 0) {
      const bounds = await this.#core
        .query(partitionRef(partition), { kind: 'bounds' }, options)
        .catch(nullIfUnavailable);
      delayMs = bounds === null || bounds.lastSeq === lastSeq ? backoffMs(delayMs, 1, pollMs.max) : pollMs.min;
      if (bounds !== null) {
        lastSeq = bounds.lastSeq;
        for (const listener of this.#listeners) listener(partition, bounds);
      }
      await sleep(this.#clock, delayMs);
    }
    this.#polled.delete(partition);
  }
}

/** For a call that is repeated later anyway. An outage of the cluster is reported elsewhere. */
export function nullIfUnavailable(error: unknown): null {
  if (error instanceof OperationError) return null;
  throw error;
}

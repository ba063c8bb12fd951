/**
 * Decides when this node asks for more of its incoming snapshots, and for how much.
 *
 * The rate is the lower of `copies.bytesPerSecond` and the limit of `commit-governor.ts`. Under a limit, requests are small and
 * evenly spaced, because a burst would delay commits however long the pause after it is.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import { scaledToMemory } from '../../../runtime/base/memory.ts';
import type { CommitGovernor } from './commit-governor.ts';
import { RateMeter } from './rate-meter.ts';

/** A node with too little free space checks again after this time. */
const roomMs = 2_000;
/** The setting may have changed after this time. */
const waitMsMax = 60_000;
export const requestBytesMax = 2 * 1024 * 1024;
const requestBytesMin = 64 * 1024;
/** Under a limit, a request asks for the bytes of this much time. */
const requestMs = 40;

/** Tracks how far work is ahead of a rate that may change. */
export class RateDebt {
  readonly #clock: Clock;
  readonly #bytesPerSecond: () => number;
  #bytes = 0;
  #atMs = 0;

  constructor(clock: Clock, bytesPerSecond: () => number) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
  }

  get waitMs(): number {
    return Math.max(0, this.#atMs + (1_000 * this.#bytes) / this.#bytesPerSecond() - this.#clock.monotonicMs());
  }

  add(bytes: number): void {
    const nowMs = this.#clock.monotonicMs();
    const paid = nowMs > this.#atMs ? ((nowMs - this.#atMs) * this.#bytesPerSecond()) / 1_000 : 0;
    this.#bytes = Math.max(0, this.#bytes - paid) + bytes;
    this.#atMs = nowMs;
  }
}

export interface SnapshotThrottleOptions {
  readonly clock: Clock;
  readonly governor: Pick<CommitGovernor, 'bytesPerSecond' | 'worked'>;
  /** The setting. 0: no limit. */
  readonly bytesPerSecond?: (() => number) | undefined;
  readonly isRoomLow?: ((isNeeded: boolean) => boolean) | undefined;
}

export class SnapshotThrottle {
  readonly receivedBytes: RateMeter;
  readonly #o: SnapshotThrottleOptions;
  readonly #debt: RateDebt;
  /** Until then, the answer to the latest request is expected to use up the rate. */
  #grantedUntilMs = 0;

  constructor(options: SnapshotThrottleOptions) {
    this.#o = options;
    this.receivedBytes = new RateMeter(options.clock);
    this.#debt = new RateDebt(options.clock, () => this.#rate);
  }

  /** The time until the next request may be sent, or until it is time to check again. */
  get waitMs(): number {
    return Math.min(waitMsMax, Math.max(this.#debt.waitMs, this.#grantedUntilMs - this.#o.clock.monotonicMs()));
  }

  /**
   * Like `waitMs`, for a lack of free space.
   * @param isNeeded true for a voter: without its state there may be no majority that could delete anything
   */
  lacksRoomMs(isNeeded: boolean): number {
    return this.#o.isRoomLow?.(isNeeded) === true ? roomMs : 0;
  }

  /** The most that one request may ask for. */
  get requestBytes(): number {
    const bytes = Math.max(requestBytesMin, Math.ceil((this.#rate * requestMs) / 1_000));
    return Math.min(scaledToMemory(requestBytesMax), bytes);
  }

  asked(): void {
    this.#grantedUntilMs = this.#o.clock.monotonicMs() + Math.min(requestMs, (1_000 * this.requestBytes) / this.#rate);
  }

  received(bytes: number): void {
    this.#grantedUntilMs = 0;
    this.#debt.add(bytes);
    this.receivedBytes.add(bytes);
    this.#o.governor.worked(bytes);
  }

  get #rate(): number {
    return Math.min(this.#o.bytesPerSecond?.() || Number.POSITIVE_INFINITY, this.#o.governor.bytesPerSecond);
  }
}

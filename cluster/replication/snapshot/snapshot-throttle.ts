/**
 * Limits the rate of all incoming snapshots together, so that mail delivery is not starved.
 *
 * The node pauses after every answer, because one pause after hundreds of bodies would delay mail for as long as those take.
 * While answers are large, only one request is in flight; otherwise all snapshots would resume together and load every node at
 * once.
 */
import type { Clock } from '../../../runtime/base/clock.ts';

/**
 * After an answer that brought so many bytes or more, nothing is asked for three times as long as that one took; after a smaller one for
 * less. So copies give way by themselves where processors or disks are busy. With twice, and answers of 1 MiB, four nodes on two cores had a
 * copy of 0.9 GB in 45 s, and others' p99 rose from 24 to 52 ms (89 mails of 100 KiB a second).
 */
const largeBytes = 64 * 1024;
const restShare = 3;
const restMsMax = 1_000;
/** A node with too little room looks again after this: it would else end on a full disk when it takes over what another one had. */
const roomMs = 2_000;
/** Whoever waits looks again after this: the throttle may be another one by then. */
const lookMsMax = 60_000;
/** So long after a large answer others are expected to be large, too. */
const expectedMs = 1_000;
/** An answer that takes so many times as long as the last one did is not waited for, within these bounds. */
const lateShare = 4;
const lateMs = { min: 250, max: 2_000 } as const;
/** Whoever waits for somebody else's answer looks again after this at the earliest. */
const turnMsMin = 5;

export class SnapshotThrottle {
  readonly #clock: Clock;
  /** 0: what mail leaves room for. */
  readonly #bytesPerSecond: () => number;
  readonly #isRoomLow: (isNeeded: boolean) => boolean;
  #restedMs = 0;
  /** Taken since `#sinceMs`, faster than the throttle allows. */
  #bytes = 0;
  #sinceMs = 0;
  /** When that was asked for which is under way; null: nothing is. */
  #askedMs: number | null = null;
  /** Of the last large answer: how long it took, and until when others like it are expected. */
  #tookMs = 0;
  #expectedUntilMs = 0;

  constructor(clock: Clock, bytesPerSecond: () => number, isRoomLow: (isNeeded: boolean) => boolean = () => false) {
    this.#clock = clock;
    this.#isRoomLow = isRoomLow;
    this.#bytesPerSecond = bytesPerSecond;
  }

  /** Until the next thing may be asked for, or it is time to look again; 0 or less: now. */
  get waitMs(): number {
    return Math.min(lookMsMax, Math.max(this.#restedMs, this.#allowedMs) - this.#clock.monotonicMs());
  }

  /**
   * The same because of too little room: 0 where there is enough.
   * @param isNeeded by a replica that votes: without its state there may be no majority, nor anybody who could delete something
   */
  lacksRoomMs(isNeeded: boolean): number {
    return this.#isRoomLow(isNeeded) ? roomMs : 0;
  }

  /** As `waitMs`, for what is answered at once and may be large: it waits for what others have asked for, too. */
  get turnMs(): number {
    const { waitMs } = this;
    const nowMs = this.#clock.monotonicMs();
    if (this.#askedMs === null || nowMs >= this.#expectedUntilMs) return waitMs;
    const sinceMs = nowMs - this.#askedMs;
    if (sinceMs >= Math.min(lateMs.max, Math.max(lateMs.min, lateShare * this.#tookMs))) return waitMs;
    return Math.max(waitMs, turnMsMin, (1 + restShare) * this.#tookMs - sinceMs);
  }

  /** Something is asked for whose answer comes at once. @returns when: for `took` or `lost` */
  ask(): number {
    this.#askedMs = this.#clock.monotonicMs();
    return this.#askedMs;
  }

  /** What was asked for at `askedMs` is here. */
  took(bytes: number, askedMs: number): void {
    this.lost(askedMs);
    const nowMs = this.#clock.monotonicMs();
    if (this.#allowedMs <= nowMs) {
      this.#bytes = 0;
      this.#sinceMs = nowMs;
    }
    this.#bytes += bytes;
    const tookMs = nowMs - askedMs;
    const restMs = Math.min(restMsMax, restShare * tookMs * Math.min(1, bytes / largeBytes));
    this.#restedMs = Math.max(this.#restedMs, nowMs + restMs);
    if (bytes < largeBytes) return;
    this.#tookMs = tookMs;
    this.#expectedUntilMs = nowMs + restMs + expectedMs;
  }

  /** What was asked for at `askedMs` will not come. */
  lost(askedMs: number): void {
    if (this.#askedMs === askedMs) this.#askedMs = null;
  }

  get #allowedMs(): number {
    const rate = this.#bytesPerSecond();
    return rate > 0 ? this.#sinceMs + (1_000 * this.#bytes) / rate : 0;
  }
}

/**
 * Detects a shortage of disk space in three steps, so that the last bytes are left for deletions.
 *
 *     low: no new mail  ->  full: only deletions; replication pauses where it can  ->  exhausted: no replicated bodies either
 *
 * The check is cheap enough for every message. Bytes written since the last sample are counted, so a burst cannot overrun it.
 * Reusable pages count as free space, and hysteresis keeps the result from flapping.
 *
 * The callers decide what each step refuses. `reserving-store.ts` keeps the writes that remain from failing.
 */
import type { Clock } from '../base/clock.ts';
import type { Store, StoreStats } from './store.ts';

export interface SpaceGuardOptions {
  readonly store: Pick<Store, 'stats'>;
  readonly clock: Clock;
  /**
   * Free bytes of the file system below which room is low. It has to hold what was taken and is not written yet, a few
   * transactions of 4 MiB, and what other programs write within a second. Default: 256 MiB.
   */
  readonly freeBytesMin?: number;
  /** Part of the map (0 … 1) above which room is low. Default: 0.9. */
  readonly fillMax?: number;
}

/** `disk`: the free space of the file system. `map`: `store.mapBytesMax`. */
export type SpaceLimit = 'disk' | 'map';

const freeBytesMinDefault = 256 * 1024 * 1024;
const fillMaxDefault = 0.9;
/** How old a look at the disk may be. */
const sampleMsMax = 1_000;
/** Bytes that the file may grow by for one byte of a row: a row rewrites its page, and a body fills whole pages. */
const growthFactor = 2;
/** Part of the room below which mail is refused that is kept from everything else, too. */
const floorPart = 1 / 4;
/** Of that part, what mail leaves for the rest, whatever the store can fill again; and from where on it is taken once more. */
const aboveFloor = { low: 1.5, again: 1.75 } as const;
/** Once low, there must be this much more room than the limits ask before it is called enough. */
const recovery = 1.1;

/** A full disk needs this multiple of its limit to count as merely low again. It equals `aboveFloor.low`, so full implies low. */
const fullRecovery = 1.5;
/** Free space and reserve together are exhausted below this part of `freeBytesMin`, or below half the reserve if that is less. */
const exhaustedPart = 1 / 16;
/** The reserve counts as intact down to this part of its target. */
const intactPart = 3 / 4;

export class SpaceGuard {
  readonly #store: Pick<Store, 'stats'>;
  readonly #clock: Clock;
  readonly #freeBytesMin: number;
  readonly #fillMax: number;
  /** Undefined: the file system did not answer. */
  #sample: StoreStats | undefined;
  #sampledMs = Number.NEGATIVE_INFINITY;
  #bytesSince = 0;
  #wasLow = false;
  #wasFull = false;

  constructor({ store, clock, freeBytesMin = freeBytesMinDefault, fillMax = fillMaxDefault }: SpaceGuardOptions) {
    this.#store = store;
    this.#clock = clock;
    this.#freeBytesMin = freeBytesMin;
    this.#fillMax = fillMax;
  }

  /** Counts bytes that are about to be written, as keys and values. */
  noteWrite(bytes: number): void {
    this.#bytesSince += bytes * growthFactor;
  }

  /** Whether no more mail should be taken, nor anything else that is large. */
  isLow(): boolean {
    this.#lookIfDue();
    this.#wasLow = this.#isDiskLow || this.#isMapLow;
    return this.#wasLow;
  }

  /** True if only deletions should be accepted. */
  isFull(): boolean {
    this.#lookIfDue();
    const limitBytes = this.#freeBytesMin * floorPart * (this.#wasFull ? fullRecovery : 1);
    this.#wasFull = this.#freeBytes + this.#safelyReusableBytes < limitBytes;
    return this.#wasFull || this.#isBlocked || this.#isMapFull;
  }

  /** Returns the limit that causes the present step. If both do, it is the disk, without which a larger map is of no use. */
  limit(): SpaceLimit {
    if (this.isFull()) return this.#wasFull || this.#isBlocked ? 'disk' : 'map';
    return this.#isMapLow && !this.#isDiskLow ? 'map' : 'disk';
  }

  /** True if the store has used up the margin between `isFull` and `store.mapBytesMax`. */
  isMapExhausted(): boolean {
    this.#lookIfDue();
    return this.#fill >= 1;
  }

  /** True if the little space that remains, including the reserve, must be kept for deletions. */
  isExhausted(): boolean {
    this.#lookIfDue();
    if (this.#sample === undefined || this.#isBlocked) return true;
    const { freeBytes, reserve } = this.#sample;
    const limitBytes = Math.min(this.#freeBytesMin * exhaustedPart, (reserve?.targetBytes ?? Infinity) / 2);
    return freeBytes + (reserve?.leftBytes ?? 0) - this.#bytesSince / growthFactor < limitBytes;
  }

  /** One line for operators, e.g. `disk space is low: 120 MiB free (minimum 256 MiB), store map 3 % full (maximum 90 %)`. */
  describe(): string {
    const shortage = this.limit() === 'map' ? 'the store is near store.mapBytesMax' : 'disk space is low';
    const verdict = this.isLow() ? shortage : 'disk space is sufficient';
    if (this.#sample === undefined) return `${verdict}: the file system does not report free space`;
    const free = `${toMiB(this.#roomBytes)} MiB free (minimum ${toMiB(this.#freeBytesMin)} MiB)`;
    // The estimate of recent writes is generous, and the file may outgrow the map.
    const fill = `store map ${toPercent(Math.min(1, this.#fill))} % full (maximum ${toPercent(this.#fillMax)} %)`;
    const log = this.#isMapLow ? ", including the log's second copy of recent writes" : '';
    return `${verdict}: ${free}, ${fill}${log}`;
  }

  #lookIfDue(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#sampledMs < sampleMsMax) return;
    this.#sampledMs = nowMs;
    this.#bytesSince = 0;
    try {
      this.#sample = this.#store.stats();
    } catch {
      // A file system that does not answer is no place to promise anything on: low, until it does.
      this.#sample = undefined;
    }
  }

  get #isDiskLow(): boolean {
    const margin = this.#wasLow ? recovery : 1;
    // Between the two bounds there is room for what is small and makes more.
    const aboveFull = this.#freeBytesMin * floorPart * (this.#wasLow ? aboveFloor.again : aboveFloor.low);
    return this.#isBlocked || this.#freeBytes < aboveFull || this.#roomBytes < this.#freeBytesMin * margin;
  }

  get #isMapLow(): boolean {
    return this.#fill > this.#fillMax / (this.#wasLow ? recovery : 1);
  }

  get #isMapFull(): boolean {
    return 1 - this.#fill < (1 - this.#fillMax) * floorPart;
  }

  /** Of the file system. */
  get #freeBytes(): number {
    return this.#sample === undefined ? 0 : Math.max(0, this.#sample.freeBytes - this.#bytesSince);
  }

  /**
   * With what the store itself can fill again, as far as it would be room enough: a body needs pages side by side, and where there are
   * none the file grows all the same, until it is full.
   */
  get #roomBytes(): number {
    return this.#freeBytes + Math.min(recovery * this.#freeBytesMin, this.#sample?.reusableBytes ?? 0);
  }

  /** Free pages count while the reserve is intact. A shrinking reserve shows that they are too fragmented to be reused. */
  get #safelyReusableBytes(): number {
    const reserve = this.#sample?.reserve;
    if (reserve === undefined || reserve.leftBytes < intactPart * reserve.targetBytes) return 0;
    return Math.max(0, this.#sample!.reusableBytes - this.#bytesSince);
  }

  get #isBlocked(): boolean {
    return this.#sample?.reserve?.isBlocked === true;
  }

  get #fill(): number {
    if (this.#sample === undefined) return 1;
    const { sizeBytes, reusableBytes, sizeBytesMax } = this.#sample;
    return (sizeBytes - reusableBytes + this.#bytesSince) / sizeBytesMax;
  }
}

function toMiB(bytes: number): number {
  return Math.floor(bytes / 1024 / 1024);
}

function toPercent(part: number): number {
  return Math.ceil(part * 100);
}

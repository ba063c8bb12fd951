/**
 * Sets the rate of snapshot work from the time that this node's commits take.
 *
 * There is no limit until commits take clearly longer than they do without snapshots. The limit then falls quickly and rises slowly.
 * It has a floor, so a repair ends under any load. Commits that are slow even at the floor have another cause, and become the new
 * baseline.
 *
 * Leaves to others: keeping to the limit (`snapshot-throttle.ts`, `bulk-scheduler.ts`).
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { HostedGroup } from '../hosted-group.ts';

const intervalMs = 100;
/** Snapshot work, or the traffic that it competes with, has ended after this time. */
const quietMs = 1_000;
/** An entry that takes longer has lost its leader or its majority. */
const sampleMsMax = 5_000;
/** A lower limit takes this long to show in the commits, so one stall lowers it once. */
const reactionMs = 300;
/** Commits may always take this much longer, because they share the thread with the slices of snapshot work. */
const toleranceMs = 5;
const decrease = 0.6;
const increase = 1.03;
/** A limit rises only to this multiple of the rate, so that a lull does not permit a burst. */
const headroom = 2;
const floorBytesPerSecond = 2 * 1024 * 1024;
/** The floor as a part of the highest rate of the current transfers. */
const floorShare = 0.1;
/** The weight of one interval in the baseline. */
const gain = 1 / 8;

/** Times one entry at a time, so that the cost does not grow with the load. */
class Probe {
  group: HostedGroup | null = null;
  index = 0;
  startMs = 0;
  /** The longest sample of the current interval. A mean would hide the stalls that clients notice. */
  longestMs: number | null = null;
  /** A new node has no commits before its first snapshot. */
  usualMs = 10;
  deviationMs = 0;

  /** Ends the interval. Returns true if its commits were slow. */
  judge(isBaseline: boolean): boolean {
    const { longestMs } = this;
    if (longestMs === null) return false;
    this.longestMs = null;

    if (isBaseline) {
      this.deviationMs += gain * (Math.abs(longestMs - this.usualMs) - this.deviationMs);
      this.usualMs += gain * (longestMs - this.usualMs);
    }
    return longestMs > 2 * (this.usualMs + this.deviationMs) + toleranceMs;
  }
}

export class CommitGovernor {
  readonly #clock: Clock;
  /** A leader times an entry until it is applied, which includes links and followers. A follower times its own write. */
  readonly #leading = new Probe();
  readonly #following = new Probe();
  #limit = Number.POSITIVE_INFINITY;
  #judgedMs = Number.NEGATIVE_INFINITY;
  #loweredMs = Number.NEGATIVE_INFINITY;
  #workedMs = Number.NEGATIVE_INFINITY;
  /** The rate of work in bytes per second, smoothed over `quietMs`. */
  #rate = 0;
  #peakRate = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Infinite if there is no limit. */
  get bytesPerSecond(): number {
    return this.#clock.monotonicMs() - this.#judgedMs > quietMs ? Number.POSITIVE_INFINITY : this.#limit;
  }

  /** True while the entry that is being timed has taken longer than usual. */
  get isCommitLate(): boolean {
    const nowMs = this.#clock.monotonicMs();
    return [this.#leading, this.#following].some(
      ({ group, startMs, usualMs }) => group !== null && nowMs - startMs > usualMs && nowMs - startMs < quietMs,
    );
  }

  worked(bytes: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#rate = this.#rate * Math.exp((this.#workedMs - nowMs) / quietMs) + (1_000 * bytes) / quietMs;
    this.#peakRate = Math.max(this.#peakRate, this.#rate);
    this.#workedMs = nowMs;
  }

  /** Called for each new entry that has data. */
  appended(group: HostedGroup, index: number): void {
    const { role, isInstalling, configuration } = group.raft;
    const probe = role === 'leader' ? this.#leading : this.#following;
    const nowMs = this.#clock.monotonicMs();
    if (probe.group !== null && nowMs - probe.startMs < sampleMsMax) return;
    // No commit waits for this replica.
    if (isInstalling || !configuration.voters.includes(group.self)) return;
    probe.group = group;
    probe.index = index;
    probe.startMs = nowMs;
  }

  applied(group: HostedGroup): void {
    if (this.#leading.group === group && group.applied.index >= this.#leading.index) this.#sample(this.#leading);
  }

  /** Called when a batch has become durable. */
  written(): void {
    const { group, index } = this.#following;
    if (group !== null && group.durable >= index) this.#sample(this.#following);
  }

  #sample(probe: Probe): void {
    const nowMs = this.#clock.monotonicMs();
    probe.group = null;
    probe.longestMs = Math.max(probe.longestMs ?? 0, Math.min(sampleMsMax, nowMs - probe.startMs));
    if (nowMs - this.#judgedMs < intervalMs) return;

    const isIdle = nowMs - this.#workedMs > quietMs;
    if (isIdle) this.#peakRate = 0;
    const limit = this.bytesPerSecond;
    const floor = Math.max(floorBytesPerSecond, floorShare * this.#peakRate);
    const verdicts = [this.#leading, this.#following].map((each) => each.judge(isIdle || limit <= floor));
    const isSlow = verdicts.includes(true);
    this.#limit = isIdle ? Number.POSITIVE_INFINITY : limit;
    if (isSlow && !isIdle && nowMs - this.#loweredMs >= reactionMs) {
      this.#limit = Math.max(floor, decrease * Math.min(limit, this.#rate));
      this.#loweredMs = nowMs;
    } else if (!isSlow && limit < headroom * Math.max(floor, this.#rate)) {
      this.#limit *= increase ** ((nowMs - this.#judgedMs) / intervalMs);
    }
    this.#judgedMs = nowMs;
  }
}

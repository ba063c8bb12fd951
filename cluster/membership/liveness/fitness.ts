/**
 * Decides whether this node may lead: its disk and event loop must make progress, and its clock must agree with its peers'.
 *
 * Leaves to others: transferring leadership (`cluster/placement/`), judging peers (`peer-state.ts`).
 */
import type { Explanation } from '../../../runtime/base/errors.ts';
import { OwnAge } from './running-time.ts';
import type { LivenessEffect } from './protocol.ts';
import type { LivenessSettings } from './settings.ts';

export interface Measured {
  /** Own time. */
  readonly ownMs: number;
  readonly clockMs: number;
  readonly lostMs: number;
  readonly wallMs: number;
  readonly commitMs: number;
  readonly turnMs: number;
  /** Wall clocks of living peers, less our monotonic one. */
  readonly wallsAheadMs: readonly number[];
  /** How late this node's timers frequently fire. */
  readonly ownLagMs: number;
  readonly livePeers: number;
  /** Live peers whose own work has recently waited long. */
  readonly strainedPeers: number;
}

export class Fitness {
  readonly #settings: LivenessSettings;
  readonly #commit = new OwnAge();
  readonly #turn = new OwnAge();
  #lostBeforeMs = 0;
  #unfitUntilMs = 0;
  #mayLead = true;
  /** An operator's word, or that of a node that is about to stop: it leads nothing, and why. Null: there is none. */
  aside: string | null = null;
  commitMs = 0;
  turnMs = 0;

  constructor(settings: LivenessSettings) {
    this.#settings = settings;
  }

  get mayLead(): boolean {
    return this.#mayLead;
  }

  judge(now: Measured, out: LivenessEffect[]): void {
    this.commitMs = this.#commit.of(now.commitMs, now.clockMs, now.lostMs, this.#lostBeforeMs);
    this.turnMs = this.#turn.of(now.turnMs, now.clockMs, now.lostMs, this.#lostBeforeMs);
    this.#lostBeforeMs = now.lostMs;
    const problem = this.#problem(now);
    if (problem !== null) this.#unfitUntilMs = now.ownMs + this.#settings.fitAfterMs;
    const mayLead = problem === null && this.aside === null && now.ownMs >= this.#unfitUntilMs;
    if (mayLead === this.#mayLead) return;
    this.#mayLead = mayLead;
    const why =
      problem === null
        ? { reason: this.aside ?? 'the node is healthy again' }
        : { reason: problem.problem, fix: problem.fix };
    out.push({ kind: 'shouldLead', shouldLead: mayLead, ...why });
  }

  /**
   * Stepping down helps only if another node would do better. When the peers are slow too, the cluster is overloaded, and every
   * node stepping down would leave it without leaders.
   */
  #stallMs({ ownLagMs, livePeers, strainedPeers }: Measured): number {
    const { stallMs, silenceMs, silenceMsMax, ownLagFactor } = this.#settings;
    // Two suffice in a cluster of any size, because three unfit nodes could be all replicas of a shard.
    const isOverloaded = strainedPeers > 0 && strainedPeers >= Math.min(2, livePeers / 2);
    const limitMs = isOverloaded && this.#mayLead ? silenceMsMax : (stallMs * ownLagFactor * ownLagMs) / silenceMs;
    return Math.max(stallMs, Math.min(limitMs, silenceMsMax));
  }

  /** The problem is a clause in lower case, because callers embed it in a sentence. */
  #problem(now: Measured): Explanation | null {
    const { wallOffMsMax } = this.#settings;
    const stallMs = this.#stallMs(now);
    if (this.commitMs >= stallMs) {
      return {
        problem: `the disk is stalled (a write has waited ${seconds(this.commitMs)})`,
        fix: 'check the disk of this node.',
      };
    }
    if (this.turnMs >= stallMs) {
      return {
        problem: `the event loop is stalled (work has waited ${seconds(this.turnMs)})`,
        fix: 'check the CPU load of this node.',
      };
    }
    const aheadMs = aheadOfMedian(now.wallsAheadMs.map((walls) => walls + now.clockMs - now.wallMs));
    if (Math.abs(aheadMs) <= wallOffMsMax) return null;
    const direction = aheadMs > 0 ? 'ahead of' : 'behind';
    return {
      problem: `the clock is ${seconds(Math.abs(aheadMs))} ${direction} the cluster median`,
      fix: 'synchronize the clock of this node (NTP).',
    };
  }
}

/**
 * How far this clock is ahead of the median of all, itself included.
 * @param others each other clock, less this one
 */
export function aheadOfMedian(others: readonly number[]): number {
  const all = [0, ...others].sort((a, b) => a - b);
  // Of an even number the two in the middle are the median: with two clocks nobody knows which one is wrong.
  const low = all[Math.ceil(all.length / 2) - 1] ?? 0;
  const high = all[Math.floor(all.length / 2)] ?? 0;
  if (low > 0) return -low;
  return high < 0 ? -high : 0;
}

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;

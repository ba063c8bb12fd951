/**
 * Measures one peer's round trip and jitter, and derives how long the peer may be silent before it is suspect.
 *
 * As in phi accrual (Hayashibara et al., 2004), the timeout follows the distribution of recent delays. It uses quantiles
 * instead of a mean and a variance, because one real outage would dominate those. As in Lifeguard (Dadgar et al., 2018), it
 * also grows with this node's own lag and with repeated false suspicion.
 *
 * Guarantees: the timeout stays between `silenceMs` and `silenceMsMax`. Isolated outages of more than `outageFactor` timeouts do
 * not lengthen it, and isolated shorter ones lengthen it to at most that.
 */
import { DelayWindow } from './delay-window.ts';
import type { LivenessSettings } from './settings.ts';

/** The pings that were unanswered at one moment. A stall delays all of them, so together they are one sample. */
interface Flight {
  readonly lastSeq: number;
  longestMs: number;
  isLate: boolean;
  isOutage: boolean;
}

export interface Answered {
  readonly seq: number;
  /** The newest ping sent so far. */
  readonly sentSeq: number;
  /** From ping to answer, in running time. */
  readonly delayMs: number;
  readonly ownMs: number;
}

const roundTripSamples = 9;
/** Enough doublings to get from the default minimum to any useful maximum. */
const strikesMax = 8;

export class PeerTiming {
  readonly #settings: LivenessSettings;
  readonly #roundTrips = new DelayWindow(roundTripSamples);
  /** Delays beyond the shortest recent round trip. */
  readonly #jitter: DelayWindow;
  #flight: Flight | null = null;
  #lateAtMs = -Infinity;
  /** Recent timeouts that proved too short. */
  #strikes = 0;
  #struckAtMs = 0;
  #ownLagMs = 0;
  #timeoutMs: number;

  constructor(settings: LivenessSettings) {
    this.#settings = settings;
    this.#jitter = new DelayWindow(settings.delaySamples);
    this.#timeoutMs = settings.silenceMs;
  }

  /** The median of the last few round trips. Null before the first answer. */
  get roundTripMs(): number | null {
    return this.#roundTrips.medianMs;
  }

  /** The time within which nine of ten requests are answered, including this node's own lag. */
  get responseMs(): number {
    return (this.roundTripMs ?? 0) + this.#jitter.frequentMs + this.#ownLagMs;
  }

  get timeoutMs(): number {
    return this.#timeoutMs;
  }

  /** @param lagMs how late this node's timers frequently fire */
  setOwnLag(lagMs: number): void {
    if (lagMs === this.#ownLagMs) return;
    this.#ownLagMs = lagMs;
    this.#update();
  }

  /** @returns whether the answer shows that the timeout was too short, as opposed to ending a real outage */
  answered({ seq, sentSeq, delayMs, ownMs }: Answered): boolean {
    if (this.#flight === null || seq > this.#flight.lastSeq) {
      this.#endFlight();
      this.#flight = { lastSeq: sentSeq, longestMs: 0, isLate: false, isOutage: false };
      // The first answer has nothing to be compared with.
      if (this.roundTripMs === null) this.#flight.isLate = true;
      this.#roundTrips.add(delayMs);
    }
    this.#flight.longestMs = Math.max(this.#flight.longestMs, delayMs);
    const wasTooShort = this.#judgeDelay(this.#flight, delayMs, ownMs);
    if (!this.#flight.isOutage) this.#forgetStrike(delayMs, ownMs);
    this.#update();
    return wasTooShort;
  }

  /** A doubling is kept for as long as answers arrive that would be late without it. */
  #forgetStrike(delayMs: number, ownMs: number): void {
    if (this.#strikes === 0) return;
    const { pingEveryMs, strikeForgottenMs } = this.#settings;
    const isNeeded = this.#strikes > 1 && 2 * (delayMs + pingEveryMs) >= this.#struckTimeoutMs();
    if (!isNeeded && ownMs - this.#struckAtMs < strikeForgottenMs) return;
    if (!isNeeded) this.#strikes--;
    this.#struckAtMs = ownMs;
  }

  #endFlight(): void {
    if (this.#flight === null || this.#flight.isOutage) return;
    this.#jitter.add(Math.max(0, this.#flight.longestMs - this.#roundTrips.smallestMs));
  }

  /** A long silence is a real outage, unless it follows another one so closely that the peer was hardly back. */
  #judgeDelay(flight: Flight, delayMs: number, ownMs: number): boolean {
    const { pingEveryMs, outageFactor, relapseMs } = this.#settings;
    const silenceMs = delayMs + pingEveryMs;
    if (flight.isLate || silenceMs < this.#timeoutMs) return false;
    flight.isLate = true;
    const isRelapse = ownMs - delayMs - this.#lateAtMs < relapseMs;
    this.#lateAtMs = ownMs;
    flight.isOutage = !isRelapse && silenceMs > outageFactor * this.#usualTimeoutMs();
    if (flight.isOutage) return false;
    this.#strikes = Math.min(this.#strikes + 1, strikesMax);
    this.#struckAtMs = ownMs;
    return true;
  }

  /** The timeout that the link's everyday behaviour calls for, without rare events. */
  #usualTimeoutMs(): number {
    const { silenceMs, pingEveryMs, jitterFactor, ownLagFactor } = this.#settings;
    const marginMs = Math.max(jitterFactor * this.#jitter.frequentMs, ownLagFactor * this.#ownLagMs);
    return Math.max(silenceMs, pingEveryMs + 2 * (this.roundTripMs ?? 0) + marginMs);
  }

  /** The first strike is free, because a single pause of the peer looks the same. */
  #struckTimeoutMs(): number {
    return this.#usualTimeoutMs() * 2 ** Math.max(0, this.#strikes - 1);
  }

  #update(): void {
    const { pingEveryMs, outageFactor, silenceMsMax } = this.#settings;
    const usualMs = this.#usualTimeoutMs();
    const rareMs = pingEveryMs + (this.roundTripMs ?? 0) + 3 * this.#jitter.repeatedMs;
    const struckMs = this.#struckTimeoutMs();
    this.#timeoutMs = Math.min(silenceMsMax, Math.max(struckMs, Math.min(rareMs, outageFactor * usualMs)));
  }
}

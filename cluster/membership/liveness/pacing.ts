/**
 * The delays of elections and hand-overs. Each has a value for a LAN and covers a number of exchanges with the peers, so it
 * grows once those exchanges take longer than that value.
 */
import type { LivenessSettings } from './settings.ts';

const exchanges = {
  /** The better candidate needs a pre-vote, a vote and its claim. */
  rankStepMs: 3,
  settleMs: 3,
  /** Each voter also writes its vote to disk. */
  candidacyMs: 4,
  retryMsMin: 2,
  /** The target catches up, is told to campaign, wins and claims the group. */
  handOverMs: 6,
} as const satisfies Partial<Record<keyof LivenessSettings, number>>;

export type PacedDelay = keyof typeof exchanges;

/** @param responseMs `PeerTiming.responseMs` of the slowest peer involved */
export function pacedMs(settings: LivenessSettings, delay: PacedDelay, responseMs: number): number {
  return Math.max(settings[delay], Math.min(exchanges[delay] * responseMs, settings.silenceMsMax));
}

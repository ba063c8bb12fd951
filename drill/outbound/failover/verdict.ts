/** Judges the arrivals at the sink against the times of the faults. Pure. All times are on one monotonic clock. */
import { failoverMsMax, type FaultName } from './faults.ts';

export const dotDelayMs = 6_000;
/** From the sink's reply to the committed result, on a busy machine. */
const reportMsMax = 3_000;
/** A dot that was written just before a kill reaches the sink just after it. */
const transitMsMax = 500;

export interface Round {
  readonly fault: FaultName;
  readonly atMs: number;
  /** Sent messages whose replies the victim was waiting for. */
  readonly unconfirmed: number;
}

export interface Recipient {
  readonly address: string;
  /** Null if the client never got a 250. */
  readonly acceptedMs: number | null;
  readonly arrivalsMs: readonly number[];
  readonly isInDoubt: boolean;
}

export interface FailoverVerdict {
  /** Second copies that no kill explains. */
  readonly duplicates: number;
  /** Second copies of messages whose courier was killed between the dot and the result. */
  readonly duplicatesAfterKill: number;
  /** Messages that were accepted before a kill and not yet sent, and the longest time from a kill to such an arrival. */
  readonly unsentAtKill: number;
  readonly failoverMs: number;
  readonly faults: readonly string[];
}

export function judgeFailover(rounds: readonly Round[], recipients: readonly Recipient[]): FailoverVerdict {
  const killsMs = rounds.filter(({ fault }) => fault === 'kill').map(({ atMs }) => atMs);
  const verdict = { duplicates: 0, duplicatesAfterKill: 0, unsentAtKill: 0, failoverMs: 0, faults: [] as string[] };
  const wasCutOff = (atMs: number): boolean =>
    killsMs.some((killMs) => atMs <= killMs + transitMsMax && killMs <= atMs + dotDelayMs + reportMsMax);
  for (const { address, acceptedMs, arrivalsMs, isInDoubt } of recipients) {
    for (const atMs of arrivalsMs.slice(0, -1)) {
      if (wasCutOff(atMs)) verdict.duplicatesAfterKill++;
      else {
        verdict.duplicates++;
        const round = rounds.findLastIndex((each) => each.atMs <= atMs + dotDelayMs);
        verdict.faults.push(
          `duplicate: ${address}, first sent near round ${round + 1} (${rounds[round]?.fault ?? 'none'})`,
        );
      }
    }
    const [firstMs] = arrivalsMs;
    // A kill between the dot record and the dot itself leaves a message in doubt that never arrived.
    if (firstMs === undefined || acceptedMs === null || isInDoubt) continue;
    const killMs = killsMs.find((atMs) => acceptedMs <= atMs && atMs < firstMs);
    if (killMs === undefined) continue;
    const tookMs = Math.round(firstMs - killMs);
    verdict.unsentAtKill++;
    verdict.failoverMs = Math.max(verdict.failoverMs, tookMs);
    if (tookMs > failoverMsMax) verdict.faults.push(`late: ${address} arrived ${tookMs} ms after a kill`);
  }
  for (const fault of new Set(rounds.map((round) => round.fault))) {
    if (rounds.some((round) => round.fault === fault && round.unconfirmed > 0)) continue;
    verdict.faults.push(`not tested: no ${fault} hit a node that was waiting for a reply`);
  }
  return verdict;
}

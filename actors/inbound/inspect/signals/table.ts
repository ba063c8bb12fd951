/** The content signals, and how their points add up. */
import type { Reason } from '../inspector.ts';

interface Signal {
  readonly points: number;
  /** Shown in traces, which separate reasons with semicolons. */
  readonly reason: string;
}

/** The keys appear in `X-Spam-Status` and as metric labels. */
const signals = {
  undisclosedRecipients: { points: 1.5, reason: 'it names no recipient' },
} as const satisfies Readonly<Record<string, Signal>>;

export type SignalId = keyof typeof signals;

export interface Hit {
  readonly id: SignalId;
  /** What was found, such as a domain. Never text from the body, because operators read traces. */
  readonly evidence?: string;
}

export function reasonsOf(hits: readonly Hit[], junkScore: number): Reason[] {
  // A single signal stays below the threshold, also with the point of a classifier that is unsure.
  const pointsMax = hits.length === 1 ? (junkScore - 1) / 2 : Infinity;
  return hits.map(({ id, evidence }) => ({
    check: 'signal',
    result: id,
    score: Math.min(signals[id].points, pointsMax),
    detail: evidence === undefined ? signals[id].reason : `${signals[id].reason}: ${evidence}`,
  }));
}

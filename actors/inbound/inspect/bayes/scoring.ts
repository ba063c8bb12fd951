/**
 * Turns token counts into a verdict: naive Bayes over the tokens that clearly favour one label, with Robinson's smoothing of rare
 * tokens. The log odds are averaged instead of summed, because the tokens of a message are far from independent.
 *
 * The constants were chosen by cross-validation (`bench/spam/`).
 */
import type { PerLabel } from '../../spam-model/protocol.ts';

export interface TokenCounts {
  /** The number of samples. */
  readonly totals: PerLabel;
  /** For each token of the message, the number of samples that have it. */
  readonly spam: Uint16Array;
  readonly ham: Uint16Array;
}

export interface Classification {
  readonly result: 'spam' | 'unsure' | 'ham';
  /** Points for the spam score. */
  readonly score: number;
  /** The mean log odds of spam. */
  readonly evidence: number;
}

/** The weight of the assumption that a token is neutral, in samples. */
const priorStrength = 0.25;
const deviationMin = 0.4;
/** Added to the divisor of the mean, so that a few tokens cannot be decisive. */
const neutralTokens = 10;
const spamEvidence = 0.75;
const hamEvidence = -0.5;
/** The default of `spam.junkScore`. */
const spamScoreMin = 5;
const spamScoreMax = 10;

export function classify({ totals, spam, ham }: TokenCounts): Classification {
  // A rare token is more likely to have been seen in the label with more samples. Users teach mostly spam, so this matters.
  const imbalance = Math.log(totals.spam / totals.ham);
  let sum = 0;
  let used = 0;
  for (let i = 0; i < spam.length; i++) {
    const seen = spam[i]! + ham[i]!;
    if (seen === 0) continue;
    const [inSpam, inHam] = [spam[i]! / totals.spam, ham[i]! / totals.ham];
    const probability = (priorStrength / 2 + (seen * inSpam) / (inSpam + inHam)) / (priorStrength + seen);
    if (Math.abs(probability - 0.5) < deviationMin) continue;
    sum += Math.log(probability / (1 - probability)) - imbalance;
    used++;
  }
  const evidence = sum / (used + neutralTokens);
  const excess = evidence - spamEvidence;
  if (excess >= 0) return { result: 'spam', score: Math.min(spamScoreMax, spamScoreMin + 2 * excess), evidence };
  return evidence <= hamEvidence ? { result: 'ham', score: -1, evidence } : { result: 'unsure', score: 1, evidence };
}

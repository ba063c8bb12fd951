/**
 * Limits what one user's samples can do to the mail of others. A user's own mail is judged with all of that user's samples.
 * Other mail is judged only with the newest of them, so that no user supplies more than a small share of either label.
 */
import { operator } from '../../spam-model/protocol.ts';

/** The classifier is silent with fewer samples of either label. */
export const samplesMin = 200;

const sharesPerLabel = 20;

/**
 * Returns how many samples of one label each teacher contributes to the shared model.
 * @param counts the number of samples of that label, by teacher
 */
export function sharedCounts(counts: ReadonlyMap<string, number>): ReadonlyMap<string, number> {
  const cappedAt = (cap: number): [string, number][] =>
    [...counts].map(([teacher, count]) => [teacher, teacher === operator ? count : Math.min(count, cap)]);
  const isFair = (cap: number): boolean =>
    cap * sharesPerLabel <= cappedAt(cap).reduce((sum, [, count]) => sum + count, 0);
  // The lower end lets the shared model start, and is a fair share as soon as it has `samplesMin`.
  let [low, high] = [samplesMin / sharesPerLabel, Math.max(0, ...counts.values())];
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (isFair(middle)) low = middle;
    else high = middle - 1;
  }
  return new Map(cappedAt(low));
}

/**
 * Limits what one user's samples can do to the mail of others.
 *
 * - The users are split into a few groups. A message is judged once without each group, and gets the lowest score. One of those
 *   verdicts used none of a given user's samples, so no user can junk the mail of others, whatever the samples are.
 * - Only the newest samples of a user are shared. This bounds the spam that one user can let through, and what a few can do together.
 */
import { crc32 } from 'node:zlib';
import { type Label, labels } from '../../spam-lessons/protocol.ts';
import { operator, type PerLabel } from '../../spam-model/protocol.ts';
import { samplesForFullWeight, scoreMaxOf } from './scoring.ts';

/** The numbers of samples that a teacher shares. */
export interface Share extends PerLabel {
  /** Null for the operator, who is never left out. */
  readonly group: number | null;
}

export const groupCount = 4;

const sharesPerLabel = 20;
/** Every user may share this many samples of a label. */
const shareMin = 10;
/** Up to this many samples of a label, users may supply more than their twentieth. */
const smallModelSamples = 1_500;
/** An established model does not need large shares, so it allows only those that this many users reach. */
const establishedPeers = 10;

/** True if the model has its full weight even when each user shares the minimum. */
export function isEstablished(stored: ReadonlyMap<string, PerLabel>): boolean {
  return labels.every((label) => sharedWith(stored, label, shareMin) >= samplesForFullWeight);
}

/** @param stored the numbers of samples, by teacher. The result does not depend on their order. */
export function sharesOf(stored: ReadonlyMap<string, PerLabel>): ReadonlyMap<string, Share> {
  const trained = stored.get(operator) ?? { spam: 0, ham: 0 };
  const users = [...stored].filter(([teacher]) => teacher !== operator);
  const peers = isEstablished(stored) ? establishedPeers : 2;
  const spamMax = shareMaxOf(stored, 'spam', peers);
  const hamMax = shareMaxOf(stored, 'ham', peers);

  // The largest teachers get different groups. Their sizes are coarse, so that a lesson rarely moves a teacher.
  const sizeOf = ({ spam, ham }: PerLabel): number => Math.floor(Math.log2((spam + 1) * (ham + 1)) / 2);
  users.sort(([a, ofA], [b, ofB]) => sizeOf(ofB) - sizeOf(ofA) || (a < b ? -1 : 1));

  const shares = new Map<string, Share>([[operator, { spam: trained.spam, ham: trained.ham, group: null }]]);
  const taken = new Set<number>();
  for (const [teacher, { spam, ham }] of users) {
    let group = crc32(teacher) % groupCount;
    while (taken.size < groupCount && taken.has(group)) group = (group + 1) % groupCount;
    taken.add(group);
    shares.set(teacher, { spam: Math.min(spam, spamMax), ham: Math.min(ham, hamMax), group });
  }
  return shares;
}

/** Returns the most points for mail to a user who has taught nothing. */
export function sharedScoreMax(shares: ReadonlyMap<string, Share>): number {
  const scores = Array.from({ length: groupCount }, (_, leftOut) =>
    scoreMaxOf(totalOf([...shares.values()].filter(({ group }) => group !== leftOut))),
  );
  return Math.min(...scores);
}

export function totalOf(counts: Iterable<PerLabel>): PerLabel {
  const total = { spam: 0, ham: 0 };
  for (const { spam, ham } of counts) {
    total.spam += spam;
    total.ham += ham;
  }
  return total;
}

/** Returns the number of shared samples if each user shares at most `cap`. */
function sharedWith(stored: ReadonlyMap<string, PerLabel>, label: Label, cap: number): number {
  let total = 0;
  for (const [teacher, counts] of stored) total += teacher === operator ? counts[label] : Math.min(counts[label], cap);
  return total;
}

/**
 * Returns the most samples of one label that a user shares.
 * @param peers the number of users who must reach a share of more than a twentieth
 */
function shareMaxOf(stored: ReadonlyMap<string, PerLabel>, label: Label, peers: number): number {
  const ofUsers = [...stored].flatMap(([teacher, counts]) => (teacher === operator ? [] : counts[label]));
  ofUsers.sort((a, b) => b - a);
  const isFair = (cap: number): boolean => {
    const total = sharedWith(stored, label, cap);
    return cap * sharesPerLabel <= total || (cap <= (ofUsers[peers - 1] ?? 0) && total <= smallModelSamples);
  };

  let low = shareMin;
  let high = ofUsers[0] ?? 0;
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (isFair(middle)) low = middle;
    else high = middle - 1;
  }
  return low;
}

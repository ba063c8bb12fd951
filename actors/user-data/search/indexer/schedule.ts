/** Decides from the state of an index which work is due. It reads nothing, so the core thread can use it too. */
import { backoffMs } from '../../../../runtime/base/waiting.ts';
import type { FolderId, IndexManifest, IndexState, SegmentEntry } from '../../mailbox/protocol.ts';

/** Half of the 24 hours that the manual states. The other half is for noticing the due time, and for retries. */
const purgeAfterMs = 12 * 3_600_000;
/** Fewer dead documents do not pay for the pass over the blocks. */
const manyDeadMin = 64;
const retryMsMin = 60_000;
const retryMsMax = 6 * 3_600_000;
const mergedDocumentsMax = 4_096;
const mergedBytesMax = 4 * 1024 * 1024;
const mergedSegmentsMin = 4;
const catchUpRetryMs = 3_600_000;

/** Counts the changes to the reading of messages that existing indexes must follow (`outdated.ts`). */
export const textVersion = 1;
/** A search or a list reads fewer messages in a few milliseconds. */
export const fewMessages = 48;
/** About a million messages. */
export const searchedBlocksMax = 1_024;

/** The blocks of a folder in which a search has found unindexed mail, newest first. */
export interface SearchedBlocks {
  readonly folderId: FolderId;
  readonly blocks: readonly number[];
}

export interface Occasion {
  readonly nowMs: number;
  readonly keepTextBytesMin: number;
  readonly purgeDead?: boolean;
  readonly catchesUp?: boolean;
}

export function hasIndexWork(state: IndexState, occasion: Occasion): boolean {
  if (!state.exists) return false;
  return state.mustDrop !== null || state.hasLooseRows || isBehind(state) || hasUpkeep(state.manifest, occasion);
}

/** An empty mailbox gets no index rows. */
export const isBehind = ({ version, messages, manifest, highestModSeq }: IndexState): boolean =>
  version === '' ? messages > 0 : manifest.checkpoint < highestModSeq;

const hasUpkeep = (manifest: IndexManifest, occasion: Occasion): boolean =>
  dueRepair(manifest, occasion) !== null ||
  duePurges(manifest, occasion).length > 0 ||
  dueMerge(manifest).length > 0 ||
  dueCatchUp(manifest, occasion) !== undefined;

export const isUpToDate = (segment: SegmentEntry): boolean => (segment.textVersion ?? 0) >= textVersion;

/** An upper bound: all documents of a segment count until the indexer has looked at it. */
export const outdatedMessagesOf = ({ segments }: IndexManifest): number =>
  segments.reduce((sum, each) => sum + (isUpToDate(each) ? 0 : (each.catchUp?.left ?? each.documents)), 0);

/** Returns the newest segment that may have outdated documents to read now. */
export function dueCatchUp({ segments }: IndexManifest, { nowMs, catchesUp }: Occasion): SegmentEntry | undefined {
  const isWaiting = ({ catchUp }: SegmentEntry): boolean =>
    Math.abs(nowMs - (catchUp?.triedMs ?? Infinity)) < catchUpRetryMs;
  return catchesUp === true ? segments.findLast((each) => !isUpToDate(each) && !isWaiting(each)) : undefined;
}

export const referencesOf = (segments: readonly SegmentEntry[]): number =>
  segments.reduce((sum, { references = 0 }) => sum + references, 0);

/** `pruneIndex` removes a segment without changing the count of indexed messages. */
export const hasLostSegment = ({ segments, indexedMessages }: IndexManifest): boolean =>
  referencesOf(segments) < indexedMessages;

export const retryDelayMs = (attempts: number): number => backoffMs(retryMsMin, attempts, retryMsMax);

/** Returns the repair to continue or to start. */
export function dueRepair(
  manifest: IndexManifest,
  { nowMs, keepTextBytesMin }: Occasion,
): NonNullable<IndexManifest['repair']> | null {
  const { repair, retry, keptBytesMin = keepTextBytesMin } = manifest;
  const isLost = hasLostSegment(manifest);
  if (repair && !isLost) return repair;
  const isLowered = keepTextBytesMin < keptBytesMin;
  const waitMs = (retry?.atMs ?? nowMs) - nowMs;
  // Only a wrong clock gives a longer wait than the delay.
  const isRetryDue = retry && (waitMs <= 0 || waitMs > 2 * retryMsMax);
  if (!isLost && !isLowered && !isRetryDue) return null;
  return { from: [0, 0], keptBytesMin: isLowered || retry?.lacksText === true ? keepTextBytesMin : null };
}

/** Returns the segments whose dead documents must go now, the longest waiting first. */
export function duePurges({ segments }: IndexManifest, occasion: Occasion): SegmentEntry[] {
  const hasManyDead = ({ documents, references = 0 }: SegmentEntry): boolean =>
    documents - references >= Math.max(manyDeadMin, documents / 2);
  return segments
    .filter((segment) => segment.deadSinceMs !== undefined && (isOverdue(segment, occasion) || hasManyDead(segment)))
    .sort((a, b) => a.deadSinceMs! - b.deadSinceMs!);
}

/** A time in the future comes from a wrong clock, and must not delay the purge. */
export const isOverdue = ({ deadSinceMs }: SegmentEntry, { nowMs, purgeDead = false }: Occasion): boolean =>
  deadSinceMs !== undefined && (purgeDead || nowMs - deadSinceMs >= purgeAfterMs || deadSinceMs - nowMs > retryMsMin);

/**
 * Returns the longest run of adjacent segments that is worth merging. The result weighs at least twice as much as each of its
 * inputs, so a document is rewritten a logarithmic number of times.
 */
export function dueMerge({ segments, repair }: IndexManifest): readonly SegmentEntry[] {
  let best: readonly SegmentEntry[] = [];
  for (let first = 0; first < segments.length; first++) {
    for (let last = first, total = 0, heaviest = 0; last < segments.length; last++) {
      const { documents, sizeBytes, firstId } = segments[last]!;
      const weight = Math.max(documents / mergedDocumentsMax, sizeBytes / mergedBytesMax);
      total += weight;
      heaviest = Math.max(heaviest, weight);
      // A repair recognises a lost document by an id between the segments.
      if (total > 1 || (repair && last > first && firstId !== segments[last - 1]!.lastId + 1)) break;
      if (last - first + 1 >= Math.max(mergedSegmentsMin, best.length + 1) && total >= 2 * heaviest)
        best = segments.slice(first, last + 1);
    }
  }
  return best;
}

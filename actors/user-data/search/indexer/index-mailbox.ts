/**
 * Brings the search index of one mailbox up to date, in bounded steps.
 *
 * All progress is in the manifest, so any node can continue after any command. The caller decides when to run and checks the
 * release level.
 */
import { errorData } from '../../../../runtime/base/errors.ts';
import type { IndexState } from '../../mailbox/protocol.ts';
import { continueRepair, fillAhead, followFeed } from './block-update.ts';
import { catchUp, hurryCatchUp } from './catch-up.ts';
import { stepMessagesOf } from './documents.ts';
import { IndexDamage, type IndexerCore, type IndexOptions, IndexRows } from './index-rows.ts';
import { dueRepair, hasIndexWork, hasLostSegment, isBehind } from './schedule.ts';
import { dropOverdueSegments, mergeSmallSegments, purgeDeadDocuments, verify } from './segment-upkeep.ts';

export type { IndexOptions };

interface IndexResult extends Readonly<IndexRows['counts']> {
  /** True if nothing is due now. Unreadable bodies and dead documents may still wait for their time. */
  readonly isDone: boolean;
  readonly verifyFrom: number | undefined;
  readonly state: IndexState;
}

/** @throws {OperationError} `indexChanged` if another writer has interfered, `storageFull`, or any other error of the core */
export async function indexMailbox(core: IndexerCore, mailboxId: string, options: IndexOptions): Promise<IndexResult> {
  const rows = await IndexRows.open(core, mailboxId, options);
  let { verifyFrom } = options;
  const isDone = (): boolean => verifyFrom === undefined && !hasIndexWork(rows.state, rows.occasion);
  for (let steps = 0; steps < (options.stepsMax ?? Infinity) && !isDone(); steps++) {
    try {
      if (hasIndexWork(rows.state, rows.occasion)) await step(rows);
      if (verifyFrom === 0 && !hasLostSegment(rows.manifest)) await hurryCatchUp(rows);
      if (verifyFrom !== undefined) verifyFrom = await verify(rows, verifyFrom);
    } catch (error) {
      if (!(error instanceof IndexDamage)) throw error;
      if (error.segmentId === null) await rows.drop('blocks');
      else await rows.prune([error.segmentId]);
    }
  }
  return { ...rows.counts, isDone: isDone(), verifyFrom, state: rows.state };
}

/** Does a bounded part of each kind of work, so that a steady stream of mail starves none. */
async function step(rows: IndexRows): Promise<void> {
  if (rows.state.mustDrop !== null) await rows.drop(rows.state.mustDrop);
  if (rows.state.hasLooseRows) await rows.prune();
  try {
    await startRepair(rows);
    const searched = rows.options.firstBlocks?.slice(rows.counts.filledBlocks) ?? [];
    // The order does not matter for a tail that fits into one step.
    if (searched.length > 0 && rows.state.highestModSeq - rows.manifest.checkpoint > stepMessagesOf(rows.options)) {
      rows.counts.filledBlocks += await fillAhead(rows, searched);
      return await mergeSmallSegments(rows);
    }
    rows.counts.filledBlocks += searched.length;
    const isCurrent = !isBehind(rows.state) || (await followFeed(rows));
    const { repair, checkpoint, removedSince } = rows.manifest;
    // During the first pass over the feed, messages have yet to claim their documents.
    if (checkpoint === removedSince) await purgeDeadDocuments(rows);
    if (isCurrent && repair) await continueRepair(rows, repair);
    // It finds messages through the blocks, so they must be complete.
    if (isCurrent && !repair) await catchUp(rows);
    await mergeSmallSegments(rows);
  } catch (error) {
    if (errorData(error).code === 'storageFull') await dropOverdueSegments(rows);
    throw error;
  }
}

/** Must precede the other commits of a step, which would erase the trace of a lost segment. */
async function startRepair(rows: IndexRows): Promise<void> {
  const { manifest } = rows;
  const repair = dueRepair(manifest, rows.occasion);
  if (repair === null || repair === manifest.repair) return;
  const { retry = null } = manifest;
  await rows.commit({ repair, retry: retry && { ...retry, atMs: null, attempts: retry.attempts + 1 } });
  if (hasLostSegment(manifest)) rows.counts.rebuiltSegments++;
}

/** The entry file of the indexer thread. It takes jobs from the core, and lets the core decide how long it rests. */
import { constants, setPriority } from 'node:os';
import { systemClock as clock } from '../../../runtime/base/clock.ts';
import { type ErrorData, OperationError } from '../../../runtime/base/errors.ts';
import { systemRandom as random } from '../../../runtime/base/random.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { runEdgeWorker } from '../../../runtime/threads/worker-main.ts';
import { indexMailbox } from '../../user-data/search/indexer/index-mailbox.ts';
import { Preparation } from '../../user-data/search/indexer/prepare-mailbox.ts';
import { type Job, type JobOutcome, threadPort } from './protocol.ts';

const sliceMs = 10;
/** The length of a mailbox's turn: about 4,000 messages. */
const stepsMax = { index: 4, emails: 25 } as const;

async function runJob(core: CoreApi, job: Job): Promise<JobOutcome> {
  const { mailboxId, hasCrashed, skipsIndex, emails, ...options } = job;
  let restedMs = clock.monotonicMs();
  const rest = async (workMsMin: number): Promise<void> => {
    const workMs = clock.monotonicMs() - restedMs;
    if (workMs < workMsMin) return;
    await threadPort.rest.call(core, workMs);
    restedMs = clock.monotonicMs();
  };
  const pacing = {
    pace: () => rest(sliceMs),
    ...(hasCrashed === true && { mayRead: (hash: string) => threadPort.mayRead.call(core, hash) }),
  };
  const isSearched = (job.firstBlocks ?? []).length > 0;
  const preparation =
    emails && new Preparation(core, mailboxId, { ...emails, ...pacing, stepsMax: isSearched ? 1 : stepsMax.emails });
  const index = async (): Promise<JobOutcome> => {
    const result = await indexMailbox(core, mailboxId, {
      ...options,
      ...pacing,
      clock,
      random,
      stepsMax: stepsMax.index,
      ...(preparation && { onRead: (message, source) => preparation.offer(message, source) }),
    });
    const { isDone, indexed, verifyFrom, filledBlocks } = result;
    core.count('ringpost_search_indexed_messages_total', {}, indexed);
    core.count('ringpost_search_skipped_attachments_total', {}, result.skippedAttachments);
    core.count('ringpost_search_rebuilt_segments_total', {}, result.rebuiltSegments);
    return { isDone, indexed, verifyFrom, filledBlocks };
  };

  // The rows for JMAP come first, so that one read of a message gives both its words and its summary.
  let prepared = (await preparation?.prepareEmails().catch(failure)) ?? true;
  let outcome: JobOutcome = { isDone: true, indexed: 0, verifyFrom: skipsIndex === true ? undefined : job.verifyFrom };
  if (skipsIndex !== true && (prepared !== false || isSearched || job.purgeDead))
    outcome = await index().catch(failure);
  if (preparation !== undefined && prepared === true)
    prepared = await preparation.storeSummaries(!('error' in outcome) && !outcome.isDone).catch(failure);

  await rest(0).catch(failure);
  if (typeof prepared === 'object') return { ...outcome, emailError: prepared.error };
  return 'error' in outcome ? outcome : { ...outcome, isDone: outcome.isDone && prepared };
}

function failure(error: unknown): { readonly error: ErrorData } {
  if (!(error instanceof OperationError)) throw error;
  return { error: error.data };
}

/** An unexpected error ends the thread. */
async function runJobs(core: CoreApi): Promise<never> {
  let outcome: JobOutcome | null = null;
  for (;;) outcome = await runJob(core, await threadPort.next.call(core, outcome));
}

/** Pacing counts changes, so it misses a few large messages. Only Linux gives each thread a priority of its own. */
function lowerPriority(): void {
  try {
    if (process.platform === 'linux') setPriority(constants.priority.PRIORITY_BELOW_NORMAL);
  } catch {
    // The priority is lower already, or a system call filter forbids the change.
  }
}

runEdgeWorker(async (core) => {
  lowerPriority();
  void runJobs(core);
  return { stop: async () => undefined, stats: async () => ({}), reloadCertificate: async () => undefined };
});

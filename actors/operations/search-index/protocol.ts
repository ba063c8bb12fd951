/** The calls to the service that keeps the search indexes up to date: from admin endpoints, and from its own thread. */
import { type ErrorData, type OperationError, refused } from '../../../runtime/base/errors.ts';
import { formatPlural } from '../../../runtime/cli/units.ts';
import { coreMethod } from '../../../runtime/threads/core-method.ts';
import type { BlockId, IndexState } from '../../user-data/mailbox/protocol.ts';
import type { SearchedBlocks } from '../../user-data/search/indexer/schedule.ts';

export type Shortage = 'memory' | 'disk space';

/** The backlog in the mailboxes that one node leads. */
export interface IndexProgress {
  readonly mailboxes: number;
  readonly unindexedMessages: number;
  /** Counted from the start of the node. */
  readonly indexedMessages: number;
  readonly failingMailboxes: number;
  readonly pausedFor: Shortage | null;
}

/** The background work for JMAP in the mailboxes that one node leads. */
export interface PreparationProgress
  extends Pick<IndexProgress, 'mailboxes' | 'failingMailboxes' | 'pausedFor'>,
    EmailWork {}

export interface EmailWork {
  readonly unpreparedMessages: number;
  /** An estimate. */
  readonly missingPreviews: number;
}

export interface IndexRequest {
  /** The cluster takes the call to the leader of this shard. */
  readonly shard: number;
  readonly mailboxId: string;
  /** False only asks about an earlier request. */
  readonly isNew: boolean;
  /** Set by the search engine. A node of release 0.2.0 ignores it. */
  readonly searched?: SearchedBlocks;
}

export interface RequestState {
  readonly isPending: boolean;
  /** The reason why the request makes no progress. */
  readonly error: ErrorData | null;
}

export const searchIndexPort = {
  /** Returns null without a backlog. */
  progress: coreMethod<void, IndexProgress | null>('indexProgress'),
  /** Returns null without a backlog. */
  preparation: coreMethod<void, PreparationProgress | null>('jmapPreparation'),
  /** Makes a mailbox due now. */
  request: coreMethod<IndexRequest, RequestState>('indexRequest'),
};

/** One turn of a mailbox in the thread. */
export interface Job {
  readonly mailboxId: string;
  /** The size from which a body can move to object storage. */
  readonly keepTextBytesMin: number;
  readonly purgeDead: boolean;
  readonly catchesUp?: boolean;
  /** Where the check of all segments continues. Undefined checks none. */
  readonly verifyFrom: number | undefined;
  /** The blocks that searches wait for, the most urgent first. */
  readonly firstBlocks?: readonly BlockId[];
  /** True while the index is off. */
  readonly skipsIndex?: boolean;
  /** Present if the job also does the work for JMAP. */
  readonly emails?: { readonly skipsUnavailable: boolean };
  /** The thread has recently crashed in this mailbox, so it must call `mayRead`. */
  readonly hasCrashed?: boolean;
}

interface JobResult extends Pick<Job, 'verifyFrom'> {
  readonly isDone: boolean;
  readonly indexed: number;
  /** The number of `firstBlocks` that need no further priority. */
  readonly filledBlocks?: number;
}

/** The two parts of a job fail apart, so that neither holds up the other. A failed part for JMAP counts as done. */
export type JobOutcome = (JobResult | { readonly error: ErrorData }) & { readonly emailError?: ErrorData };

/** Only the indexer thread can make these calls. */
export const threadPort = {
  /** Reports the outcome of the previous job, and waits for the next one. */
  next: coreMethod<JobOutcome | null, Job>('indexerNext'),
  /** Reports the milliseconds of work since the last call, and resolves when the work may go on. */
  rest: coreMethod<number, void>('indexerRest'),
  /** Reports the hash of the next body. Returns false if the thread has crashed on it. */
  mayRead: coreMethod<string, boolean>('indexerMayRead'),
};

export const segmentBytesOf = ({ manifest }: IndexState): number =>
  manifest.segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);

export function emailWorkOf({ emailBacklog, messages, highestModSeq }: IndexState): EmailWork | null {
  if (emailBacklog === undefined) return null;
  const { unprepared, checkpoint } = emailBacklog;
  return { unpreparedMessages: unprepared, missingPreviews: Math.min(messages, highestModSeq - checkpoint) };
}

export const emailWorkText = ({ unpreparedMessages, missingPreviews }: EmailWork): string =>
  `${formatPlural(unpreparedMessages, 'message')} to prepare and ${formatPlural(missingPreviews, 'preview')} to store`;

export const searchIndexOff = (): OperationError =>
  refused('searchIndexOff', {
    problem: 'The search index is turned off.',
    fix: 'run "ringpost set search.index on".',
  });

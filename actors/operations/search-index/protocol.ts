/** The calls to the service that keeps the search indexes up to date: from admin endpoints, and from its own thread. */
import { type ErrorData, type OperationError, refused } from '../../../runtime/base/errors.ts';
import { coreMethod } from '../../../runtime/threads/core-method.ts';
import type { IndexState } from '../../user-data/mailbox/protocol.ts';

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

export interface IndexRequest {
  /** The cluster takes the call to the leader of this shard. */
  readonly shard: number;
  readonly mailboxId: string;
  /** False only asks about an earlier request. */
  readonly isNew: boolean;
}

export interface RequestState {
  readonly isPending: boolean;
  /** The reason why the request makes no progress. */
  readonly error: ErrorData | null;
}

export const searchIndexPort = {
  /** Returns null without a backlog. */
  progress: coreMethod<void, IndexProgress | null>('indexProgress'),
  /** Makes a mailbox due now. */
  request: coreMethod<IndexRequest, RequestState>('indexRequest'),
};

/** One turn of a mailbox in the thread. */
export interface Job {
  readonly mailboxId: string;
  /** The size from which a body can move to object storage. */
  readonly keepTextBytesMin: number;
  readonly purgeDead: boolean;
  /** Where the check of all segments continues. Undefined checks none. */
  readonly verifyFrom: number | undefined;
  /** The thread has recently crashed in this mailbox, so it must call `mayRead`. */
  readonly hasCrashed?: boolean;
}

interface JobResult extends Pick<Job, 'verifyFrom'> {
  readonly isDone: boolean;
  readonly indexed: number;
}

export type JobOutcome = JobResult | { readonly error: ErrorData };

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

export const searchIndexOff = (): OperationError =>
  refused('searchIndexOff', {
    problem: 'The search index is turned off.',
    fix: 'run "ringpost set search.index on".',
  });

/** The state of one running search: its mailbox, its share of the cache, and its turns on the thread. */
import type { AskOptions } from '../../../../runtime/actor/actor.ts';
import { shardOf } from '../../../../runtime/actor/shard.ts';
import type { Clock } from '../../../../runtime/base/clock.ts';
import { type ErrorData, OperationError } from '../../../../runtime/base/errors.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import { coreMethod } from '../../../../runtime/threads/core-method.ts';
import { type FairPermits, withPermit } from '../../../../runtime/threads/fair-permits.ts';
import { type FolderId, mailboxes, type Message } from '../../mailbox/protocol.ts';
import { blockOf } from '../../mirror/folder-block.ts';
import type { Gap } from '../gaps.ts';
import { fewMessages, type SearchedBlocks, searchedBlocksMax } from '../indexer/schedule.ts';
import type { CacheShare, SearchCache } from './cache.ts';

/** The messages of a folder. A position is an index into `uids`. */
export interface FolderView {
  readonly folderId: FolderId;
  readonly uidValidity: number;
  /** Ascending. It must not change during a search. */
  readonly uids: Uint32Array;
  flagsAt(at: number): readonly string[];
}

export interface SearchScope {
  readonly mailboxId: string;
  /** Searches with the same value share the limits of one user. */
  readonly user: string;
  /** The options of the queries to the mailbox. */
  readonly options?: AskOptions;
  /** Called between the steps of the search. It throws to end the search. */
  check?(): void | Promise<void>;
  /** Makes the reads of bodies yield to other work of the core. */
  readonly priority?: 'background';
  /** If present, a message that cannot be judged because its body is damaged counts as a match, and is entered here. */
  readonly damaged?: Map<Message, ErrorData>;
  /** If present, a message that can match only in text that is not searched counts as a match, and is entered here. */
  readonly unsearched?: Map<Message, readonly Gap[]>;
}

export type SearchCore = Pick<CoreApi, 'query' | 'ask' | 'readBody'>;

/** The parts that the searches of a thread share. */
export interface Shared {
  readonly core: SearchCore & Pick<CoreApi, 'inspect' | 'shardCount'>;
  readonly clock: Clock;
  readonly cache: SearchCache;
  /** They bound the memory of all searches. Bodies have their own, so that slow object storage does not delay the index. */
  readonly permits: Readonly<Record<'segments' | 'bodies' | 'order', FairPermits>>;
  /** The batches of bodies that one scan has open. With two, the core reads one while this thread decodes the other. */
  readonly batchesAtOnce: number;
}

const turnMsMax = 5;

/** `actors/operations/search-index/` answers it, on the node that leads the shard. */
const indexRequest = coreMethod<{ shard: number; mailboxId: string; isNew: false; searched: SearchedBlocks }, unknown>(
  'indexRequest',
);

export const tooManySearches = (): OperationError =>
  new OperationError({ code: 'busy', transient: true, text: 'Too many searches are running. Try again in a moment.' });

const inBackground = (core: SearchCore): SearchCore => ({
  query: core.query.bind(core),
  ask: core.ask.bind(core),
  readBody: (hash, range) => core.readBody(hash, range, 'background'),
});

export class SearchRun {
  readonly core: SearchCore;
  readonly mailboxId: string;
  readonly mailbox: ReturnType<typeof mailboxes.ref>;
  readonly options: AskOptions;
  readonly cache: CacheShare;
  readonly damaged: SearchScope['damaged'];
  readonly unsearched: SearchScope['unsearched'];
  readonly #shared: Shared;
  readonly #scope: SearchScope;
  readonly #startMs: number;
  readonly #reportedFolders = new Set<FolderId>();
  #turnStartMs: number;
  #lastCheck: Promise<void> = Promise.resolve();
  #lastTurn: Promise<void> = Promise.resolve();

  constructor(shared: Shared, scope: SearchScope) {
    this.core = scope.priority === undefined ? shared.core : inBackground(shared.core);
    this.damaged = scope.damaged;
    this.unsearched = scope.unsearched;
    this.mailboxId = scope.mailboxId;
    this.mailbox = mailboxes.ref(scope.mailboxId);
    this.options = scope.options ?? { principal: { kind: 'node', id: 'search' } };
    this.cache = shared.cache.share(scope.mailboxId);
    this.#shared = shared;
    this.#scope = scope;
    this.#startMs = this.#turnStartMs = shared.clock.monotonicMs();
  }

  get batchesAtOnce(): number {
    return this.#shared.batchesAtOnce;
  }

  get elapsedMs(): number {
    return this.#shared.clock.monotonicMs() - this.#startMs;
  }

  /** Asks the indexer to take these messages next. The search does not wait for that. @param positions ascending */
  reportUnindexed({ folderId, uids }: FolderView, positions: Uint32Array): void {
    if (positions.length < fewMessages || this.#scope.priority === 'background') return;
    if (this.#reportedFolders.has(folderId)) return;
    this.#reportedFolders.add(folderId);

    const blocks: number[] = [];
    for (let i = positions.length - 1; i >= 0 && blocks.length < searchedBlocksMax; i--) {
      const block = blockOf(uids[positions[i]!]!);
      if (block !== blocks.at(-1)) blocks.push(block);
    }

    const { core } = this.#shared;
    const { mailboxId } = this;
    const shard = shardOf(mailboxes.kind, mailboxId, core.shardCount);
    // After a failure, the mail is indexed at its usual time.
    indexRequest.call(core, { shard, mailboxId, isNew: false, searched: { folderId, blocks } }).catch(() => undefined);
  }

  /** Yields the thread. Concurrent tasks of a search resume in separate turns, so that their work does not add up. */
  nextTurn(): Promise<void> {
    const { clock } = this.#shared;
    return (this.#lastTurn = this.#lastTurn.then(async () => {
      await new Promise<void>((resolve) => clock.soon(resolve));
      this.#turnStartMs = clock.monotonicMs();
    }));
  }

  /** Yields the thread if the turn is over. */
  async pause(): Promise<void> {
    if (this.#shared.clock.monotonicMs() - this.#turnStartMs >= turnMsMax) await this.nextTurn();
  }

  /** Also lets the caller end the search. It may wait for a slow client, so a step that holds a permit uses `pause`. */
  async rest(): Promise<void> {
    await this.pause();
    // Concurrent tasks take turns, so that `check` need not be reentrant.
    await (this.#lastCheck = this.#lastCheck.then(() => this.#scope.check?.()));
  }

  async withPermit<Value>(kind: keyof Shared['permits'], work: () => Promise<Value>): Promise<Value> {
    await this.rest();
    return await withPermit(this.#shared.permits[kind], this.#scope.user, work, tooManySearches);
  }
}

/** Like `Promise.all`, but no task is still running when it rejects. */
export async function allFinished<Value>(tasks: readonly Promise<Value>[]): Promise<Value[]> {
  await Promise.allSettled(tasks);
  return await Promise.all(tasks);
}

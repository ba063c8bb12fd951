/**
 * The search engine. A thread has one, which all its protocols and users share.
 *
 *     view of the folder ─> segments, or rows for unindexed mail ─> kept text or body
 *
 * A result equals that of reading every message, in any state of the index. If the mailbox or a needed body cannot be reached,
 * the search fails with the core's error. Callers check access to the folders.
 */
import type { Clock } from '../../../../runtime/base/clock.ts';
import { scaledToMemory } from '../../../../runtime/base/memory.ts';
import { FairPermits, withPermit } from '../../../../runtime/threads/fair-permits.ts';
import type { Message } from '../../mailbox/protocol.ts';
import type { MailboxMirror } from '../../mirror/mailbox-mirror.ts';
import type { Condition } from '../index-types.ts';
import type { MessageText } from '../message-text.ts';
import { SearchCache } from './cache.ts';
import { type EmailSearch, findEmails } from './emails.ts';
import { FolderSearch } from './folder-search.ts';
import { MailboxIndex } from './mailbox-index.ts';
import { arrangeThreads, type SortCriterion, sortPositions, type ThreadFacts } from './order.ts';
import { findPage, type Page, type PageRequest } from './page.ts';
import { needsOnlyView, planOf } from './plan.ts';
import { type FolderView, SearchRun, type SearchScope, type Shared, tooManySearches } from './run.ts';
import type { Steps } from './steps.ts';
import { findAll, readTexts, scanMessages } from './verify.ts';

export type { EmailOrder, EmailSearch, FoundEmail } from './emails.ts';
export type { Cursor } from './page.ts';
export type { FolderView, SearchScope };

interface EngineOptions {
  readonly core: Shared['core'];
  readonly clock: Clock;
  readonly cacheBytes?: number;
}

const fullCacheBytes = 128 * 1024 * 1024;
/** Fewer than the permits of a step, so that one user cannot take them all. */
const runningPerUser = 2;
const waitingPerUser = 200;
const stepsAtOnce = 4;
const waitingMax = 10_000;

export function viewOf(
  mirror: MailboxMirror,
  { folderId, uidValidity }: Pick<FolderView, 'folderId' | 'uidValidity'>,
): FolderView {
  const { messages } = mirror.folder(folderId);
  const uids = messages.uids.subarray(0, messages.length);
  return { folderId, uidValidity, uids, flagsAt: (at) => messages.sets.at(messages.flags[at]!) };
}

export class SearchEngine {
  readonly #shared: Shared;
  readonly #users = new Map<string, { readonly permits: FairPermits; searches: number }>();

  constructor({ core, clock, cacheBytes = scaledToMemory(fullCacheBytes) }: EngineOptions) {
    const bodyPermits = Math.max(stepsAtOnce, scaledToMemory(2 * stepsAtOnce));
    const batchesAtOnce = bodyPermits > 2 * runningPerUser ? 2 : 1;
    const permits = {
      segments: new FairPermits(stepsAtOnce, waitingMax),
      bodies: new FairPermits(bodyPermits, waitingMax),
      order: new FairPermits(1, waitingMax),
    };
    this.#shared = { core, clock, cache: new SearchCache(clock, cacheBytes), permits, batchesAtOnce };
  }

  /** Returns the positions of the matching messages, ascending. */
  search(scope: SearchScope, view: FolderView, condition: Condition): Promise<Uint32Array> {
    const plan = planOf(condition);
    const find = (index: MailboxIndex): Promise<Uint32Array> => findAll(new FolderSearch(index, view), plan);
    // Mail clients synchronise with searches for flags and UIDs, which must not wait for the user's text searches.
    return needsOnlyView(plan) ? find(this.#begin(scope)) : this.#admit(scope, find);
  }

  /** Returns the positions of the matching messages, sorted. @throws {OperationError} `tooManyToSort` */
  sort(
    scope: SearchScope,
    view: FolderView,
    condition: Condition,
    criteria: readonly SortCriterion[],
  ): Promise<Uint32Array> {
    return this.#admit(scope, async (index) => {
      const folder = new FolderSearch(index, view);
      return await sortPositions(folder, await findAll(folder, planOf(condition)), criteria);
    });
  }

  /** Runs a threading algorithm on the matching messages. @throws {OperationError} `tooManyToSort` */
  thread<Result>(
    scope: SearchScope,
    view: FolderView,
    condition: Condition,
    arrange: (messages: readonly ThreadFacts[]) => Steps<Result>,
  ): Promise<Result> {
    return this.#admit(scope, async (index) => {
      const folder = new FolderSearch(index, view);
      return await arrangeThreads(folder, await findAll(folder, planOf(condition)), arrange);
    });
  }

  /** @param views a function is called once the search may run, so that a waiting search holds no views */
  page<Snippet = never>(
    scope: SearchScope,
    views: readonly FolderView[] | (() => Promise<readonly FolderView[]>),
    condition: Condition,
    request: PageRequest<Snippet>,
  ): Promise<Page<Snippet>> {
    return this.#admit(scope, async (index) =>
      findPage(index, typeof views === 'function' ? await views() : views, planOf(condition), request),
    );
  }

  /** Passes the matching emails to `request.take`, in order. @throws {OperationError} `tooManyToSort` */
  emails(scope: SearchScope, views: () => Promise<readonly FolderView[]>, request: EmailSearch): Promise<void> {
    return this.#admit(scope, async (index) => findEmails(index, await views(), request));
  }

  /** Passes the text of each message to `use`. It has the text of attachments if the condition searches them. */
  texts(
    scope: SearchScope,
    messages: readonly Message[],
    condition: Condition,
    use: (message: Message, text: MessageText) => void,
  ): Promise<void> {
    return this.#admit(scope, (index) => readTexts(index, messages, planOf(condition), use));
  }

  /** Returns the matching ones of messages that the index does not have, such as deleted ones. */
  scan(scope: SearchScope, messages: readonly Message[], condition: Condition): Promise<Message[]> {
    return this.#admit(scope, (index) => scanMessages(index, messages, planOf(condition)));
  }

  /** Empties the cache and stops its timer. */
  close(): void {
    this.#shared.cache.close();
  }

  #begin(scope: SearchScope): MailboxIndex {
    return new MailboxIndex(new SearchRun(this.#shared, scope));
  }

  async #admit<Result>(scope: SearchScope, search: (index: MailboxIndex) => Promise<Result>): Promise<Result> {
    const user = this.#users.get(scope.user) ?? {
      permits: new FairPermits(runningPerUser, waitingPerUser),
      searches: 0,
    };
    this.#users.set(scope.user, user);
    user.searches++;
    try {
      return await withPermit(user.permits, scope.user, () => search(this.#begin(scope)), tooManySearches);
    } finally {
      if (--user.searches === 0) this.#users.delete(scope.user);
    }
  }
}

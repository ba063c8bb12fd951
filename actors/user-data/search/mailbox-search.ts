/**
 * Paged searches for callers without an IMAP session: from a query to messages with snippets.
 *
 * The caller checks access and passes the permitted folders. Neither a result nor an error reveals any other folder.
 */
import type { AskOptions } from '../../../runtime/actor/actor.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { refused } from '../../../runtime/base/errors.ts';
import { LruCache } from '../../../runtime/base/lru-cache.ts';
import { scaledToMemory } from '../../../runtime/base/memory.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { type Folder, mailboxes, type Message, type MessageFacts } from '../mailbox/protocol.ts';
import { MailboxMirror } from '../mirror/mailbox-mirror.ts';
import { soughtTexts } from './conditions.ts';
import {
  type Cursor,
  type EmailSearch,
  type FolderView,
  SearchEngine,
  type SearchScope,
  viewOf,
} from './engine/engine.ts';
import type { Condition } from './index-types.ts';
import type { MessageText } from './message-text.ts';
import { parseQuery, type QueryContext } from './query-language.ts';
import { type Snippet, snippetOf } from './snippet.ts';

export interface Scope extends Pick<SearchScope, 'mailboxId' | 'check' | 'priority' | 'damaged' | 'unsearched'> {
  readonly folders: readonly Folder[];
  /** The searches of its principal share the limits of one user. */
  readonly options: AskOptions;
}

export interface SearchFilter {
  readonly conditions: readonly Condition[];
  /** A further test, for the rows of the messages that may meet the conditions. */
  readonly accepts?: (message: MessageFacts) => boolean;
}

interface Asker extends Pick<QueryContext, 'timeZone'> {
  /** `me` stands for this address and the others of its mailbox, which must be that of the scope. */
  readonly ownAddress: string;
}

interface Request extends Asker {
  /** With a query, hits come newest first and have snippets. Without one, they ascend by folder id and UID. */
  readonly query: string | null;
  readonly filter?: SearchFilter;
  readonly cursor: string | null;
  readonly limit: number;
}

interface Found {
  readonly hits: readonly {
    readonly folder: Folder;
    readonly message: Message;
    /** Also null if the text cannot be read at the moment. */
    readonly snippet: Snippet | null;
  }[];
  /** Null after the last page. An earlier page can be short or empty, because its work is bounded. */
  readonly next: string | null;
}

const mirroredMessagesMax = 1_000_000;
/** The weight of an empty mirror, in messages. */
const mirrorWeight = 2_000;

const instances = new WeakMap<CoreApi, MailboxSearch>();

export class MailboxSearch {
  readonly #core: CoreApi;
  readonly #clock: Clock;
  readonly #engine: SearchEngine;
  readonly #mirrors = new LruCache<string, MailboxMirror>(scaledToMemory(mirroredMessagesMax), {
    weigh: ({ messages }) => mirrorWeight + messages,
  });

  private constructor(core: CoreApi, clock: Clock) {
    this.#core = core;
    this.#clock = clock;
    this.#engine = new SearchEngine({ core, clock });
  }

  /** Returns the thread's instance, so that all its callers share one cache. */
  static of({ core, clock }: { readonly core: CoreApi; readonly clock: Clock }): MailboxSearch {
    const search = instances.get(core) ?? new MailboxSearch(core, clock);
    instances.set(core, search);
    return search;
  }

  /** @throws {OperationError} `badQuery`, `badTimeZone` */
  async parse(text: string, { mailboxId, folders, options }: Scope, { ownAddress, timeZone }: Asker) {
    const summary = /\bme\b/i.test(text)
      ? await this.#core.query(mailboxes.ref(mailboxId), { kind: 'summary', withAddresses: true }, options)
      : null;
    const ownAddresses = [...new Set([ownAddress, ...(summary?.addresses ?? [])])];
    return parseQuery(text, { folders, timeZone, ownAddresses, nowMs: this.#clock.nowMs() });
  }

  /** @throws {OperationError} `badQuery`, `badTimeZone`, `badCursor`, `busy`, or the core's error */
  async find(scope: Scope, request: Request): Promise<Found> {
    const { conditions = [], accepts } = request.filter ?? {};
    const query = request.query === null ? null : await this.parse(request.query, scope, request);
    const after = request.cursor === null ? null : parseCursor(request.cursor, query !== null);
    const form =
      query === null
        ? { order: 'uid' as const }
        : { snippetOf: ({ content, attachment }: MessageText) => snippetOf([content, attachment], query.terms) };
    const { hits, next } = await this.#engine.page(
      withUser(scope),
      () => this.#viewsOf(scope),
      { kind: 'and', conditions: query === null ? conditions : [...conditions, query.condition] },
      { ...form, limit: request.limit, after, accepts },
    );
    const byId = new Map(scope.folders.map((folder) => [folder.folderId, folder]));
    return {
      hits: hits.map(({ folderId, message, snippet }) => ({ folder: byId.get(folderId)!, message, snippet })),
      next: next && [next.folderId, next.uid, ...(query === null ? [] : [next.arrival])].join('.'),
    };
  }

  /** @throws {OperationError} `tooManyToSort`, `busy`, or the core's error */
  findEmails(scope: Scope, request: EmailSearch): Promise<void> {
    return this.#engine.emails(withUser(scope), () => this.#viewsOf(scope), request);
  }

  /** Returns the matching ones of messages that need not be in a folder. @throws {OperationError} `busy`, or the core's error */
  scan(scope: Omit<Scope, 'folders'>, messages: readonly Message[], condition: Condition): Promise<Message[]> {
    return this.#engine.scan(withUser(scope), messages, condition);
  }

  /** Returns the snippet of each message whose text can be read. @throws {OperationError} `busy`, or the core's error */
  async snippets(
    scope: Omit<Scope, 'folders'>,
    messages: readonly Message[],
    condition: Condition,
  ): Promise<ReadonlyMap<Message, Snippet>> {
    const terms = soughtTexts(condition);
    const snippets = new Map<Message, Snippet>();
    const add = (message: Message, { content, attachment }: MessageText): void =>
      void snippets.set(message, snippetOf([content, attachment], terms));
    if (terms.length > 0) await this.#engine.texts(withUser(scope), messages, condition, add);
    return snippets;
  }

  /** Stops the timer of the cache, for a thread that outlives its core. */
  close(): void {
    this.#engine.close();
  }

  async #viewsOf({ mailboxId, folders, options }: Scope): Promise<FolderView[]> {
    // A replica may be behind a cached mirror, which can only move forward.
    const isCached = options.local === undefined;
    const core: Pick<CoreApi, 'query'> = { query: (ref, query) => this.#core.query(ref, query, options) };
    const mirror = isCached
      ? (this.#mirrors.get(mailboxId) ?? new MailboxMirror(mailboxId, this.#core))
      : new MailboxMirror(mailboxId, core);
    await mirror.sync();
    if (isCached) this.#mirrors.set(mailboxId, mirror);
    return folders.map((folder) => viewOf(mirror, folder));
  }
}

const withUser = (scope: Omit<Scope, 'folders'>): SearchScope => ({
  ...scope,
  user: `${scope.options.principal.kind} ${scope.options.principal.id}`,
});

function parseCursor(text: string, hasArrival: boolean): Cursor {
  const [, folderId, uid, arrival] = /^(\d{1,10})\.(\d{1,10})(?:\.(-?\d{1,13}))?$/.exec(text) ?? [];
  if (folderId !== undefined && hasArrival === (arrival !== undefined))
    return { folderId: Number(folderId), uid: Number(uid), arrival: Number(arrival ?? 0) };
  throw refused('badCursor', {
    problem: 'The cursor is not valid.',
    fix: 'pass the cursor of the previous page unchanged, or start without one.',
  });
}

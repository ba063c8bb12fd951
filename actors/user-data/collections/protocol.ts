/**
 * The actor that holds all calendars and address books of one account. Its key is the id of the account's mailbox, and it needs the
 * level 0.3.0.
 *
 * It stores each item as text and never parses it: callers supply the facts. It checks rights and preconditions in the turn that
 * reads or writes.
 */
import { type ActorRef, type BodyRef, defineActor } from '../../../runtime/actor/actor.ts';
import type { ItemFacts, ItemType, TimeRange } from '../../mail/calendar/item-facts.ts';
import type { WithTlsRequest } from '../../mail/tls-request.ts';
import type { KeptQuery, MailboxTerms, Usage } from './kept-protocol.ts';
import type { FeedStatus, TimedAnswers, TimedCommand, TimedQuery } from './timed-protocol.ts';

export {
  birthdayCalendar,
  type CheckedItem,
  feedLimits,
  type FeedTask,
  type ReminderTask,
  type TimedTask,
  type Validators,
} from './timed-protocol.ts';
export { participantsRow, participantTerm, type Terms, type Usage } from './kept-protocol.ts';

export const collectionLimits = {
  /** For each account, including the standard ones. */
  collections: 100,
  /** For each collection. */
  items: 50_000,
  itemBytes: 1024 * 1024,
  uidBytes: 1024,
  nameLength: 512,
  propertyBytes: 32 * 1024,
  grants: 200,
  views: 500,
  viewBytes: 2048,
  /** The removals that each collection remembers for sync. */
  tombstones: 5000,
  inboxItems: 500,
  inboxBytes: 16 * 1024 * 1024,
  /** Their texts and tasks should stay below 2 MiB together, because a turn writes at most 4 MiB. */
  changesPerWrite: 500,
  tasks: 1000,
  taskBytes: 32 * 1024 * 1024,
  /** A memo is dropped after this many writes of others. */
  memos: 10_000,
} as const;

/** The time between two announcements of waiting tasks. */
export const taskRepeatMs = 10_000;
/** Publishes the key of each actor that announces tasks. */
export const tasksDueTopic = 'schedulingDue';

export type CollectionType = 'calendar' | 'addressBook';
export type Right = 'none' | 'freeBusy' | 'read' | 'write';

/** `owner` also stands for the server and for admin commands. */
export type Viewer =
  | 'owner'
  | {
      readonly grantees: readonly Grantee[];
      /** A right that needs no grant, such as that of a member of a shared mailbox. */
      readonly atLeast?: Right;
      /** The caller has found a grant with `seesPrivate`. A write checks the grant itself. */
      readonly seesPrivate?: true;
    };

export type Grantee = `account:${string}` | `group:${string}` | `link:${string}` | 'colleagues';

/** The further rights of an assistant: an account that may write to a calendar. They need the level 0.4.0. */
export const assistantRights = ['getsMail', 'seesPrivate'] as const;
export type Assistance = { readonly [Name in (typeof assistantRights)[number]]?: boolean | undefined };

/** Returns only the rights that are given, as they are stored. */
export const assistanceOf = (source: Assistance | undefined): Assistance =>
  Object.fromEntries(assistantRights.filter((name) => source?.[name]).map((name) => [name, true]));

export interface Grant extends Assistance {
  readonly grantee: Grantee;
  readonly right: Right;
}

export interface CollectionName {
  readonly type: CollectionType;
  /** The decoded path segment that the client chose. Each account has `default` of both types, and the calendar `inbox`. */
  readonly name: string;
}

/** XML content by `{namespace}name`. `{DAV:}displayname` and Apple's `calendar-color` are among them. */
export type Properties = Readonly<Record<string, string>>;
export type PropertyChanges = Readonly<Record<string, string | null>>;

export interface Collection extends CollectionName {
  readonly itemTypes: readonly ItemType[];
  readonly properties: Properties;
  /** Changes with each item, and never repeats. */
  readonly syncToken: string;
  readonly itemCount: number;
  readonly right: Right | 'owner';
  /** Empty unless the viewer is the owner. */
  readonly grants: readonly Grant[];
  /** Only a subscribed calendar has it, and only its owner sees one. */
  readonly feed?: FeedStatus;
}

export interface Item {
  readonly name: string;
  /** A hash of the text, without quotes. */
  readonly etag: string;
  /** RFC 6638 §3.2.10. Null unless the item is a meeting. */
  readonly scheduleTag: string | null;
  readonly facts: ItemFacts;
  readonly sizeBytes: number;
  readonly modifiedMs: number;
  /** The number of its last change. A deleted or replaced item has none. */
  readonly seq?: number;
  /** Null unless `withText` asked for it. */
  readonly text: string | null;
}

export type StoredItem = Item & { readonly text: string };

export type FormerCollection = Pick<Collection, 'type' | 'name' | 'itemTypes' | 'properties' | 'grants'>;

/** A deleted or replaced item, or a deleted collection. */
export interface Kept {
  readonly id: string;
  readonly keptMs: number;
  readonly collection: FormerCollection;
  /** Tells apart collections that have had the same name. */
  readonly collectionId: number;
  readonly item: StoredItem | null;
  /** It is an item that was deleted by the removal of its collection. */
  readonly wentWithCollection: boolean;
  /** Only a legal hold still keeps it. */
  readonly isExpired: boolean;
}

/** Scheduling work that the turn of a change stores. It is announced until `finishTask` names it. */
export interface Task {
  readonly id: string;
  /** The tasks of one queue run one at a time, in order. */
  readonly queue: string;
  /** The id of an earlier task, of any queue, that must finish first. */
  readonly waitsFor?: string;
  readonly payload: unknown;
  /** The payload is a `TimedTask`. */
  readonly isTimed?: true;
  /** Only for `addTask`. It is held until the task is finished, because a POP3 client can delete the message before that. */
  readonly body?: BodyRef;
}

/** A small record of scheduling, such as a receipt, that outlasts its item. */
export interface Memo {
  readonly key: string;
  /** 0 if there is none. A write passes the revision that it has read, and fails with `stateChanged` if that is outdated. */
  readonly revision: number;
  readonly value: unknown;
}

/** The payload of the task that a mailbox sends for a message with `Envelope.calendarAuthor`. */
export interface DeliveredMail extends WithTlsRequest {
  readonly kind: 'incoming';
  readonly author: string;
  readonly bodyHash: string;
  /** As in `Recipient`. */
  readonly address: string;
  readonly via: string | null;
}

export type Change = { readonly collection: CollectionName; readonly name: string } & (
  | {
      readonly kind: 'put';
      readonly text: string;
      readonly etag: string;
      readonly scheduleTag: string | null;
      readonly facts: ItemFacts;
      /** Null requires that the item does not exist. */
      readonly ifEtag?: string | null;
    }
  | { readonly kind: 'remove'; readonly ifEtag?: string }
);

interface InCollection {
  readonly viewer: Viewer;
  readonly collection: CollectionName;
}

export type CollectionsCommand =
  | TimedCommand
  | (InCollection & {
      readonly kind: 'create';
      readonly itemTypes: readonly ItemType[];
      readonly properties: Properties;
      /** Makes it a subscribed calendar. */
      readonly feedUrl?: string;
    })
  | (InCollection & { readonly kind: 'setProperties'; readonly changes: PropertyChanges })
  | (InCollection & { readonly kind: 'removeCollection' })
  | (InCollection & Grant & { readonly kind: 'grant' })
  /** Stores this account's own name, colour or order for a collection of another. `id` is the caller's choice. */
  | { readonly kind: 'setView'; readonly id: string; readonly changes: PropertyChanges }
  /** A `write` that only changes an address. It also runs over the quota and on a full disk. */
  | { readonly kind: 'retarget'; readonly changes: readonly Change[] }
  /** Applies all changes or none. The sending node adds `keepMs` to it and to `removeCollection`, as for mail. */
  | {
      readonly kind: 'write';
      readonly viewer: Viewer;
      readonly changes: readonly Change[];
      /** Requires that `Home.state` is unchanged. */
      readonly ifState?: string;
      readonly tasks?: readonly Task[];
      readonly memo?: Memo;
      /** Required for the items of a subscribed calendar, and refused for others. */
      readonly isRefresh?: true;
      /** The id of a task. If it is finished already, the write changes nothing. */
      readonly finishes?: string;
    }
  /** Replaces the payload of a task, if it still waits. */
  | { readonly kind: 'reviseTask'; readonly task: Task }
  /** Takes a task that is due. Null stands for any queue. */
  | { readonly kind: 'claimTask'; readonly queue: string | null }
  | { readonly kind: 'finishTask'; readonly id: string };

export type CollectionsQuery =
  | KeptQuery
  | TimedQuery
  | { readonly kind: 'usage' }
  | { readonly kind: 'home'; readonly viewer: Viewer }
  /** Answers for a prefix of `names` if they are many or the texts are large. */
  | (InCollection & { readonly kind: 'get'; readonly names: readonly string[]; readonly withText: boolean })
  /** `range` selects by `ItemFacts.span` and includes both ends, so the caller still has to check each item. */
  | (InCollection & {
      readonly kind: 'list';
      readonly range?: TimeRange;
      readonly after: string | null;
      readonly withText: boolean;
    })
  | (InCollection & {
      readonly kind: 'changes';
      readonly since: string | null;
      readonly limit?: number;
      readonly withText: boolean;
    })
  /** Searches the collections of one type, apart from the inbox and feeds. Returns the items with their texts, up to about 3 MiB. */
  | { readonly kind: 'byUid'; readonly viewer: Viewer; readonly type: CollectionType; readonly uid: string }
  | { readonly kind: 'memo'; readonly key: string }
  /** Starts at the oldest if the task `after` has been finished. */
  | { readonly kind: 'tasks'; readonly after?: string | undefined };

export interface Home {
  /** Changes with each change of a collection or item. */
  readonly state: string;
  /** Those on which the viewer has a right. The standard ones are listed before the first write. */
  readonly collections: readonly Collection[];
  readonly views: Readonly<Record<string, Properties>>;
  readonly usedBytes: number;
}

export interface Changes {
  readonly items: readonly Item[];
  readonly removed: readonly string[];
  readonly syncToken: string;
  readonly hasMore: boolean;
}

/** A refusal is an `OperationError` with a code of `codes.ts`. */
export interface CollectionsAnswers extends TimedAnswers {
  kept: readonly Kept[];
  usage: Usage;
  retarget: { readonly state: string };
  reviseTask: null;
  create: null;
  setProperties: null;
  removeCollection: null;
  grant: null;
  setView: null;
  write: { readonly state: string };
  claimTask: (Task & { readonly attempts: number }) | null;
  finishTask: { readonly hasMore: boolean };
  home: Home;
  get: readonly (Item | null)[];
  list: { readonly items: readonly Item[]; readonly next: string | null };
  changes: Changes;
  byUid: readonly { readonly collection: CollectionName; readonly item: Item }[];
  memo: Memo;
  tasks: readonly Task[];
}

export interface CollectionsProtocol {
  command: CollectionsCommand;
  query: CollectionsQuery;
  notice: MailboxTerms | { readonly kind: 'addTask'; readonly task: Task };
  answers: CollectionsAnswers;
}

/** Publishes the key of each actor that changes, or null if any may have. */
export const collectionsChangedTopic = 'collectionsChanged';

const collectionsActor = defineActor<CollectionsProtocol>('collections');

export const collectionsOf = (mailboxId: string): ActorRef<CollectionsProtocol> => collectionsActor.ref(mailboxId);

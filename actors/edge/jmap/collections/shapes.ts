/** The arguments and results of the methods that manage calendars and address books. The rules of `../calendar/shapes.ts` apply. */
import type { CollectionInfo, Person } from '../calendar/shapes.ts';

export type CollectionRef = Pick<CollectionInfo, 'type' | 'id'>;

export type ShareLevel = 'none' | 'freeBusy' | 'read' | 'write';
export type LinkLevel = Exclude<ShareLevel, 'write'>;

/** The further rights of one person who may write to a calendar. */
export interface AssistantRights {
  /** The person is told of the owner's invitations, updates, cancellations and answers. */
  readonly getsMail?: boolean | undefined;
  readonly seesPrivate?: boolean | undefined;
}

export interface Sharing {
  /** `@domain` stands for all colleagues. */
  readonly shares: readonly (Person & AssistantRights & { readonly level: ShareLevel; readonly isGroup: boolean })[];
  /** False if the accounts of a domain are unrelated, so that a share with `@domain` has no effect. */
  readonly hasColleagues: boolean;
  readonly link: LinkLevel;
}

/** On a collection of another account, they apply only to the user. */
export interface CollectionFields {
  readonly title?: string;
  readonly colour?: string;
  readonly isShown?: boolean;
  /** Only for a collection of another account. */
  readonly isHidden?: boolean;
  /** Only for a calendar of the user's own. */
  readonly defaultReminders?: Partial<NonNullable<CollectionInfo['defaultReminders']>>;
}

export interface ImportOptions {
  /** Null uses the main one, and keeps the collections of an archive apart. */
  readonly id: string | null;
  readonly replace: boolean;
  readonly dateOrder: 'dmy' | 'mdy' | null;
  /** For times without a zone. */
  readonly timeZone: string | null;
  /** Former addresses of the user, whose coming meetings become theirs. */
  readonly organisers?: readonly string[];
}

export interface ImportPart {
  readonly meetings: {
    readonly adopted: number;
    readonly roomsBooked: number;
    /** The organisers that may be the user, each with the number of its meetings and the title of one. */
    readonly undecided: readonly { organiser: string; name: string; title: string; count: number }[];
  };
  readonly counts: Readonly<Record<'imported' | 'updated' | 'unchanged' | 'kept' | 'refused', number>>;
  /** At most 500, with refusals first. */
  readonly remarks: readonly {
    readonly kind: 'refused' | 'kept' | 'note';
    readonly file: string;
    readonly line: number | null;
    readonly title: string;
    readonly problem: string;
    readonly option?: string;
  }[];
  /** The part of the file that is done, from 0 to 1. */
  readonly share: number;
  readonly next: number | null;
  /** The problem that has ended the import early. */
  readonly stoppedBy: string | null;
}

export interface DeletedEntry {
  readonly id: string;
  /** Entries with one key are versions of one item, and only the first is of use. */
  readonly key: string;
  readonly deletedMs: number;
  /** Null for an entire collection. */
  readonly title: string | null;
  /** As in `CollectionInfo`. */
  readonly collectionTitle: string;
}

/** Each call can be repeated. A call that returns `next` continues with it as `after`. */
export interface CollectionMethods {
  /** The page chooses the id of a new one, such as a UUID. */
  'Collection/set': { args: CollectionRef & CollectionFields & { readonly isNew?: boolean }; result: object };
  /** Turns on the calendar of the birthdays in the user's own address books. Removing that calendar turns it off. */
  'Collection/addBirthdays': {
    args: { readonly title: string; readonly colour?: string };
    result: { readonly id: string };
  };
  /** Counts the coming meetings that the user organises in a calendar. */
  'Collection/previewRemoval': {
    args: CollectionRef;
    result: { readonly meetings: number; readonly isShared: boolean; readonly keptMs: number };
  };
  /** Repeat it until `isDone`. */
  'Collection/remove': {
    args: CollectionRef & { readonly cancelsMeetings: boolean };
    result: { readonly cancelled: number; readonly isDone: boolean };
  };
  /** Without a change, it only reads. An assistant's right that a change leaves out stays while the level is `write`. */
  'Collection/share': {
    args: CollectionRef & {
      readonly change?: AssistantRights & { readonly email: string; readonly level: ShareLevel };
    };
    result: Sharing;
  };
  /** Replaces or revokes the secret link of a calendar. */
  'Collection/link': {
    args: { readonly id: string; readonly level: LinkLevel };
    result: { readonly path: string | null };
  };
  'Collection/import': {
    args: ImportOptions & { type: CollectionInfo['type']; blobId: string; fileName: string; after: number | null };
    result: ImportPart;
  };
  /** The file is the last `head`, all bodies, and `end`. Each call passes on the previous `head`. */
  'Collection/export': {
    args: CollectionRef & { readonly after: string | null; readonly head: string };
    result: Readonly<Record<'head' | 'body' | 'end', string>> & {
      readonly count: number;
      readonly next: string | null;
    };
  };
  /** Lists what the user's own collections no longer have, with the last deletion first. */
  'DeletedItem/query': {
    args: { type: CollectionInfo['type']; text: string; after: string | null };
    result: { readonly list: readonly DeletedEntry[]; readonly keptMs: number; readonly next: string | null };
  };
  'DeletedItem/recover': {
    args: { id: string; after: string | null };
    result: {
      readonly restored: number;
      readonly meetings: number;
      /** The meetings whose guests are invited again, and those that a room declines. */
      readonly reinvited: number;
      readonly withoutRoom: number;
      readonly problems: readonly string[];
      readonly next: string | null;
    };
  };
}

export type ResultOf<Name extends keyof CollectionMethods> = Promise<CollectionMethods[Name]['result']>;

/** The part of the mailbox protocol for mail that is copied from another server. `protocol.ts` exports it. */
import type { IncomingMessage } from '../../mail/message.ts';

/** The UID state of a folder on another server. */
export interface SourceUids {
  /** Identifies the account and this UIDVALIDITY. */
  readonly source: string;
  readonly uidValidity: number;
  readonly uidNext: number;
  /** 0 if the server has none. */
  readonly highestModSeq: number;
}

/** Ties a folder name of other servers to a folder here, which may have been renamed or deleted since. */
export interface SyncLink {
  /** A digest of the name on the source. */
  readonly link: string;
  readonly folderId: number;
  /** On the source, at the last run. */
  readonly isSubscribed: boolean;
}

export type OriginId = readonly [source: string, sourceUid: number];

/** Records where a message of a source was stored. It outlives the message, so that a deletion here is not undone. */
export interface Origin {
  readonly id: OriginId;
  readonly folderId: number;
  readonly uid: number;
  /** See `digestOfBody`. */
  readonly digest: string;
  /** On the source, at the last run. */
  readonly flags: readonly string[];
  /** False if an identical message was already here. A sync never deletes such a message. */
  readonly isCopy: boolean;
}

export interface SyncedMessage {
  readonly sourceUid: number;
  readonly message: IncomingMessage;
  readonly flags: readonly string[];
  readonly internalDateMs: number;
}

/** 132 bits of the SHA-256 of a message, in base64url. */
export const digestOfBody = (bodyHash: string): string => bodyHash.slice(0, 22);

/** The most items in one of the commands below. */
export const syncItemsMax = 25;

export type SyncCommand =
  /** Takes over the UIDVALIDITY if the folder is empty, and reserves the source's UIDs. Send it before each copy. */
  | { readonly kind: 'adoptUids' | 'adoptUidNext'; readonly folderId: number; readonly sourceUids: SourceUids }
  /** Creates the folder `name` unless the link has one, and applies a changed subscription. */
  | {
      readonly kind: 'syncLink';
      readonly link: string;
      readonly name: string;
      readonly isSubscribed: boolean;
      readonly specialUse: string | null;
      /** The folder that has this special use now. It loses it if it is empty, and otherwise stays the only one. */
      readonly specialUseHolder: number | null;
    }
  /** Adds all messages or none, each with its origin. Skips those that have one, unless `again` and they are gone. */
  | {
      readonly kind: 'syncAppend';
      readonly link: string;
      readonly source: string;
      readonly folderId: number;
      readonly messages: readonly SyncedMessage[];
      readonly again: boolean;
    }
  /** Stores origins, and applies to each message what has changed between `flagsBefore` and the origin's flags. */
  | {
      readonly kind: 'syncUpdate';
      readonly link: string;
      readonly origins: readonly (Origin & { readonly flagsBefore: readonly string[] })[];
    }
  | { readonly kind: 'syncForget'; readonly link: string; readonly ids: readonly OriginId[] };

export type SyncQuery =
  /** In pages. An empty page is the last. */
  | { readonly kind: 'syncLinks'; readonly afterLink: string | null }
  | { readonly kind: 'syncOrigins'; readonly link: string; readonly afterOrigin: OriginId | null };

export interface SyncAnswers {
  adoptUids: {
    readonly hasUidValidity: boolean;
    /** Messages of the source from this UID on keep it, if they are added in ascending order. Null if none does. */
    readonly keepsUidsFrom: number | null;
  };
  adoptUidNext: Record<string, never>;
  syncLink: { readonly folderId: number };
  syncAppend: { readonly added: number };
  syncUpdate: { readonly changed: number };
  syncForget: Record<string, never>;
  syncLinks: readonly SyncLink[];
  syncOrigins: readonly Origin[];
}

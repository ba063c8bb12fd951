/** The part of the mailbox protocol that presents folders as the mailboxes of JMAP (RFC 8621 §2). It needs the level 0.2.0. */
import type { StateChange, Viewer } from './email-protocol.ts';
import type { FolderId } from './protocol.ts';
import type { Rights } from './rights-protocol.ts';

export const folderUpdatesMax = 50;

export interface FolderProperties {
  /** Its own name, without those above. */
  readonly name: string;
  /** The nearest folder above that the viewer may see, or 0. */
  readonly parentId: FolderId;
  /** A special use in lower case and without the backslash, or `inbox`. At most one folder has each. */
  readonly role: string | null;
  readonly sortOrder: number;
  /** The owner's subscription. Another viewer reads true here, and has its choices in its own mailbox. */
  readonly isSubscribed: boolean;
}

/** The counts are 0 without the right `r`. */
export interface EmailFolder extends FolderProperties {
  readonly folderId: FolderId;
  readonly totalEmails: number;
  readonly unreadEmails: number;
  readonly totalThreads: number;
  readonly unreadThreads: number;
  readonly rights: Rights;
}

export type FolderUpdate = Partial<FolderProperties> & { readonly folderId: FolderId };

/** A folder that the viewer may not see is refused like a missing one, with `noSuchFolder` or `badFolderParent`. */
export type EmailFolderCommand = { readonly viewer: Viewer; readonly ifInState: string | null } & (
  | ({ readonly kind: 'createEmailFolder' } & FolderProperties)
  /** Makes all of at most `folderUpdatesMax` updates or none. Only their result must be valid, so two folders can swap names. */
  | { readonly kind: 'updateEmailFolders'; readonly updates: readonly FolderUpdate[] }
  /** Refused with `folderHasEmails` if the folder has visible emails. The sending node adds `keepMs`, as for `expunge`. */
  | {
      readonly kind: 'destroyEmailFolder';
      readonly folderId: FolderId;
      readonly keepMs?: number;
      readonly keptQuotasMax?: number;
      readonly keepsTags?: true;
    }
);

export type EmailFolderQuery =
  | { readonly kind: 'emailFolders'; readonly viewer: Viewer }
  /** Refused with `cannotCalculateChanges`. */
  | {
      readonly kind: 'emailFolderChanges';
      readonly viewer: Viewer;
      readonly since: string;
      readonly limit: number;
      readonly withFolders?: boolean;
    }
  /** The folders of another mailbox that the owner of this one has unsubscribed. */
  | { readonly kind: 'unsubscribedShared'; readonly mailboxId: string };

export interface EmailFolderAnswers {
  /** `isSubscribed` is false at the limit of subscriptions. */
  createEmailFolder: StateChange & { readonly folder: EmailFolder };
  updateEmailFolders: StateChange;
  destroyEmailFolder: StateChange;
  emailFolders: { readonly state: string; readonly folders: readonly EmailFolder[] };
  emailFolderChanges: {
    readonly created: readonly FolderId[];
    readonly updated: readonly FolderId[];
    /** Those of `updated` of which only the counts have changed. */
    readonly recounted: readonly FolderId[];
    readonly destroyed: readonly FolderId[];
    readonly state: string;
    readonly isMore: boolean;
    /** All folders at the same moment. Empty without `withFolders`. */
    readonly folders: readonly EmailFolder[];
  };
  unsubscribedShared: readonly FolderId[];
}

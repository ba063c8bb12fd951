/** The part of a mailbox's protocol for deleted mail that is kept, and for mail that returns from a backup. */
import type { BodyRef } from '../../../runtime/actor/actor.ts';
import type { Message } from './message-protocol.ts';
import type { FolderId, ModSeq, Rights, Uid } from './protocol.ts';

/** Identifies a deleted message that is kept. */
export type KeptId = readonly [deletedMs: number, folderId: FolderId, uid: Uid];

/** The folder in the id of a discarded message. */
export const noFolder: FolderId = 0;

/** The terms of mail that the server has removed. */
export interface KeptTerms {
  /** Shown in listings, as in "discarded by the rule spam" or "expired in the quarantine". */
  readonly reason: string;
  /** Keeps it this long even if `mailbox.keepDeleted` is shorter or none. Mail that is deleted later does not expire before it. */
  readonly minimumMs?: number;
  /** Hides it from the owner, so that only an operator can recover it. */
  readonly isWithheld?: true;
  /** The owner is not among its recipients, so an undelete of many mailboxes leaves it out. */
  readonly isForOthers?: true;
  /** Only `undoRecall` brings it back. With `wasDeleted`, it then is deleted mail again. */
  readonly recall?: { readonly isOfServer: boolean; readonly wasDeleted: boolean };
}

/** Selects the delivered copies of one message. Needs the level 0.3.0. */
export interface CopySearch {
  readonly mailId: string;
  /** No copy was stored before this time. */
  readonly sinceMs: number;
  readonly from: { readonly since: ModSeq; readonly keptAfter: KeptId } | null;
  /** Searches for a notice of the server, which has no address. Needs the level 0.4.0. */
  readonly isNotice?: true;
}

export interface DeliveredCopy extends Pick<KeptTerms, 'recall'> {
  readonly folderName: string;
  readonly flags: readonly string[];
  readonly subject: string;
  readonly reversePath: string;
  readonly isDeleted: boolean;
  /** An older node and held mail have none of these three. */
  readonly address?: string;
  readonly emailId?: string;
  readonly bodyHash?: string;
}

/** What the sending node adds to a deletion (`retention-target.ts`). */
export interface Keeping {
  /** Keeps the messages for this long. */
  readonly keepMs?: number;
  /** The setting `mailbox.keepDeletedQuotas`. The deletion is refused with `tooMuchDeletedMail` at that bound. */
  readonly keptQuotasMax?: number;
  /** Leaves the body references in place. It needs the level 0.3.0, because an older leader would never release them. */
  readonly keepsTags?: true;
}

/**
 * Hands a discarded message to a mailbox, which keeps it as deleted mail: once for each `mailId`, without a filter, a forward, a
 * report or any use of the quota. `mailbox undelete --discarded` delivers it.
 *
 * Set it as `HiddenCopy.discard`, in `hidden` of a spool command or in a `preserve` notice or command, together with the `prefix`.
 */
export interface Discard extends KeptTerms {
  /** The folder to which it returns, such as INBOX or Junk. */
  readonly folder: string;
  /** From `discardKeepMs` (`actors/delivery/discard-time.ts`), which also checks the level 0.3.0. */
  readonly keepMs: number;
}

/** What protected the folder from which mail is recovered. Older nodes ignore it. */
export interface Protection {
  /** From `rightsEntriesOf`. Other accounts have their present rights on the mailbox. Null if unknown, which denies all. */
  readonly rights: readonly (readonly [accountId: string, rights: Rights])[] | null;
  /** The uses whose minimum retention applied (`usesOf`). */
  readonly uses: readonly string[];
}

/** Something that did not return as it was. `recoveryWarnings` (`sharing.ts`) puts it in words. */
export type RecoveryNote = { readonly folder: string } & (
  | { readonly kind: 'notShared'; readonly accountId: string; readonly rights: Rights }
  /** The former rights are unknown. */
  | { readonly kind: 'hidden' }
  /** The message is in `folder`, because `wanted` has readers from whom it was hidden. */
  | { readonly kind: 'diverted'; readonly wanted: string }
);

interface Noted {
  readonly notes?: readonly RecoveryNote[];
}

export interface KeptMessage extends Partial<Pick<KeptTerms, 'reason' | 'isWithheld' | 'isForOthers' | 'recall'>> {
  readonly id: KeptId;
  readonly folderName: string;
  /** True if it was removed by the deletion of its folder. */
  readonly withFolder: boolean;
  readonly emailId: string;
  readonly sizeBytes: number;
  /** For a draft that was deleted singly: the same for all its versions. */
  readonly draftKey?: string;
  /** True for such a draft if a later version or the sent message has replaced it. */
  readonly isSuperseded?: true;
}

/** A kept message as its owner sees it. */
export interface DeletedEmail extends Pick<KeptMessage, 'id' | 'folderName' | 'sizeBytes' | 'reason'> {
  /** The same for the copies of an email, and for the versions of a draft that keep its Message-ID. */
  readonly key: string;
  readonly from: string;
  readonly subject: string;
  readonly receivedMs: number;
}

/** A message in a folder, or a kept one with the folder that it left. */
export interface StoredMessage {
  readonly message: Message;
  readonly folderName: string;
  readonly specialUse: string | null;
  readonly deletedMs: number | null;
}

/** What is needed to recognize a message in any folder. */
export interface MessageIdentity extends Pick<Message, 'folderId' | 'uid' | 'modSeq' | 'emailId'> {
  /** Equal for messages with the same bytes and the same date. */
  readonly contentKey: string;
  /** Absent before version 0.3.0. */
  readonly mailId?: string;
}

export type RecoveryCommand =
  /** `isOfServer`: the operator is not limited to domains. Only such an operator can then undo it. */
  | (CopySearch & { readonly kind: 'recall'; readonly isOfServer: boolean; readonly minimumMs: number })
  | (CopySearch & { readonly kind: 'undoRecall'; readonly isOfServer: boolean })
  /** Applies a changed `mailbox.keepDeleted` to the messages that are already kept. */
  | { readonly kind: 'setRetention'; readonly keepMs: number }
  | { readonly kind: 'purgeKept'; readonly progress?: RecoveryAnswers['purgeKept'] & { readonly after: KeptId } }
  /** Brings a kept message back, into its own folder if `into` is null. Refused with `overQuota`. */
  | { readonly kind: 'undelete'; readonly id: KeptId; readonly into: string | null }
  /** Like `undelete`, but it adds no second copy, and mail from the trash goes to the inbox. For a prepared mailbox. */
  | { readonly kind: 'recoverEmail'; readonly id: KeptId }
  /** Creates the folder if it is missing. An existing one keeps a special use or a subscription state that it has. */
  | {
      readonly kind: 'restoreFolder';
      readonly name: string;
      readonly specialUse: string | null;
      readonly isSubscribed: boolean;
      /** Applies to the folders that this creates, so restore parents first. */
      readonly protection?: Protection;
    }
  /** Stores the attached body on the replicas, in place of its object. It changes no message. Needs the level 0.2.0. */
  | { readonly kind: 'repairBody'; readonly body: BodyRef }
  /** Adds a message of a backup with its ids, and creates the folder if needed. Refused with `overQuota`. */
  | {
      readonly kind: 'restore';
      readonly folder: string;
      readonly message: Omit<Message, 'uid' | 'folderId' | 'modSeq' | 'sizeBytes'>;
      readonly fingerprint: string;
      /** Omit it only if the message returns to the very folder that it left. */
      readonly protection?: Protection;
    };

export type RecoveryQuery =
  | (CopySearch & { readonly kind: 'deliveredCopies' })
  /** Also for a deleted folder while its mail is kept. Needs the level 0.3.0. */
  | { readonly kind: 'folderProtection'; readonly folderId: FolderId }
  /** Needs the level 0.3.0. */
  | { readonly kind: 'keptTotals'; readonly limit: number }
  /** In the order of deletion. An empty page is the last. */
  | { readonly kind: 'keptMessages'; readonly after: KeptId; readonly limit: number }
  /** The kept drafts or other messages that a prepared mailbox lacks, last deletion first. A page can be empty and have a `next`. */
  | { readonly kind: 'deletedEmails'; readonly after: KeptId | null; readonly areDrafts: boolean }
  /** All messages by MODSEQ, including those of a folder that is being deleted. An empty page is the last. */
  | { readonly kind: 'identities'; readonly since: ModSeq; readonly limit: number }
  /** The messages that changed after `since`, then the kept ones. Needs the level 0.2.0. */
  | { readonly kind: 'storedMessages'; readonly since: ModSeq; readonly keptAfter: KeptId; readonly limit: number };

export interface RecoveryAnswers {
  recall: Record<string, never>;
  undoRecall: Record<string, never>;
  deliveredCopies: { readonly copies: readonly DeliveredCopy[]; readonly next: CopySearch['from'] };
  setRetention: Record<string, never>;
  purgeKept: { readonly messages: number; readonly sizeBytes: number };
  undelete: Noted & { readonly isAdded: boolean };
  /** `folderName` is null if nothing was added. */
  recoverEmail: Noted & { readonly wasKept: boolean; readonly folderName: string | null };
  restoreFolder: Noted & { readonly isAdded: boolean };
  restore: Noted & { readonly isAdded: boolean };
  repairBody: Record<string, never>;
  /** `isDeletingFolder`: more messages are about to be kept. */
  keptMessages: { readonly messages: readonly KeptMessage[]; readonly isDeletingFolder: boolean };
  /** From `limit` messages on, their number is a lower bound, and `sizeBytes` an estimate. */
  keptTotals: { readonly messages: number; readonly sizeBytes: number; readonly isLowerBound: boolean };
  deletedEmails: { readonly emails: readonly DeletedEmail[]; readonly next: KeptId | null };
  folderProtection: Protection | null;
  identities: readonly MessageIdentity[];
  storedMessages: {
    readonly messages: readonly StoredMessage[];
    readonly next: { readonly since: ModSeq; readonly keptAfter: KeptId } | null;
  };
}

/** Follows the fix of a warning about disk space. */
export const keptSpaceHint = '"ringpost mailbox purge-deleted --all --dry-run" shows the space that deleted mail keeps';

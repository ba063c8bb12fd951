/** The part of a mailbox's protocol that reports what has changed since a MODSEQ. */
import type { Folder } from './folder-protocol.ts';
import type { BlockPage } from './index-protocol.ts';
import type { FolderId, ModSeq, Uid } from './protocol.ts';

/** An entry of the change feed: the last change of a message, or its removal. */
export interface Change {
  readonly modSeq: ModSeq;
  readonly folderId: FolderId;
  readonly uid: Uid;
  readonly what: 'added' | 'flags' | 'removed';
}

/**
 * The change feed in columns, an item a change, by MODSEQ: what a mirror of the mailbox is fed with. An item in `flags` is an
 * index into `flagSets`, or -1 for a message that is gone.
 */
export interface FeedPage {
  readonly folderIds: readonly FolderId[];
  readonly uids: readonly Uid[];
  readonly modSeqs: readonly ModSeq[];
  readonly flags: readonly number[];
  readonly flagSets: readonly (readonly string[])[];
  /** Of the mailbox when this was read. */
  readonly highestModSeq: ModSeq;
  /** Ask on from here; null: that was all, so the mailbox is as at `highestModSeq`. */
  readonly next: ModSeq | null;
  /** False: removals since `removedSince` may be forgotten (30 days), so begin at 0. */
  readonly isComplete: boolean;
  /** The folder that was asked for by name; null when there is none, or none was asked for. */
  readonly folder: Folder | null;
  /** The number of messages in the mailbox, for `withBlocks`. */
  readonly messages?: number;
  /** The first page of the folder blocks, in place of any changes. */
  readonly blocks?: BlockPage;
}

export type FeedQuery =
  | { readonly kind: 'changes'; readonly since: ModSeq; readonly limit: number }
  | {
      readonly kind: 'feed';
      readonly since: ModSeq;
      /** Removals from here on; null for who knows no message yet. */
      readonly removedSince: ModSeq | null;
      readonly limit: number;
      /** Tells of the folder of that name too, so that SELECT asks once. */
      readonly folder: string | null;
      /** Accepts folder blocks in place of the first of several pages. An older leader ignores it. */
      readonly withBlocks?: boolean;
    }
  /** UIDs of a folder that were removed since: VANISHED (EARLIER) of RFC 7162. */
  | { readonly kind: 'vanished'; readonly folderId: FolderId; readonly since: ModSeq };

export interface FeedAnswers {
  /** `isComplete` false: removals between `since` and now may be forgotten (30 days), so read the folders anew. */
  changes: { readonly changes: readonly Change[]; readonly next: ModSeq | null; readonly isComplete: boolean };
  feed: FeedPage;
  /** Null: more were removed than are remembered, so say all that are not there. */
  vanished: readonly Uid[] | null;
}

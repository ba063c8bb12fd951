/** A message on its way to groups, between its acceptance and its fan-out. Needs the release level 0.2.0. */
import type { IncomingMessage } from './message.ts';
import type { Outgoing } from './outgoing.ts';

/** A group that a recipient leads to. */
export interface GroupTarget {
  readonly groupId: string;
  /** The group's own address. */
  readonly address: string;
  /** Set if the forward of an account leads to it. The author did not choose the group, so the author's rights do not apply. */
  readonly isForwarded?: true;
  /** Set if the message was addressed to these mailboxes of the group. The members get no copy. Needs the release level 0.3.0. */
  readonly onlyMailboxIds?: readonly string[];
}

/** Who has provably written a message. Each group's rule on posting is checked against it. */
export interface Poster {
  /** The account that was logged in. */
  readonly accountId: string | null;
  /** The normalised From address, if the sender was logged in with the right to it, or is authenticated for its domain. */
  readonly address: string | null;
  /** It was written by an account, in a trusted network or on this server. Mail that is only passed on is not. */
  readonly isInternal: boolean;
}

export const unknownPoster: Poster = { accountId: null, address: null, isInternal: false };

export interface PostTarget extends GroupTarget {
  /** The recipient as the client gave it. */
  readonly given: string;
  /** Set once the poster has passed the group's rule, or a moderator has released the post. Otherwise the fan-out checks it. */
  readonly isAdmitted?: true;
  /** As in `RemoteRecipient`. Set if the sender has named the group itself. The fan-out or the held mail reports its outcome. */
  readonly index?: number;
}

export interface Post {
  readonly message: IncomingMessage;
  /** As in `CopiedMail`. */
  readonly contentHash: string;
  readonly targets: readonly PostTarget[];
  readonly poster: Poster;
  /** The lines of a local copy that follow Return-Path and Delivered-To. They name no recipient. */
  readonly localLines: Uint8Array;
  /** For outside members, as for the target of an alias. */
  readonly outgoing: Outgoing;
  /** The cause, if the inspection has found it to be spam. */
  readonly junk?: string;
  /** With `junk`: the authenticated author, if a member's own allow entry may overrule it. Nodes of earlier releases ignore it. */
  readonly allowableAuthor?: string;
  /** The mailboxes and outside addresses (as in RCPT TO) that get it as recipients of the same message. They get no second copy. */
  readonly reached: { readonly mailboxIds: readonly string[]; readonly remote: readonly string[] };
}

/** The part of a post that travels beside its message, until an actor tells the fan-out. */
export type PlannedPost = Omit<Post, 'message' | 'reached'> & {
  /** The members who must not get it, such as the removed guests of a meeting. Nodes of earlier releases ignore it. */
  readonly leftOutMembers?: Post['reached'];
};

/** Returns the ids of the groups whose members get the post. */
export const postedGroupIds = (targets: readonly GroupTarget[]): string[] =>
  targets.flatMap(({ groupId, onlyMailboxIds }) => (onlyMailboxIds === undefined ? groupId : []));

/** Returns the id of the group. A post for only its mailboxes has an id of its own, so that it cannot replace one for the members. */
export const targetIdOf = ({ groupId, onlyMailboxIds = [] }: GroupTarget): string =>
  [groupId, ...onlyMailboxIds.toSorted()].join(' ');

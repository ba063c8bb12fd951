/** A message on its way to groups, between its acceptance and its fan-out. Needs the release level 0.2.0. */
import type { IncomingMessage } from './message.ts';
import type { Outgoing } from './outgoing.ts';

/** A group that a recipient leads to. */
export interface GroupTarget {
  readonly groupId: string;
  /** The group's own address. */
  readonly address: string;
}

/** Who has provably written a message. Each group's rule on posting is checked against it. */
export interface Poster {
  /** The account that was logged in. */
  readonly accountId: string | null;
  /** The normalised From address, if the sender was logged in with the right to it, or is authenticated for its domain. */
  readonly address: string | null;
  /** It comes from an account, a trusted network or this server. */
  readonly isInternal: boolean;
}

export interface PostTarget extends GroupTarget {
  /** The recipient as the client gave it. */
  readonly given: string;
  /** Set once the poster has passed the group's rule, or a moderator has released the post. Otherwise the fan-out checks it. */
  readonly isAdmitted?: true;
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
  /** The mailboxes and outside addresses that get it as recipients of the same message. They get no second copy. */
  readonly reached: { readonly mailboxIds: readonly string[]; readonly remote: readonly string[] };
}

/**
 * The protocol of the fan-out actor, which holds the posts to groups until every member has its copy.
 *
 * A worker resolves the members in batches. The actor records each batch and sends its notices in one turn, and remembers whom a
 * post has reached. So a batch can be repeated by any node, and a person in several groups gets one copy.
 */
import { hash } from 'node:crypto';
import { type ActorRef, type BodyRef, defineActor } from '../../../runtime/actor/actor.ts';
import { coreMethod } from '../../../runtime/threads/core-method.ts';
import type { IncomingMessage, Recipient } from '../../mail/message.ts';
import type { OutgoingMessage } from '../../mail/outgoing.ts';
import type { PostEvent } from '../../mail/post-events.ts';
import type { Post, PostTarget } from '../../mail/post.ts';
import type { HoldNotice, QuarantinePlace } from '../held-mail/protocol.ts';
import type { Extras, RemoteShare } from '../spool/protocol.ts';

export type FanOutNotice =
  /** From the actor that has accepted the message, with `bodiesOfPost`. A repeat with the same mail id reaches nobody twice. */
  | { readonly kind: 'post'; readonly post: Post; readonly isRestored?: true }
  /** From the held mail. The post has one admitted target, and still skips whom the message has reached. */
  | { readonly kind: 'released'; readonly post: Post; readonly isRestored?: true }
  /** From the held mail, after a rejection or an expiry. `groupId` is the result of `targetIdOf`. */
  | { readonly kind: 'dropped'; readonly mailId: string; readonly groupId: string };

/** One group to expand, or one `@domain` member of it. */
export interface Step extends PostTarget {
  readonly domain?: string;
  /** The ids of the groups that contain it, outermost first. Their suspended members get nothing. */
  readonly path: readonly string[];
  /** The address of the last of them. */
  readonly via?: string;
  /** The nearest list that contains a plain group. Its members get the copy of that list. */
  readonly listId?: string;
  readonly isReleased?: true;
  /** The id of the nearest group around it whose moderator has released the post. An older node ignores it, and holds the post. */
  readonly releasedIn?: string;
  /** The last nested group on the path that has another domain than the group that contains it, and that group. */
  readonly entry?: { readonly address: string; readonly origin: string };
}

export interface Cursor {
  /** The address of the last member that was handled. */
  readonly after: string | null;
  /** Set in the second pass, which finds the accounts that a rename has moved behind the cursor. */
  readonly isRecheck?: true;
}

/** The progress of one notice with a post. */
export interface Run {
  readonly post: Post;
  /** Increases with each batch. */
  readonly version: number;
  readonly step: Step;
  /** Null until the group of the step has admitted the post. */
  readonly cursor: Cursor | null;
  /** The number of destinations so far. */
  readonly count: number;
  /** The bodies that it holds. A batch need not bring them again. */
  readonly bodies: readonly BodyRef[];
  /** The next free position among the outside list copies of the message (`RemoteMember`). */
  readonly position: number;
}

/** At most `copiesAtOnce` copies, in total. */
export interface Copies {
  readonly message: IncomingMessage;
  readonly local: readonly Recipient[];
  readonly outgoing: OutgoingMessage;
  readonly remote: readonly RemoteShare[];
  /** The positions that the copies of a list use. The batch is stale if another has taken them. */
  readonly positions?: { readonly from: number; readonly to: number };
  /** Set if a mail rule holds these copies. Their scripts have not run. */
  readonly held?: readonly QuarantinePlace[];
}

/** Also the most that one notice to a delivery domain may have (`enqueueRecipientsMaxOf`). */
export const copiesAtOnce = 100;

export interface Progress {
  /** Null ends the step. */
  readonly cursor: Cursor | null;
  readonly nested?: readonly Step[];
  readonly events?: readonly PostEvent[];
  /** Passes the post for the group of the step to the held mail. */
  readonly hold?: HoldNotice['reason'];
  /** What mail rules and legal holds add for these members. A spool passes it on. */
  readonly extras?: Extras;
}

export interface Batch {
  readonly kind: 'batch';
  readonly runId: string;
  /** A batch for an earlier version changes nothing. */
  readonly version: number;
  readonly copies?: Copies;
  /** Absent if more copies follow for the same members. */
  readonly progress?: Progress;
}

export type FanOutQuery =
  /** The oldest unfinished runs. */
  | { readonly kind: 'runs' }
  | { readonly kind: 'run'; readonly runId: string }
  | { readonly kind: 'unreached'; readonly mailId: string; readonly mailboxIds: readonly string[] };

export interface FanOutAnswers {
  /** `stale`: another worker was first. */
  batch: 'more' | 'done' | 'stale';
  runs: readonly { readonly runId: string; readonly mailId: string; readonly version: number }[];
  run: Run | null;
  unreached: readonly string[];
}

export interface FanOutProtocol {
  command: Batch;
  query: FanOutQuery;
  notice: FanOutNotice;
  answers: FanOutAnswers;
}

/** Publishes the key of each actor that has work and is led by this node. */
export const fanOutDueTopic = 'fanOutDue';

/** An actor with work announces it again after this time. */
export const announceMs = 5_000;

/** Resolves when the node has room for the notices of another batch of a large post. */
export const awaitRoom = coreMethod<null, void>('fanOutRoom');

export const fanOuts = defineActor<FanOutProtocol>('fan-out');

/** Stored data depends on this number. */
const partitionCount = 16;

export const fanOutPartitions: readonly ActorRef<FanOutProtocol>[] = Array.from(
  { length: partitionCount },
  (_, partition) => fanOuts.ref(String(partition)),
);

export const fanOutOf = (mailId: string): ActorRef<FanOutProtocol> =>
  fanOutPartitions[hash('sha256', mailId, 'buffer').readUInt8() % partitionCount]!;

export const bodiesOfPost = ({ message, outgoing }: Post): Post['message']['body'][] =>
  outgoing.body === undefined ? [message.body] : [message.body, outgoing.body];

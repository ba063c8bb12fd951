/**
 * The protocol of the fan-out actor, which holds the posts to groups until every member has its copy.
 *
 * A worker resolves the members in batches. The actor records each batch and sends its notices in one turn, and remembers whom a
 * post has reached. So a batch can be repeated by any node, and a person in several groups gets one copy.
 */
import { hash } from 'node:crypto';
import { type ActorRef, defineActor } from '../../../runtime/actor/actor.ts';
import type { Post } from '../../mail/post.ts';

export type FanOutNotice =
  /** From the actor that has accepted the message, with `bodiesOfPost`. A repeat with the same mail id reaches nobody twice. */
  | { readonly kind: 'post'; readonly post: Post }
  /** From the held mail. The post has one admitted target, and still skips whom the message has reached. */
  | { readonly kind: 'released'; readonly post: Post }
  /** From the held mail, after a rejection or an expiry. */
  | { readonly kind: 'dropped'; readonly mailId: string; readonly groupId: string };

export interface FanOutProtocol {
  command: never;
  query: never;
  notice: FanOutNotice;
  answers: object;
}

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

/**
 * The protocol of the held-mail actor, which keeps accepted messages until a person releases or rejects them, or they expire.
 * Needs the release level 0.2.0.
 */
import { hash } from 'node:crypto';
import { type ActorRef, defineActor } from '../../../runtime/actor/actor.ts';
import type { Post } from '../../mail/post.ts';

/** What a release sends, and to which actor. A post has one target, and goes back to its fan-out. */
export type HeldParcel = { readonly kind: 'post'; readonly post: Post };

/** A repeat for the same message and recipient changes nothing. It brings the bodies of the parcel. */
export interface HoldNotice {
  readonly kind: 'hold';
  readonly parcel: HeldParcel;
  /** The address for which it is held. Its domain decides which admins see it. */
  readonly address: string;
  /** `notAllowed`: the sender is known, but may not post. `unverified`: the From address is not authenticated. */
  readonly reason: 'notAllowed' | 'unverified' | 'spam' | 'automatic';
}

export interface HeldMailProtocol {
  command: never;
  query: never;
  notice: HoldNotice;
  answers: object;
}

export const heldMail = defineActor<HeldMailProtocol>('held-mail');

/** Stored data depends on this number. */
const partitionCount = 16;

/** All mail that is held for one address is in one actor, which can so enforce its bounds. */
export const heldMailOf = (address: string): ActorRef<HeldMailProtocol> =>
  heldMail.ref(String(hash('sha256', address, 'buffer').readUInt8() % partitionCount));

/**
 * The actor that holds the push subscriptions of all accounts (RFC 8620 §7.2), the VAPID key, and the lease of the node that sends.
 * There is one, with the key `cluster`. It needs the level 0.2.0.
 */
import { type ActorRef, defineActor } from '../../../runtime/actor/actor.ts';
import type { StoredLease } from '../../../runtime/actor/lease.ts';
import type { Outcome } from '../../../runtime/actor/request.ts';

export const subscriptionsPerAccountMax = 32;
export const creationsPerDayMax = 200;
export const leaseMs = 12_000;

/** Publishes `Registry.revision`, or 0 while there is no subscription. */
export const subscriptionsTopic = 'pushSubscriptions';

export interface SubscriptionName {
  readonly accountId: string;
  readonly id: string;
}

/** RFC 8291 §2, in base64url. */
export interface PushKeys {
  readonly p256dh: string;
  readonly auth: string;
}

export interface Subscription extends SubscriptionName {
  readonly mailboxId: string;
  /** The stored credential or browser session that created it. */
  readonly credential: { readonly kind: 'credential' | 'session'; readonly id: string };
  readonly deviceClientId: string;
  readonly url: string;
  readonly keys: PushKeys | null;
  readonly types: readonly string[] | null;
  readonly createdMs: number;
  /** Null if it lasts as long as its credential. */
  readonly expiresMs: number | null;
  readonly verificationCode: string;
  readonly isVerified: boolean;
  /** Stands for the states that the receiver knows. Null until the verification code is sent. */
  readonly pushState: string | null;
}

export type SubscriptionChange = Partial<Pick<Subscription, 'types' | 'expiresMs' | 'isVerified'>>;
export type PushProgress = SubscriptionName & { readonly pushState: string };

export interface Registry {
  readonly count: number;
  /** Increases by one when a subscription is added, updated or removed. */
  readonly revision: number;
  /** The account of each of the latest revisions, oldest first. */
  readonly changedAccounts: readonly string[];
}

export type PushCommand =
  /** At the account's limit it replaces the oldest unverified subscription, or is refused with `tooManyRecords`. */
  | { readonly kind: 'add'; readonly subscription: Omit<Subscription, 'id' | 'createdMs' | 'isVerified' | 'pushState'> }
  | (SubscriptionName & { readonly kind: 'update'; readonly change: SubscriptionChange })
  | (SubscriptionName & { readonly kind: 'remove' })
  /** Sets the first `pushState`. It answers true only once, and that caller sends the verification code. */
  | (PushProgress & { readonly kind: 'beginVerification' })
  /** Stores the private VAPID key, unless there is one. */
  | { readonly kind: 'ensureKey'; readonly key: string }
  | { readonly kind: 'claim'; readonly node: string }
  /** Renews the lease, or with `isLast` gives it back. */
  | {
      readonly kind: 'report';
      readonly lease: string;
      readonly progress: readonly PushProgress[];
      readonly isLast: boolean;
    };

export type PushQuery =
  | { readonly kind: 'registry' }
  | { readonly kind: 'ofAccount'; readonly accountId: string }
  | { readonly kind: 'page'; readonly after: SubscriptionName | null; readonly limit: number }
  | { readonly kind: 'key' }
  | { readonly kind: 'lease' };

export interface PushAnswers {
  add: { readonly id: string };
  /** False if it does not exist. */
  update: boolean;
  remove: boolean;
  beginVerification: boolean;
  ensureKey: string;
  /** Null while another node holds it. */
  claim: StoredLease | null;
  /** False if the lease is lost. */
  report: boolean;
  registry: Registry;
  ofAccount: readonly Subscription[];
  page: readonly Subscription[];
  key: string | null;
  lease: StoredLease | null;
}

export interface PushProtocol {
  command: PushCommand;
  query: PushQuery;
  notice: never;
  answers: PushAnswers;
}

export const pushSubscriptions: ActorRef<PushProtocol> = defineActor<PushProtocol>('push-subscriptions').ref('cluster');

/** Returns the value of `subscriptionsTopic` for an answer to `registry`, or undefined if it is unknown. */
export function topicValueOf(outcome: Outcome): number | undefined {
  // No subscription exists while an older node can lead the shard.
  if (!outcome.ok) return outcome.error.code === 'unknownActorKind' ? 0 : undefined;
  const { count, revision } = outcome.answer as Registry;
  return count === 0 ? 0 : revision;
}

/**
 * The actor that holds the cluster's keys for objects. Only a node may use it, and no endpoint passes a key on.
 *
 * Every key is stored by all of `keyHolders`, which lie on different shards. Otherwise a quorum recovery that loses one shard could
 * make the tiered mail of all shards unreadable.
 */
import { type ActorRef, defineActor } from '../../../runtime/actor/actor.ts';
import type { ObjectKey } from '../../../runtime/objects/tier/objects.ts';

/** Stores the keys whose IDs are new. A stored key is never changed or removed. */
export type ObjectKeysCommand = { readonly kind: 'add'; readonly keys: readonly ObjectKey[] };

export type ObjectKeysQuery = { readonly kind: 'keys' };

export interface ObjectKeysAnswers {
  add: Record<string, never>;
  /** In the order of their IDs. */
  keys: readonly ObjectKey[];
}

export interface ObjectKeysProtocol {
  command: ObjectKeysCommand;
  query: ObjectKeysQuery;
  notice: never;
  answers: ObjectKeysAnswers;
}

export const objectKeys = defineActor<ObjectKeysProtocol>('object-keys');

export const keyHolders: readonly ActorRef<ObjectKeysProtocol>[] = Array.from({ length: 8 }, (_, index) =>
  objectKeys.ref(`holder-${index}`),
);

export interface Heartbeat {
  /** Identifies one run of a node. */
  readonly session: string;
  /** Counts the heartbeats of all nodes. */
  readonly number: number;
  readonly nonce: string;
}

export interface Verdict {
  /** The reason that no object may be deleted: a copy has used the bucket, or this cluster may itself be a copy. */
  readonly doubt: 'shared' | 'moved' | null;
  /** The sessions of the given heartbeats that this cluster did not register. */
  readonly foreign: readonly string[];
}

/** `seen` has the heartbeats that were listed in the bucket before the call. */
export interface OwnerProtocol {
  command:
    | {
        readonly kind: 'register';
        readonly node: string;
        readonly fingerprint: string;
        /** The directory may have been copied from a version that stored objects, but no fingerprints. */
        readonly mayBeCopy: boolean;
        readonly session: string;
        readonly nonce: string;
        readonly seen: readonly Heartbeat[];
      }
    | { readonly kind: 'claim'; readonly seen: readonly Heartbeat[] };
  query: { readonly kind: 'verdict'; readonly seen: readonly Heartbeat[] };
  notice: never;
  answers: {
    register: Pick<Heartbeat, 'number'> & Pick<Verdict, 'doubt'>;
    claim: Record<string, never>;
    verdict: Verdict;
  };
}

/** Registers the heartbeats of `ownership.ts`. Its key is the generation of the cluster. */
export const objectOwner = defineActor<OwnerProtocol>('object-owner');

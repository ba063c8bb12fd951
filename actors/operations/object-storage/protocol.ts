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

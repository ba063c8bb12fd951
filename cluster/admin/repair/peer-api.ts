/** What a node with damaged data asks the other replicas. A node of an older release refuses both calls. */
import { coreMethod } from '../../../runtime/threads/core-method.ts';

export interface RowQuestion {
  readonly shard: number;
  readonly key: string;
}

export type RowAnswer =
  /** The row as it is after the entry `applied`. Null if it does not exist. */
  | { readonly applied: number; readonly value: Uint8Array | null }
  /** The node has no complete replica, or its row is corrupt too. */
  | null;

/** `checking`: ask again. `incomplete`: the node has no complete replica. */
export type ReplicaCondition = 'checking' | 'intact' | 'damaged' | 'incomplete';

export const repairPeerApi = {
  row: coreMethod<RowQuestion, RowAnswer>('replicaRow'),
  /** Checks all rows and bodies of a shard. */
  condition: coreMethod<number, ReplicaCondition>('replicaCondition'),
};

/** The typed API for maintaining this node's store. `inspections.ts` and `store-keys.ts` implement it on the core thread. */
import type { StoreStatus } from '../store/conversion/store-status.ts';
import type { CompactionPlan, CompactionState } from '../store/store-compactor.ts';
import { coreMethod } from '../threads/core-method.ts';

export const storeApi = {
  planCompaction: coreMethod<void, CompactionPlan>('planCompaction'),
  startCompaction: coreMethod<void, CompactionState>('startCompaction'),
  compactionState: coreMethod<void, CompactionState | null>('compactionState'),
  status: coreMethod<void, StoreStatus>('storeStatus'),
  /** Takes the new key in hexadecimal. */
  beginKeyRotation: coreMethod<string, StoreStatus>('beginKeyRotation'),
  /** Takes the key that stays. */
  endKeyRotation: coreMethod<'old' | 'new', StoreStatus>('endKeyRotation'),
  reencrypt: coreMethod<void, StoreStatus>('reencrypt'),
};

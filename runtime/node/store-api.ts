/** The typed API for maintaining this node's store. `inspections.ts` implements it on the core thread. */
import type { CompactionPlan, CompactionState } from '../store/store-compactor.ts';
import { coreMethod } from '../threads/core-method.ts';

export const storeApi = {
  planCompaction: coreMethod<void, CompactionPlan>('planCompaction'),
  startCompaction: coreMethod<void, CompactionState>('startCompaction'),
  compactionState: coreMethod<void, CompactionState | null>('compactionState'),
};

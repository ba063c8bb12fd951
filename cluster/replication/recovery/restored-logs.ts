/** The position at which each shard's log starts in a store that was restored from a backup. */
import { logIndex, shardId, term } from '../../../runtime/base/ids.ts';
import type { StoreOp } from '../../../runtime/store/store.ts';
import { appliedRows } from '../log/applied-rows.ts';

/**
 * The restored rows count as a compacted log that ends after index 0, so a node that joins gets them as a snapshot. A log that
 * started at index 1 would be sent as entries, and the new replica would be empty.
 * @param lastIndexes by shard, the highest index in the keys of its events and dead letters, which must not be used again
 */
export function restoredLogRows(lastIndexes: readonly number[], timeMs: number): StoreOp[] {
  const positions = lastIndexes.map(
    (last, shard) => [shardId(shard), { index: logIndex(last + 1), term: term(1), timeMs, hash: 0 }] as const,
  );
  return appliedRows(0, new Map(positions));
}

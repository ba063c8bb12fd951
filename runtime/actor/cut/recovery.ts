/** Ends the cuts that a quorum recovery interrupts. The recovery changes rows without before-images, and may lose entries. */
import type { ShardId } from '../../base/ids.ts';
import type { ReadableStore } from '../../store/layered-store.ts';
import { decodeIfIntact } from '../damaged-rows.ts';
import type { ShardRows } from '../leaps.ts';
import { CutRows, type CutState, endedState } from './cut-rows.ts';

/** Yields the rows to write before the shards are served. A corrupt state is left to the engine, which ends its cut too. */
export function* endedCuts(store: ReadableStore, shards: readonly ShardId[]): Iterable<ShardRows> {
  for (const shard of shards) {
    const rows = new CutRows(shard);
    const row = store.get(rows.stateKey);
    const state = row && decodeIfIntact<CutState>(row, () => undefined);
    if (state !== undefined && state.phase !== 'over') yield [shard, [rows.stateRow(endedState(state, 'interrupted'))]];
  }
}

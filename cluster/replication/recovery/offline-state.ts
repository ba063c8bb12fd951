/** Reads the newest state of a stopped node into memory layers over its store, without Raft and without writing. */
import type { ShardId } from '../../../runtime/base/ids.ts';
import { BodyTracker } from '../../../runtime/store/bodies.ts';
import { LayeredStore } from '../../../runtime/store/layered-store.ts';
import type { Store } from '../../../runtime/store/store.ts';
import { replayPayload } from '../log/entry-applier.ts';
import { EntryCache } from '../log/entry-cache.ts';
import { recover } from './recovery.ts';

export interface OfflineState {
  readonly store: LayeredStore;
  /** The shards of which the node has a complete replica. */
  readonly shards: ReadonlySet<ShardId>;
  /** The shards whose log is corrupt, so that their state may lack changes. Ascending. */
  readonly corruptShards: readonly ShardId[];
}

/** Applies each log up to its first corrupt payload, because the last entries may be committed without a record here. */
export function readOfflineState(tree: Store, groupCount: number): OfflineState {
  const store = new LayeredStore(tree);
  const cache = new EntryCache(tree, 0);
  const { replicas, givenUp } = recover({
    tree,
    store,
    cache,
    bodies: new BodyTracker(store),
    shardCount: groupCount,
    configurationOf: () => ({ voters: [], learners: [], witness: null }),
    isWitness: () => false,
    changed: () => undefined,
  });
  const complete = replicas.filter(
    ({ mark, applied, log }) => mark.installing === null && applied.index + log.entries.length > 0,
  );
  const corrupt = new Set(givenUp.keys());
  for (const replica of complete) {
    for (const entry of replica.log.entries) {
      if (entry.index <= replica.applied.index || entry.kind !== 'data') continue;
      const payload = entry.payload ?? cache.readBack(replica, entry);
      if (payload === null) {
        corrupt.add(replica.shard);
        break;
      }
      replayPayload(payload, store);
    }
  }
  return {
    store,
    shards: new Set(complete.map(({ shard }) => shard)),
    corruptShards: [...corrupt].sort((a, b) => a - b),
  };
}

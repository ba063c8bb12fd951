/**
 * Presents the store of a stopped node as a backup, so that it can be restored without a target in between.
 *
 * Unlike a backup, it has the locations of the bodies that are in object storage, and not their bytes.
 */
import { tieringKey, needsBytes } from '../store/body-locations.ts';
import { below } from '../store/keys.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import type { BackupReader, BackupSummary } from './repository/protocol.ts';
import { pagesOf } from './restore/batched-store.ts';
import type { BackupSource, RowPage } from './source.ts';

/** @param source the `storeSource` of `store` @param shards the shards that the store has */
export function storeReader(
  store: ReadableStore,
  source: BackupSource,
  shards: ReadonlySet<number>,
  summary: BackupSummary,
): BackupReader {
  const damage = { object: 'the store', problem: 'Some of its data is corrupt.' };
  return {
    // With a count of 0, a restore reads all references in one range.
    summary: { ...summary, bodies: 0 },

    async *readRows(shard, section) {
      let cursor: string | null = null;
      do {
        const { rows, corrupt, next }: RowPage = await source.readRows('', shard, section, cursor);
        yield* corrupt.map((key) => ({ ...damage, first: key, last: key }));
        yield rows;
        cursor = next;
      } while (cursor !== null);
      if (section === 'rows' && shards.has(shard)) yield* pagesOf(store, below(tieringKey(shard)));
    },

    async *readBodies(hashes) {
      for (const wanted of hashes) {
        for await (const { hash, bytes } of source.readBodies([wanted])) {
          if (bytes !== null) yield { hash, bytes };
          else if (needsBytes(store, hash)) yield { hash, bytes, damage };
        }
      }
    },

    close: () => Promise.resolve(),
  };
}

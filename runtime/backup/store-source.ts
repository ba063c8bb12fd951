/** A `BackupSource` that reads the store of a stopped node. Nothing changes that store, so it needs no cut. */
import type { ActorKind } from '../actor/actor.ts';
import { CutReader } from '../actor/cut/cut-reader.ts';
import { CutRows } from '../actor/cut/cut-rows.ts';
import { type IndexedShard, ReferenceIndex } from '../actor/cut/reference-index.ts';
import { type ShardId, shardId } from '../base/ids.ts';
import { CorruptRowError } from '../codec/row.ts';
import { bodyInfo, bodyReadBytesMax, readBody } from '../store/body-rows.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import type { BackupSource, ClusterFacts, RowPage, Section, SourceBody } from './source.ts';

/** No cut has this number, so the before-images of an interrupted backup do not apply. */
const noAttempt = 2 ** 31;

/** @param shards the shards that the store has; the others are empty in the backup */
export function storeSource(
  store: ReadableStore,
  facts: ClusterFacts,
  shards: ReadonlySet<ShardId>,
  kinds: readonly ActorKind[],
): BackupSource {
  const held = new Map<number, IndexedShard>(
    [...shards].map((shard) => [shard, { shard: { shard }, references: undefined }]),
  );
  const index = new ReferenceIndex(store, () => [...held.values()]);
  const readPage = (shard: ShardId, section: Section, cursor: string | null): RowPage => {
    const indexed = held.get(shard);
    if (indexed === undefined) return { rows: [], corrupt: [], next: null };
    const reader = new CutReader({
      store,
      shard: { shard, damaged: () => 'gone' },
      rows: new CutRows(shard),
      kinds,
      attempt: noAttempt,
    });
    if (section === 'rows') return reader.rows(cursor);
    for (;;) {
      const prefixes = index.prefixesOf(indexed);
      if (prefixes !== undefined) return reader.references(cursor, prefixes);
    }
  };
  const nothing = (): Promise<void> => Promise.resolve();
  return {
    facts: () => Promise.resolve(facts),
    readRows: (_cutId, shard, section, cursor) => Promise.resolve(readPage(shardId(shard), section, cursor)),
    async *readBodies(hashes): AsyncIterable<SourceBody> {
      for (const hash of hashes) yield { hash, bytes: bodyOrNull(store, hash) };
    },
    changes: () => Promise.resolve(null),
    readChanges: () => Promise.resolve(null),
    locateBodies: () => Promise.resolve([]),
    async *readPlaces(): AsyncIterable<Uint8Array> {},
    begin: nothing,
    renew: nothing,
    release: nothing,
    end: nothing,
  };
}

function bodyOrNull(store: ReadableStore, hash: string): Uint8Array | null {
  try {
    const info = bodyInfo(store, hash);
    if (info === undefined) return null;
    const bytes = new Uint8Array(info.sizeBytes);
    for (let offset = 0; offset < bytes.length; offset += bodyReadBytesMax)
      bytes.set(readBody(store, hash, { offset }, info)!, offset);
    return bytes;
  } catch (error) {
    if (error instanceof CorruptRowError) return null;
    throw error;
  }
}

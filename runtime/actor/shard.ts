/**
 * Maps an actor to its shard. The mapping is permanent once a cluster exists: changing this function or the shard count would
 * make every actor unreachable, so a golden test pins it.
 */
import { hash } from 'node:crypto';
import { type ShardId, shardId } from '../base/ids.ts';
import { LruCache } from '../base/lru-cache.ts';

/** The kind whose single actor holds the cluster membership. It has its own shard, which every node replicates. */
export const metadataKind = 'cluster';

/** The shard of `metadataKind`. It comes after the data shards, so it does not affect their mapping. */
export const metadataShard = (shardCount: number): ShardId => shardId(shardCount);

/** The number of logs: one for each data shard and one for the metadata. */
export const groupCount = (shardCount: number): number => shardCount + 1;

/** Kinds also arrive from peers, so their number needs a limit too. */
const kindsMax = 64;
const keysMax = 4_096;
/** Recent digests by kind and key. Every thread that a message passes needs its shard about three times. */
const digests = new LruCache<string, LruCache<string, number>>(kindsMax);

/** The first 32 bits of SHA-256 over `kind`, U+0000 and `key`, modulo `shardCount`. */
export function shardOf(kind: string, key: string, shardCount: number): ShardId {
  if (kind === metadataKind) return metadataShard(shardCount);
  let ofKind = digests.get(kind);
  if (ofKind === undefined) digests.set(kind, (ofKind = new LruCache(keysMax)));
  let number = ofKind.get(key);
  if (number === undefined) {
    number = Number.parseInt(hash('sha256', `${kind}\0${key}`, 'hex').slice(0, 8), 16);
    ofKind.set(key, number);
  }
  return shardId(number % shardCount);
}

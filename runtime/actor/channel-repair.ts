/**
 * Repairs notice channels after an unsafe recovery, in which some shards are rolled back further than others.
 *
 *     the source was rolled back    the target has applied more than the source issued: new notices would look like duplicates
 *     the target was rolled back    the source has deleted notices that the target waits for: the channel would be stuck
 *
 * After the repair, every stored notice and every new one is applied once. Consistent channels and corrupt counters are not
 * changed. The effects of the notices in between are lost with their entries. The caller writes each shard's rows in an entry
 * of that shard before serving it.
 */
import type { ShardId } from '../base/ids.ts';
import { shardId } from '../base/ids.ts';
import { encodeRow } from '../codec/row.ts';
import { below, keyParts, keyspace, rowKey } from '../store/keys.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import type { StoreOp } from '../store/store.ts';
import { decodeIfIntact } from './damaged-rows.ts';
import { keptChannels } from './outbox.ts';
import { runtimeRowVersion } from './turn.ts';

/** What one shard knows of its channels, by the shard at the other end. What is left out is 0. */
export interface ChannelEnds {
  /** As their source: the last sequence of which it keeps no notice any more. */
  readonly letGo: readonly number[];
  /** As their target: the last that had its effect. */
  readonly taken: readonly number[];
}

/** By source, then by target: the sequence that both ends have to count as past. */
export type ChannelFloors = readonly (readonly number[])[];

/** Where one store has all shards. */
export function repairedChannels(store: ReadableStore, shardCount: number): ReadonlyMap<ShardId, readonly StoreOp[]> {
  const shards = Array.from({ length: shardCount }, (_, shard) => shardId(shard));
  return raisedChannels(store, shards, floorsOf(shards.map((shard) => channelEndsOf(store, shard, shardCount))));
}

export function channelEndsOf(store: ReadableStore, shard: ShardId, shardCount: number): ChannelEnds {
  const letGo = counters(store, keyspace.outboxHead, shard, shardCount).map((seq) => seq ?? 0);
  for (const { target, last } of keptChannels(store, shard)) {
    // From the end: an earlier recovery may have left a gap, and what is kept in front of that had been taken.
    let seq = Math.max(letGo[target]!, last);
    while (store.has(rowKey([keyspace.outbox, shard, target, seq]))) seq--;
    letGo[target] = seq;
  }
  return { letGo, taken: counters(store, keyspace.inbox, shard, shardCount).map((seq) => seq ?? 0) };
}

/** @param ends by shard */
export function floorsOf(ends: readonly ChannelEnds[]): ChannelFloors {
  return ends.map(({ letGo }, source) =>
    ends.map(({ taken }, target) => Math.max(letGo[target] ?? 0, taken[source] ?? 0)),
  );
}

/** The rows that bring the ends at these shards up to their floors. */
export function raisedChannels(
  store: ReadableStore,
  shards: readonly ShardId[],
  floors: ChannelFloors,
): ReadonlyMap<ShardId, readonly StoreOp[]> {
  const raised = (shard: ShardId, space: string, floorOf: (other: number) => number | undefined): StoreOp[] =>
    counters(store, space, shard, floors.length).flatMap((seq, other) => {
      const floor = floorOf(other) ?? 0;
      if (seq === null || seq >= floor) return [];
      return [{ key: rowKey([space, shard, other]), value: encodeRow(runtimeRowVersion, floor) }];
    });
  const all = new Map<ShardId, readonly StoreOp[]>();
  for (const shard of shards) {
    const rows = [
      ...raised(shard, keyspace.outboxHead, (target) => floors[shard]?.[target]),
      ...raised(shard, keyspace.inbox, (source) => floors[source]?.[shard]),
    ];
    if (rows.length > 0) all.set(shard, rows);
  }
  return all;
}

/** By the other shard. Null: rotten, which whoever needs the row is told. */
function counters(store: ReadableStore, space: string, shard: ShardId, shardCount: number): (number | null)[] {
  const all = Array.from({ length: shardCount }, (): number | null => 0);
  for (const { key, value } of store.range({ ...below(rowKey([space, shard])), limit: shardCount })) {
    all[keyParts(key)[2] as number] = decodeIfIntact<number>(value, () => undefined) ?? null;
  }
  return all;
}

/**
 * Applies a promotion when a surviving node starts, before it talks to any peer or client.
 *
 *     order on disk ─> all shards intact? ─> one voter per group ─> channels aligned ─> new generation ─> serving, open to joins
 *                            └─ no: refused,  (one transaction)                          in mesh.json       └─> map updated,
 *                               order deleted                                                                   order deleted
 *
 * With several survivors, each does this alone for the shards it is the recovery source of, intact or not.
 *
 * After an interruption the next start resumes. Once `mesh.json` has the new generation the promotion is not repeated, and nodes of the
 * older generation are rejected. No actor reissues a number, such as a UID, that it may have issued in the lost part of its log.
 */
import type { ActorKind } from '../../../runtime/actor/actor.ts';
import { repairedChannels, raisedChannels } from '../../../runtime/actor/channel-repair.ts';
import { endedCuts } from '../../../runtime/actor/cut/recovery.ts';
import { leapSteps, type ShardRows } from '../../../runtime/actor/leaps.ts';
import { groupCount } from '../../../runtime/actor/shard.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { type NodeId, type ShardId, shardId } from '../../../runtime/base/ids.ts';
import type { ReadableStore } from '../../../runtime/store/layered-store.ts';
import type { GroupHost } from '../../replication/host.ts';
import type { Identity, PromotionOrder } from '../../identity/identity-files.ts';
import type { Division } from './division.ts';
import type { PromotionFiles } from './promotion-files.ts';
import { decodeDivision } from './wire.ts';

export interface Promotion extends PromotionOrder {
  /** By an earlier start. What is left is to tell the map and to delete the order, which may have failed. */
  readonly isCarriedOut: boolean;
}

/** @returns what this start has to do of it, and who the node is from now on */
export async function readPromotionOf(
  files: PromotionFiles,
  identity: Identity,
  { self, shardCount }: { readonly self: NodeId; readonly shardCount: number },
): Promise<{ readonly promotion: Promotion | null; readonly identity: Identity }> {
  const order = await files.readOrder();
  if (order === null) return { promotion: null, identity };
  const { generation } = order;
  const survivors = order.division === undefined ? [self] : survivorsOf(order, files, shardCount);
  const promotion = { ...order, isCarriedOut: identity.generation >= generation };
  if (promotion.isCarriedOut || order.isPrepared) return { promotion, identity };
  const nodes = identity.nodes.filter(({ id }) => survivors.includes(id));
  return { promotion, identity: { ...identity, generation, nodes } };
}

function survivorsOf({ division }: PromotionOrder, files: PromotionFiles, shardCount: number): readonly NodeId[] {
  try {
    return decodeDivision(division, shardCount).survivors;
  } catch (error) {
    throw error instanceof OperationError ? files.orderDamaged() : error;
  }
}

export interface StandingAlone {
  readonly host: Pick<
    GroupHost,
    'standAlone' | 'inherit' | 'serves' | 'append' | 'flush' | 'lastTimeMs' | 'committedIndex'
  >;
  readonly store: ReadableStore;
  readonly shardCount: number;
  readonly clock: Clock;
  readonly kinds: Iterable<ActorKind>;
}

/** Settles when all shards are this node's alone and can be served. */
export async function standAlone(o: StandingAlone): Promise<void> {
  const shards = Array.from({ length: groupCount(o.shardCount) }, (_, shard) => shardId(shard));
  o.host.standAlone();
  await repairShards(o, shards, () => repairedChannels(o.store, o.shardCount));
}

/** The same for the shards whose recovery source is this node. It drops its replicas of the others. */
export async function takeShare(o: StandingAlone, self: NodeId, { sources, floors }: Division): Promise<void> {
  const shards = sources.flatMap(({ node }, shard) => (node === self ? [shardId(shard)] : []));
  await o.host.inherit(sources);
  await repairShards(o, shards, () => raisedChannels(o.store, shards, floors));
}

async function repairShards(
  { host, store, shardCount, clock, kinds }: StandingAlone,
  shards: readonly ShardId[],
  channels: () => Iterable<ShardRows>,
): Promise<void> {
  const until = async (isDone: () => boolean): Promise<void> => {
    while (!isDone()) await new Promise<void>((resolve) => clock.soon(resolve));
  };
  const commit = async (sets: Iterable<ShardRows>): Promise<void> => {
    const ends: (readonly [ShardId, number])[] = [];
    for (const [shard, rows] of sets) {
      const timeMs = Math.max(clock.nowMs(), host.lastTimeMs(shard) + 1);
      ends.push([shard, host.append(shard, { timeMs, rows, holds: [], bodies: [] })]);
    }
    host.flush();
    await until(() => ends.every(([shard, index]) => host.committedIndex(shard) >= index));
  };
  await until(() => shards.every((shard) => host.serves(shard)));
  await commit(endedCuts(store, shards));
  await commit(channels());
  for await (const step of leapSteps(kinds, store, shardCount, clock, new Set(shards))) await commit(step);
}

/**
 * Computes what a promotion would keep, what it may lose, and whether it is refused. Pure.
 *
 * The plan lists every possible loss that this node can know of. `cluster/admin/cli/promote-row.ts` shows it to the operator.
 */
import type { ErrorData, OperationError } from '../../../runtime/base/errors.ts';
import { type NodeId, type ShardId, shardId } from '../../../runtime/base/ids.ts';
import { type ClusterMap, isWitness } from '../../membership/metadata/protocol.ts';
import type { PromotionWish } from '../status/report.ts';
import {
  survivorsMissing,
  alreadySingleNode,
  witnessCannotPromote,
  quorumIntactWithWitness,
  quorumIntact,
  noMapYet,
  noLossToAccept,
  lossNotAccepted,
} from './codes.ts';
import { bestCopyOf } from './division.ts';
import { type Holdings, isLacking, type Kept } from './holdings.ts';

export interface PromotedShard {
  readonly shard: ShardId;
  /** Whose copy it goes on from. */
  readonly node: NodeId;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Time of the last change; 0: there was none. */
  readonly newestMs: number;
  readonly kept: Kept;
}

export type RefusalReason =
  | 'mapUnknown'
  | 'witness'
  | 'singleNode'
  | 'hasQuorum'
  | 'hasQuorumWithWitness'
  | 'survivorsMissing'
  | 'lossNotAccepted'
  | 'noLoss';

type Refusal = readonly [RefusalReason, OperationError];

export interface PromotionPlan {
  readonly node: NodeId;
  /** Of the cluster, now. */
  readonly generation: number;
  /** The other nodes that go on. */
  readonly fellows: readonly NodeId[];
  /** Who is left behind. `lostMs`: when it was heard last; null: not in this node's life. */
  readonly others: readonly {
    readonly id: NodeId;
    readonly isWitness: boolean;
    readonly lostMs: number | null;
    /** In a dry run: it has no link to this node, but shows signs of life. */
    readonly isRunning?: boolean;
  }[];
  /** The metadata's last. */
  readonly shards: readonly PromotedShard[];
  /** The surviving nodes that are standbys, and become voters. Absent if there is none. */
  readonly standbys?: readonly NodeId[];
  /**
   * Every message that was acknowledged before this time survives, by the clocks of the standbys. Null if some shard has no
   * recovery point. Absent if no standby survives.
   */
  readonly recoveryPointMs?: number | null;
  /** Null if the promotion may proceed. */
  readonly refusal: Omit<ErrorData, 'transient'> | null;
  /** Distinguishes the refusals, which share one error code. Absent without a refusal, and from nodes of the first release. */
  readonly refusalReason?: RefusalReason;
}

/** In place of a plan: it was ordered already, and only has to be waited for. */
export interface PromotionUnderWay extends Pick<PromotionPlan, 'node' | 'fellows'> {
  readonly toGeneration: number;
}

export interface PromotionView {
  readonly self: NodeId;
  readonly map: ClusterMap | null;
  /** Of the nodes with mail that live, this one first. */
  readonly holdings: readonly Holdings[];
  readonly wish: Pick<PromotionWish, 'lacking'>;
  readonly isAlive: (node: NodeId) => boolean;
  readonly lostMs: (node: NodeId) => number | null;
}

const shardsNamedMax = 12;

export function planOf(view: PromotionView): PromotionPlan {
  const { self, map, holdings, lostMs } = view;
  const survivors = holdings.map(({ node }) => node);
  const others = (map?.nodes ?? []).filter(({ id, state }) => !survivors.includes(id) && state !== 'removed');
  const shards = holdings[0]!.copies.map((_, shard) => {
    const { node, copy } = bestCopyOf(holdings, shard);
    const { last, newestMs } = copy;
    // What is newer than a whole copy lacks no more than that does.
    const isWholeElsewhere = isLacking(copy) && holdings.some(({ copies }) => !isLacking(copies[shard]!));
    const kept = isWholeElsewhere ? 'newest' : copy.kept;
    return { shard: shardId(shard), node, lastIndex: last.index, lastTerm: last.term, newestMs, kept };
  });
  const standbys = survivors.filter((node) => map?.nodes.some(({ id, isStandby }) => id === node && isStandby));
  const plan = {
    node: self,
    generation: map?.generation ?? 1,
    fellows: survivors.slice(1),
    others: others.map((node) => ({ id: node.id, isWitness: isWitness(node), lostMs: lostMs(node.id) })),
    shards,
    ...(standbys.length === 0 ? {} : { standbys, recoveryPointMs: recoveryPointOf(holdings) }),
  };
  const found = refusalOf(view, shards);
  if (found === null) return { ...plan, refusal: null };
  const [refusalReason, { code, message: text, fix }] = found;
  return { ...plan, refusal: fix === undefined ? { code, text } : { code, text, fix }, refusalReason };
}

/** The recovery source of a shard has every committed entry that any survivor has, so the best point of each shard counts. */
function recoveryPointOf(holdings: readonly Holdings[]): number | null {
  const points = holdings[0]!.copies.map((_, shard) => {
    const usable = holdings.map(({ copies }) => copies[shard]!).filter((copy) => !isLacking(copy));
    return Math.max(...usable.flatMap(({ recoveryPointMs }) => recoveryPointMs ?? []));
  });
  const oldest = Math.min(...points);
  return Number.isFinite(oldest) ? oldest : null;
}

function refusalOf(view: PromotionView, shards: readonly PromotedShard[]): Refusal | null {
  const { self, map, holdings, wish, isAlive } = view;
  if (map === null) return ['mapUnknown', noMapYet()];
  const all = map.nodes.filter(({ state, started }) => state !== 'removed' && started !== null);
  const own = all.find(({ id }) => id === self);
  if (own !== undefined && isWitness(own)) return ['witness', witnessCannotPromote(self)];
  // Standbys do not vote, so they neither make a quorum nor break one.
  const members = all.filter(({ isStandby }) => isStandby !== true);
  const others = all.filter(({ id }) => id !== self);
  const alive = members.filter(({ id }) => id === self || isAlive(id)).length;
  const isAnyStopped =
    holdings.some(({ isHalted }) => isHalted) ||
    shards.some(({ shard, kept }) => kept === 'none' || bestCopyOf(holdings, shard).copy.isStopped);
  // A node may have been removed that shards still count on: a recovery source before they were replicated, or one that died as it left.
  if (others.length === 0 && !isAnyStopped) return ['singleNode', alreadySingleNode(self)];
  if (alive * 2 > members.length && !isAnyStopped) {
    // A witness that is ahead refuses its vote indefinitely. From here that looks the same as a cut behind which the missing node serves
    // with it, so it has to be stopped: that ends both.
    const witnesses = others.filter((node) => isWitness(node) && isAlive(node.id)).map(({ id }) => id);
    const restsOnWitness = (alive - witnesses.length) * 2 <= members.length;
    return restsOnWitness
      ? ['hasQuorumWithWitness', quorumIntactWithWitness(alive, members.length, witnesses)]
      : ['hasQuorum', quorumIntact(alive, members.length)];
  }
  const missing = new Set(holdings.flatMap(({ fellows }) => fellows));
  for (const { node } of holdings) missing.delete(node);
  if (missing.size > 0) return ['survivorsMissing', survivorsMissing([...missing])];
  const lacking = shards.filter(isLacking).map(({ shard }) => shard);
  // The map in memory may have outlived its copy, and no node could recreate it.
  if (shards[map.shardCount]?.kept === 'none') return ['mapUnknown', noMapYet()];
  // By their number: the same command, repeated while one more node is down, must not give up more.
  if (lacking.length === (wish.lacking ?? 0)) return null;
  if (lacking.length === 0) return ['noLoss', noLossToAccept()];
  return ['lossNotAccepted', lossNotAccepted(lacking.length, namedShards(lacking))];
}

/** The first dozen. */
export function namedShards(shards: readonly ShardId[]): string {
  const named = shards.slice(0, shardsNamedMax).join(' ');
  return shards.length > shardsNamedMax ? `${named} …` : named;
}

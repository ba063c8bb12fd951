/** A surviving node's report of its replicas, from which the best replica of each shard is chosen. */
import { type ChannelEnds, channelEndsOf } from '../../../runtime/actor/channel-repair.ts';
import { type NodeId, type ShardId, shardId } from '../../../runtime/base/ids.ts';
import { LayeredStore, type ReadableStore } from '../../../runtime/store/layered-store.ts';
import type { GroupHost } from '../../replication/host.ts';
import type { GroupStatus } from '../../replication/status.ts';
import type { Position } from '../../raft/protocol.ts';

/**
 * How much of a shard a replica has, worst first. `none`: no complete state. `older`: later entries are corrupt or never arrived.
 * `newest`: changes accepted just before or after it lost contact may be missing. `led`: it was the last known leader, so only changes
 * accepted after it lost contact may be missing. `all`: no accepted change can be missing.
 */
export const keptKinds = ['none', 'older', 'newest', 'led', 'all'] as const;

export type Kept = (typeof keptKinds)[number];

export const isLacking = ({ kept }: { readonly kept: Kept }): boolean => kept === 'none' || kept === 'older';

export interface Copy {
  readonly kept: Kept;
  /** The last entry that can be read. */
  readonly last: Position;
  /** The end of the log, and the latest term that was heard of. */
  readonly reached: Position;
  /** Time of the last change; 0: there was none. */
  readonly newestMs: number;
  /** Too few of its voters live. While a cluster grows, or above three nodes, that may be so although most nodes do. */
  readonly isStopped: boolean;
  /** As they are with `last` applied. Only a halted node tells any. */
  readonly channels: ChannelEnds;
  /** Only on a standby: the replica has its part of every message that was acknowledged before this time. */
  readonly recoveryPointMs?: number;
}

export interface Holdings {
  readonly node: NodeId;
  /** Without them it cannot go on: the others with mail that it hears, and those of a promotion for which it is halted. */
  readonly fellows: readonly NodeId[];
  readonly isHalted: boolean;
  /** By shard; the metadata's last. */
  readonly copies: readonly Copy[];
}

export interface CopiesView {
  readonly self: NodeId;
  readonly host: Pick<GroupHost, 'status' | 'appliedTimeMs' | 'readableEnd' | 'isWitness'>;
  readonly isAlive: (node: NodeId) => boolean;
  /** Returns the recovery point of this node's replica, if the node is a standby and knows one. */
  readonly recoveryPointOf?: ((shard: ShardId) => number | null) | undefined;
}

export function copiesOf({ self, host, isAlive, recoveryPointOf }: CopiesView): readonly Copy[] {
  return host.status().map((group) => {
    const { voters, learners } = group.configuration;
    const alive = voters.filter((node) => node === self || isAlive(node));
    const recoveryPointMs = recoveryPointOf?.(group.shard) ?? null;
    return {
      // Who asks by an old map may not know it for one.
      kept: host.isWitness(group.shard) ? 'none' : keptOf(group, self),
      last: host.readableEnd(group.shard),
      reached: { index: group.last, term: group.term },
      newestMs: host.appliedTimeMs(group.shard),
      isStopped: [...voters, ...learners].includes(self) && alive.length * 2 <= voters.length,
      channels: { letGo: [], taken: [] },
      ...(recoveryPointMs === null ? {} : { recoveryPointMs }),
    };
  });
}

/** Entries that wait are laid over the store and not applied: until all have agreed, no copy is changed. */
export function withChannels(
  copies: readonly Copy[],
  host: Pick<GroupHost, 'waitingRows'>,
  store: ReadableStore,
): readonly Copy[] {
  return copies.map((copy, shard) => {
    if (copy.kept === 'none') return copy;
    const ahead = new LayeredStore(store);
    ahead.apply(host.waitingRows(shardId(shard)));
    return { ...copy, channels: channelEndsOf(ahead, shardId(shard), copies.length - 1) };
  });
}

export function keptOf(group: GroupStatus, self: NodeId): Kept {
  const { configuration, isInstalling, isPurged, damagedFrom, ledHere, last } = group;
  const { voters, learners, witness } = configuration;
  const isMember = [...voters, ...learners].includes(self);
  if (isInstalling || isPurged || (!isMember && last === 0)) return 'none';
  // A replica that is being added or removed has only a prefix of the log.
  if (damagedFrom !== null || !isMember) return 'older';
  if (!voters.includes(self)) return 'newest';
  // Of two voters both had to have it. A learner may have become the third without this node.
  if (voters.length <= 2 && learners.length === 0 && witness === null) return 'all';
  return ledHere ? 'led' : 'newest';
}

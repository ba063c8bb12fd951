/** Decides whether a full node may discard its replicas. Pure. */
import type { NodeId, ShardId } from '../../../runtime/base/ids.ts';
import { formatPlural } from '../../../runtime/cli/units.ts';
import type { GroupStatus } from '../../replication/status.ts';
import { rangesOf } from '../status/format.ts';
import type { GroupReport } from '../status/report.ts';
import { rebuildNeedsReplicas, rebuildNotNeeded, rebuildUnsafe } from './codes.ts';

export type OwnReplica = Pick<GroupStatus, 'shard' | 'role' | 'term' | 'configuration'>;
export type LeaderView = Pick<
  GroupReport,
  'shard' | 'node' | 'term' | 'isServed' | 'voters' | 'witness' | 'behind' | 'catchingUp'
>;

export interface RebuildFacts {
  readonly self: NodeId;
  /** The replicas of mail shards on this node. */
  readonly own: readonly OwnReplica[];
  /** What the other nodes have just reported about the shards that they lead. */
  readonly led: readonly LeaderView[];
  readonly isAlive: (node: NodeId) => boolean;
  /** According to the cluster map, which all nodes share. So two full nodes cannot each rely on the other. */
  readonly isFull: (node: NodeId) => boolean;
}

/** Accepted mail must stay on two disks. */
const replicasMin = 2;

/** @throws {OperationError} `rebuildNeedsReplicas`, `rebuildNotNeeded`, `rebuildUnsafe` */
export function requireSafeRebuild(facts: RebuildFacts): void {
  const { self, own, isFull } = facts;
  const sparse = own.filter(({ configuration }) => otherReplicas(configuration, self).length < replicasMin);
  if (sparse.length > 0) throw rebuildNeedsReplicas(self, named(sparse));
  if (!isFull(self)) throw rebuildNotNeeded(self);
  const unsafe = own.filter((replica) => !isCompleteElsewhere(replica, facts));
  if (unsafe.length > 0) throw rebuildUnsafe(self, named(unsafe));
}

function isCompleteElsewhere({ shard, role, term }: OwnReplica, { self, led, isAlive, isFull }: RebuildFacts): boolean {
  // A serving leader of this term or a later one has every entry that was committed with this replica's help.
  const leader = led.find((view) => view.shard === shard && view.isServed && view.term >= term);
  if (role === 'leader' || leader?.catchingUp === undefined) return false;
  const { behind, catchingUp, voters } = leader;
  // `catchingUp` omits nodes that the leader sees as down. Under load a majority is still not behind, because it has committed.
  const complete = otherReplicas(leader, self).filter(
    (node) => isAlive(node) && !isFull(node) && !catchingUp.includes(node) && !behind.includes(node),
  );
  return complete.length >= replicasMin && 2 * complete.length > voters.length;
}

const otherReplicas = ({ voters, witness }: Pick<LeaderView, 'voters' | 'witness'>, self: NodeId): NodeId[] =>
  voters.filter((node) => node !== self && node !== witness);

const named = (replicas: readonly { readonly shard: ShardId }[]): string =>
  `${formatPlural(replicas.length, 'shard')} (${rangesOf(replicas.map(({ shard }) => shard))})`;

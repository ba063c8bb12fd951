/** Connects `replica-ages.ts` to the replicas, the change hints and the cluster map of a node. */
import type { LogParts } from '../../runtime/actor/log.ts';
import { groupCount, shardOf } from '../../runtime/actor/shard.ts';
import type { ShardId } from '../../runtime/base/ids.ts';
import type { Liveness } from '../membership/liveness/liveness.ts';
import { feature, isOn } from '../membership/metadata/features.ts';
import type { ClusterMap } from '../membership/metadata/protocol.ts';
import type { GroupHost } from '../replication/host.ts';
import type { HostedGroup } from '../replication/hosted-group.ts';
import type { ChangeHints } from './change-hints.ts';
import type { PeerCalls } from './peer-calls.ts';
import { type Polling, ReplicaAges, type ReplicaPosition } from './replica-ages.ts';

export interface LocalReadParts {
  readonly calls: PeerCalls;
  readonly host: GroupHost;
  readonly liveness: Liveness;
  readonly hints: ChangeHints;
}

export function replicaAgesOf(
  { self, clock, shardCount }: Pick<LogParts, 'self' | 'clock' | 'shardCount'>,
  { calls, host, liveness, hints }: LocalReadParts,
): ReplicaAges {
  const { groups } = host.internals.parts;
  const ages = new ReplicaAges({
    self,
    clock,
    calls,
    shards: groupCount(shardCount),
    positionOf: (shard) => positionOf(host, groups, shard),
    peers: () =>
      liveness
        .peers()
        .map(({ node }) => node)
        .filter((node) => calls.isLinked(node) && liveness.isAlive(node)),
  });
  for (const kind of hints.kinds) {
    hints.listen(kind, (key) => ages.changed(key === null ? null : shardOf(kind, key, shardCount)));
  }
  return ages;
}

export function pollingOf(map: ClusterMap): Polling {
  if (!isOn(map, feature.regions)) return 'never';
  // A standby is never waited for, so its distance does not slow a confirmation.
  const voting = map.nodes.filter(({ state, isStandby }) => state !== 'removed' && isStandby !== true);
  return new Set(voting.map(({ region = '' }) => region)).size > 1 ? 'always' : 'onDemand';
}

function positionOf(host: GroupHost, groups: readonly HostedGroup[], shard: ShardId): ReplicaPosition {
  const { raft, applied, isStopped } = groups[shard]!;
  const isIntact = !raft.isInstalling && raft.damagedFrom === null && !isStopped;
  return {
    lastIndex: isIntact && raft.isVoter(raft.self) ? raft.log.lastIndex : null,
    appliedIndex: isIntact && host.holds(shard) ? applied.index : null,
    voters: raft.log.configurationIndex <= applied.index ? raft.configuration.voters : null,
  };
}

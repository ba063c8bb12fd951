/** Builds the parts that `cluster-target.ts` needs: remote body reads, scatter-gather and row subscriptions. */
import type { LogParts } from '../../runtime/actor/log.ts';
import { cutActorsByShard } from '../../runtime/actor/cut/protocol.ts';
import { shardOf } from '../../runtime/actor/shard.ts';
import type { NodeId } from '../../runtime/base/ids.ts';
import { CorruptRowError } from '../../runtime/codec/row.ts';
import { locationsOf } from '../../runtime/store/body-locations.ts';
import { bodyInfo } from '../../runtime/store/body-rows.ts';
import type { ReadableStore } from '../../runtime/store/layered-store.ts';
import type { CoreTarget } from '../../runtime/threads/core-target.ts';
import type { GroupHost } from '../replication/host.ts';
import type { LeaderHints } from './leader-hints.ts';
import type { Liveness } from '../membership/liveness/liveness.ts';
import { clusterTarget } from './cluster-target.ts';
import { ScatterGather } from './scatter-gather.ts';
import type { PeerCalls } from './peer-calls.ts';
import { RemoteBodies } from './remote-bodies.ts';
import type { ReplicaAges } from './replica-ages.ts';
import type { ShardRouter } from './shard-router.ts';
import { RowUpdates, rowMarksTopic, rowUpdatesBehind } from './row-updates.ts';

export interface EdgeTargetParts {
  readonly parts: Pick<LogParts, 'self' | 'clock' | 'shardCount' | 'store'>;
  readonly calls: PeerCalls;
  readonly leaders: LeaderHints;
  readonly host: GroupHost;
  readonly liveness: Liveness;
  readonly router: ShardRouter;
  readonly ages: Pick<ReplicaAges, 'ageMs' | 'pollOnce'>;
  readonly isStandby: (node: NodeId) => boolean;
  /** Further topics that peers may ask this node for. */
  readonly peerTopics: readonly string[];
}

/** The peers are asked once a second, and one report may be late. */
const currentAgeMsMax = 2_500;

export function wholeTarget(
  local: CoreTarget,
  { parts, calls, leaders, host, liveness, router, ages, isStandby, peerTopics }: EdgeTargetParts,
): { readonly target: CoreTarget; readonly gathering: ScatterGather; readonly bodies: RemoteBodies } {
  const { self, clock, shardCount, store } = parts;
  const isAlive = (node: NodeId): boolean => liveness.isAlive(node);
  const members = (): readonly NodeId[] => liveness.peers().map(({ node }) => node);
  const bodies = new RemoteBodies({
    calls,
    isAlive,
    members,
    roundTripMs: (node) => liveness.roundTripMs(node),
    readHere: (hash, range) => local.readBody(hash, range),
    sizeHere: (hash) => sizeOf(store, hash),
  });
  const gathering = new ScatterGather({
    self,
    clock,
    calls,
    shardCount,
    isAlive,
    isStandby,
    members,
    serves: (shard) => host.serves(shard),
    leaderOf: (shard) => leaders.of(shard),
    inspectHere(topic, argument): Promise<unknown> {
      if (topic === rowMarksTopic) return Promise.resolve(news.marksOf(argument));
      return topic === rowUpdatesBehind.name ? news.isBehind() : local.inspect(topic, argument);
    },
    alsoAsked: new Set([...peerTopics, rowMarksTopic]),
  });
  const news = new RowUpdates({
    clock,
    store,
    shardOf: (kind, key) => shardOf(kind, key, shardCount),
    holds: (shard) => host.holds(shard),
    appliedIndex: (shard) => host.committedIndex(shard),
    isCurrent: (shard) => host.serves(shard) || (ages.ageMs(shard) ?? Infinity) <= currentAgeMsMax,
    askPeers() {
      if (members().length > 0) ages.pollOnce();
    },
    isLeading: (node, shard) => liveness.isLeading(node, shard),
    probe(shard, done) {
      const request = { ...cutActorsByShard(shardCount)[shard]!, query: { kind: 'probe' } };
      router.query({ ...request, principal: { kind: 'node', id: self } }, ({ ok }) => done(ok));
    },
    leaderOf: (shard) => leaders.of(shard),
    inspectAt: (node, topic, argument) => gathering.inspectAt(node, topic, argument),
  });
  return { target: clusterTarget(local, { router, bodies, gathering, news }), gathering, bodies };
}

/** A corrupt row counts as missing, so that the node that asks tries another one. */
function sizeOf(store: ReadableStore, hash: string): number | undefined {
  try {
    return bodyInfo(store, hash)?.sizeBytes ?? [...locationsOf(store, hash)][0]?.sizeBytes;
  } catch (error) {
    if (error instanceof CorruptRowError) return undefined;
    throw error;
  }
}

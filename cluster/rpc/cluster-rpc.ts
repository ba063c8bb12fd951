/** Assembles the parts that carry requests, notices and change hints between this node and the leaders of shards. */
import type { Engine } from '../../runtime/actor/engine.ts';
import type { LogParts } from '../../runtime/actor/log.ts';
import { groupCount, shardOf } from '../../runtime/actor/shard.ts';
import type { NodeId, ShardId } from '../../runtime/base/ids.ts';
import { bodyInfo, readBody } from '../../runtime/store/body-rows.ts';
import type { Liveness } from '../membership/liveness/liveness.ts';
import { type ChannelMultiplexer, channel } from '../mesh/channel-multiplexer.ts';
import { linkSlackOf } from '../mesh/link-slack.ts';
import type { GroupHost } from '../replication/host.ts';
import { ActorWatches } from './actor-watches.ts';
import { ChangeHints } from './change-hints.ts';
import type { LeaderHints } from './leader-hints.ts';
import { replicaAgesOf } from './local-reads.ts';
import { NoticeTransport } from './notice-transport.ts';
import { PeerCalls } from './peer-calls.ts';
import type { ReplicaAges } from './replica-ages.ts';
import { ShardRouter } from './shard-router.ts';

interface RpcOptions {
  readonly parts: LogParts;
  readonly channels: ChannelMultiplexer;
  readonly host: GroupHost;
  readonly liveness: Liveness;
  readonly leaders: LeaderHints;
  readonly hintedKinds: readonly string[];
  /** The engine is created after these parts, and before their first request. */
  readonly engine: () => Engine;
  readonly isLinked: (node: NodeId) => boolean;
  readonly events: {
    refused(from: NodeId, what: string, error: unknown): void;
    undeliverable(error: unknown): void;
  };
}

export interface ClusterRpc {
  readonly calls: PeerCalls;
  readonly hints: ChangeHints;
  readonly watches: ActorWatches;
  readonly ages: ReplicaAges;
  readonly router: ShardRouter;
  readonly route: NoticeTransport;
}

export function assembleRpc(options: RpcOptions): ClusterRpc {
  const { parts, channels, host, liveness, leaders, engine, events } = options;
  const { self, clock, random, store, shardCount, limits } = parts;
  const slackMs = linkSlackOf(liveness);
  const linkedPeers = (): readonly NodeId[] =>
    liveness
      .peers()
      .map(({ node }) => node)
      .filter(options.isLinked);
  const routing = {
    self,
    clock,
    linkedPeers,
    serves: (shard: ShardId) => host.serves(shard),
    leaderOf: (shard: ShardId) => leaders.of(shard),
    isAlive: (node: NodeId) => liveness.isAlive(node),
  };
  const calls = new PeerCalls({
    transport: channels.of(channel.calls),
    clock,
    limits,
    slackMs,
    reports: { refusedFrame: (from, error) => events.refused(from, 'an RPC frame', error) },
  });
  const hints = new ChangeHints({ calls, clock, linkedPeers, kinds: options.hintedKinds });
  const ages = replicaAgesOf(parts, { calls, host, liveness, hints });
  const router = new ShardRouter({
    ...routing,
    random,
    limits,
    calls,
    ages,
    engine: {
      ask: (request, settle) => engine().ask(request, settle),
      query: (request, settle) => engine().query(request, settle),
    },
    shardOf: (kind, key) => shardOf(kind, key, shardCount),
    holds: (shard) => host.holds(shard),
    roundTripMs: (node) => liveness.roundTripMs(node),
  });
  const route = new NoticeTransport({
    ...routing,
    slackMs,
    valueBounds: calls.valueBounds,
    transport: channels.of(channel.notices),
    shards: groupCount(shardCount),
    bodies: {
      size: (hash) => bodyInfo(store, hash)?.sizeBytes,
      read: (hash, offset, length) => readBody(store, hash, { offset, length }),
    },
    receive: (received) => engine().receiveNotice(received),
    reports: {
      refusedFrame: (from, error) => events.refused(from, 'a notice frame', error),
      undeliverable: (error) => events.undeliverable(error),
    },
  });
  const watches = new ActorWatches({
    ...routing,
    calls,
    shardOf: (kind, key) => shardOf(kind, key, shardCount),
    watchHere: (ref, changed) => engine().watch(ref, changed),
  });
  return { calls, hints, watches, ages, router, route };
}

/**
 * Routes `ask` and `query` from any node to the leader of the actor's shard, with the same interface as the engine.
 *
 *      edges, cluster/                                    peers
 *            | ask, query                                   | frames
 *            v                                              v
 *        RpcClient -- led here --> engine <-- led here -- RpcServer
 *            '------ led elsewhere --> PeerCalls ~ ~ ~ ~ ~ ~'
 *
 * Guarantees: see `rpc-client.ts` and `rpc-server.ts`.
 * Leaves to others: running commands (the engine), tracking leaders (`leader-hints.ts`), links (`../mesh/`).
 */
import type { CommandRequest, Outcome, QueryRequest, Settle } from '../../runtime/actor/request.ts';
import type { Clock } from '../../runtime/base/clock.ts';
import type { NodeId, ShardId } from '../../runtime/base/ids.ts';
import type { Limits } from '../../runtime/base/limits.ts';
import type { Random } from '../../runtime/base/random.ts';
import { RpcClient, type RpcClientStats } from './rpc-client.ts';
import type { PeerCalls } from './peer-calls.ts';
import { LeaderLocator } from './leader-locator.ts';
import { nearestFirst, type RoundTripMs } from './nearest.ts';
import type { ReplicaAges } from './replica-ages.ts';
import type { Request } from './request-sending.ts';
import { RpcServer } from './rpc-server.ts';

export interface ShardRouterOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly random: Random;
  readonly calls: PeerCalls;
  readonly engine: {
    ask(request: CommandRequest, settle: Settle): void;
    query(request: QueryRequest, settle: Settle): void;
  };
  readonly shardOf: (kind: string, key: string) => ShardId;
  /** True if this node leads the shard and may run its commands. Authoritative, unlike `leaderOf`. */
  readonly serves: (shard: ShardId) => boolean;
  /** True if this node has a complete replica of the shard, for queries that accept a stale answer. */
  readonly holds: (shard: ShardId) => boolean;
  /** The last known leader, or null. May be out of date. */
  readonly leaderOf: (shard: ShardId) => NodeId | null;
  readonly isAlive: (node: NodeId) => boolean;
  readonly linkedPeers: () => readonly NodeId[];
  readonly roundTripMs: RoundTripMs;
  readonly ages: Pick<ReplicaAges, 'ageMs' | 'recentAgeMs' | 'holders' | 'wanted' | 'queried'>;
  readonly limits: Pick<Limits, 'callsInFlightMax' | 'askTimeoutMs'>;
}

export interface RouterStats extends RpcClientStats {
  readonly served: number;
  readonly handedOn: number;
}

export class ShardRouter {
  readonly #o: ShardRouterOptions;
  readonly #client: RpcClient;
  readonly #server: RpcServer;

  constructor(options: ShardRouterOptions) {
    this.#o = options;
    const { self, clock, random, calls, shardOf, leaderOf, isAlive, linkedPeers, limits } = options;
    const reach = new LeaderLocator({
      leaderOf,
      isAlive,
      linkedPeers,
      isLinked: (node) => calls.isLinked(node),
      holders: (shard) => nearestFirst(options.ages.holders(shard), options.roundTripMs),
    });
    const serves = (shard: ShardId, isLocal: boolean): boolean =>
      isLocal ? options.holds(shard) : options.serves(shard);
    const here = (of: Request, leftMs: number, settle: Settle): void => this.#here(of, leftMs, settle);
    const both = { self, clock, calls, reach, serves, here };
    this.#client = new RpcClient({ ...both, random, callsMax: limits.callsInFlightMax });
    this.#server = new RpcServer({ ...both, shardOf, queryMsMax: limits.askTimeoutMs });
    calls.onLinked(() => this.#client.linked());
  }

  get stats(): RouterStats {
    return { ...this.#client.stats, ...this.#server.stats };
  }

  /** @param settle called exactly once, by the request's deadline, and with success only after the effect is committed */
  ask(request: CommandRequest, settle: Settle): void {
    const shard = this.#o.shardOf(request.kind, request.key);
    this.#client.start({ is: 'ask', request }, shard, request.timeoutMs, settle);
  }

  query(given: QueryRequest, settle: Settle): void {
    const needsConfirmation = given.recent === true && !this.#o.ages.queried(given.key);
    const request = needsConfirmation ? { ...given, recent: false } : given;
    const shard = this.#o.shardOf(request.kind, request.key);
    if (this.#answerIfRecent(request, shard, settle)) return;
    if (isClientRead(request)) this.#o.ages.wanted();
    this.#client.start({ is: 'query', request }, shard, this.#o.limits.askTimeoutMs, settle);
  }

  /** Must be called whenever the result of `leaderOf(shard)` or `serves(shard)` may have changed. */
  leaderChanged(shard: ShardId): void {
    this.#client.leaderChanged(shard);
  }

  /** Must be called when the failure detector suspects a peer or sees it alive again. */
  aliveChanged(peer: NodeId, isAlive: boolean): void {
    if (isAlive) return this.#client.linked();
    this.#client.suspected(peer);
    this.#o.calls.suspected(peer);
  }

  /** Fails all pending calls. Commands that were already sent may still take effect. */
  stop(): void {
    this.#client.stop();
  }

  #here(of: Request, leftMs: number, settle: Settle): void {
    const { engine } = this.#o;
    if (of.is === 'query') this.#queryHere(of.request, settle);
    else if (leftMs === of.request.timeoutMs) engine.ask(of.request, settle);
    else engine.ask({ ...of.request, timeoutMs: Math.max(0, leftMs) }, settle);
  }

  #queryHere(request: QueryRequest, settle: Settle): void {
    const { engine, ages, shardOf } = this.#o;
    if (request.local !== true && request.recent !== true) return engine.query(request, settle);
    const shard = shardOf(request.kind, request.key);
    if (this.#answerIfRecent(request, shard, settle)) return;
    if (isClientRead(request)) ages.wanted();
    const ageMs = request.local === true ? ages.ageMs(shard) : null;
    engine.query(request, ageMs === null ? settle : this.#withAge(ageMs, settle));
  }

  /** Returns false if the query must take the usual route. */
  #answerIfRecent(request: QueryRequest, shard: ShardId, settle: Settle): boolean {
    const ageMs = request.recent === true ? this.#o.ages.recentAgeMs(shard) : null;
    if (ageMs === null) return false;
    let outcome: Outcome | undefined;
    this.#o.engine.query({ ...request, local: true }, (answered) => {
      outcome = answered;
    });
    // A failure, such as a corrupt row, may concern only this replica.
    if (outcome?.ok !== true) return false;
    this.#withAge(ageMs, settle)(outcome);
    return true;
  }

  /** The engine knows only the time of the shard's latest change, which is long ago for an idle shard. */
  #withAge(ageMs: number, settle: Settle): Settle {
    const completeMs = Math.floor(this.#o.clock.nowMs() - ageMs);
    return (outcome) =>
      settle(outcome.ok ? { ...outcome, asOfMs: Math.max(outcome.asOfMs ?? 0, completeMs) } : outcome);
  }
}

/** The node's own services read locally all the time, and do not use the age. */
const isClientRead = ({ local, principal }: QueryRequest): boolean => local === true && principal.kind !== 'node';

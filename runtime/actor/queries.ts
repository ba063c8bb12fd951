/**
 * Runs queries on committed rows, after a majority has confirmed that this node is the leader (Raft ReadIndex). A single node
 * answers immediately, unless the rows must be loaded from the disk first. A local query is always answered synchronously.
 */
import { type Clock, timeRangeOf } from '../base/clock.ts';
import { errorData } from '../base/errors.ts';
import { type ShardId } from '../base/ids.ts';
import { InvariantError } from '../base/invariant.ts';
import { DeferrableRead, deferred, isAbandonment } from '../store/cold-reads.ts';
import { statePrefix } from '../store/keys.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import type { Activations } from './activations.ts';
import type { ActorKind } from './actor.ts';
import { deadlinePassed } from './codes.ts';
import { ledElsewhere } from './commands.ts';
import type { EngineReports } from './engine.ts';
import { CommittedView } from './reader.ts';
import type { ShardLog } from './log.ts';
import type { QueryRequest, Settle } from './request.ts';
import { shardOf } from './shard.ts';
import type { ShardTable } from './shard-state.ts';
import type { TurnGuard } from './turn-guard.ts';

export interface QueriesOptions {
  readonly activations: Activations;
  readonly guard: TurnGuard;
  readonly shards: ShardTable;
  readonly log: Pick<ShardLog, 'appliedTimeMs'>;
  readonly store: ReadableStore;
  readonly clock: Clock;
  readonly limits: { readonly turnRowsReadMax: number; readonly askTimeoutMs: number };
  readonly reports: Pick<EngineReports, 'bug'>;
  readonly fatal: (error: unknown) => void;
}

export class Queries {
  readonly #o: QueriesOptions;

  constructor(options: QueriesOptions) {
    this.#o = options;
  }

  ask(request: QueryRequest, settle: Settle): void {
    const { kind, key, local } = request;
    const { activations, shards, clock, limits } = this.#o;
    let actorKind: ActorKind;
    try {
      actorKind = activations.kindOf(kind, key);
    } catch (error) {
      settle({ ok: false, error: errorData(error) });
      return;
    }
    const shard = shardOf(kind, key, shards.count);
    const run = (): unknown => this.#run(actorKind, shard, request);
    // All that was committed by then is in the answer.
    if (local === true) return this.#answer(request, run, settle, this.#o.log.appliedTimeMs(shard));
    const state = shards.find(shard);
    if (state === undefined) return settle(ledElsewhere);
    const read = new DeferrableRead(key);
    const attempt = (): void => this.#answer(request, () => read.attempt(run, retry), settle);
    const deadlineMs = clock.monotonicMs() + limits.askTimeoutMs;
    const retry = (): void => {
      // The confirmation also covers a later state. But the rows of a shard that was lost meanwhile may be deleted or replaced.
      if (!state.isServed) settle(ledElsewhere);
      else if (clock.monotonicMs() > deadlineMs) settle({ ok: false, error: deadlinePassed().data });
      else attempt();
    };
    state.confirm((isLeader) => {
      if (isLeader) attempt();
      else settle(ledElsewhere);
    });
  }

  #run(actorKind: ActorKind, shard: ShardId, { kind, key, query, principal }: QueryRequest): unknown {
    const { store, clock, limits, guard } = this.#o;
    const view = new CommittedView({
      kind: actorKind,
      key,
      prefix: statePrefix(shard, kind, key),
      store,
      time: timeRangeOf(clock),
      principal,
      rowsReadMax: limits.turnRowsReadMax,
    });
    return guard.run({ kind: actorKind, key, role: 'query', message: query }, () => actorKind.query(view, query));
  }

  #answer({ kind, query }: QueryRequest, run: () => unknown, settle: Settle, asOfMs?: number): void {
    const { reports, fatal } = this.#o;
    try {
      const answer = run();
      if (answer === deferred) return;
      settle(asOfMs === undefined ? { ok: true, answer } : { ok: true, answer, asOfMs });
    } catch (error) {
      // A local query can be part of another read.
      if (isAbandonment(error)) throw error;
      if (error instanceof InvariantError) return fatal(error);
      const data = errorData(error);
      if (data.code === 'internal') reports.bug(`${kind} ${query.kind}`, error);
      settle({ ok: false, error: data });
    }
  }
}

/**
 * Runs a standby's probe rounds, one after another.
 *
 *     round: ask the leader of every shard ─> ask again where notices were pending, or no leader answered ─> complete
 *
 * Guarantees: when a round is complete, every notice that was pending at its start has taken effect in its target shard, and its
 * indexes cover every entry that was committed before its start. A round has no deadline: while a shard has no leader or a notice
 * is stuck, it stays open.
 */
import { groupCount } from '../../runtime/actor/shard.ts';
import type { Clock } from '../../runtime/base/clock.ts';
import { OperationError } from '../../runtime/base/errors.ts';
import { type NodeId, type ShardId, shardId } from '../../runtime/base/ids.ts';
import { backoffMs } from '../../runtime/base/waiting.ts';
import type { PeerCalls } from '../rpc/peer-calls.ts';
import { kind } from '../rpc/wire.ts';
import { decodePositions, encodeProbes, type PendingNotices, type ShardPosition } from './probe-wire.ts';

export interface Round {
  /** By this node's wall clock. */
  readonly startedMs: number;
  /** By shard, the metadata shard last. */
  readonly indexes: readonly number[];
}

export interface ProbeRoundsOptions {
  readonly clock: Clock;
  readonly shardCount: number;
  readonly calls: Pick<PeerCalls, 'call' | 'isLinked'>;
  readonly leaderOf: (shard: ShardId) => NodeId | null;
  /** Reports each answer, also those of a round that never completes. */
  readonly answered: (position: ShardPosition) => void;
  readonly completed: (round: Round) => void;
  readonly malformed: (from: NodeId, error: OperationError) => void;
}

/** Each round costs every leader one leadership confirmation per shard. */
const roundEveryMs = 500;
const retryMs = { min: 50, max: 1_000 } as const;
const answerMsMax = 3_000;

export class ProbeRounds {
  readonly #o: ProbeRoundsOptions;
  /** The shards that the current round waits for. Null: no leader has answered yet. */
  readonly #open = new Map<ShardId, PendingNotices | null>();
  #round = { startedMs: 0, monotonicMs: 0, indexes: [] as number[] };
  #isStopped = false;
  #cancel: () => void = () => undefined;

  constructor(options: ProbeRoundsOptions) {
    this.#o = options;
    this.#begin();
  }

  /** The shards whose undelivered notices keep the current round open. */
  get shardsWithNotices(): number {
    return [...this.#open.values()].filter((pending) => pending !== null).length;
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  #begin(): void {
    const { clock, shardCount } = this.#o;
    const indexes = Array.from({ length: groupCount(shardCount) }, () => 0);
    this.#round = { startedMs: clock.nowMs(), monotonicMs: clock.monotonicMs(), indexes };
    for (const shard of indexes.keys()) this.#open.set(shardId(shard), null);
    this.#probe(retryMs.min);
  }

  #probe(nextRetryMs: number): void {
    const { calls, leaderOf } = this.#o;
    const byLeader = Map.groupBy(this.#open.keys(), leaderOf);
    let unanswered = byLeader.size + 1;
    const finishOne = (): void => {
      if (--unanswered === 0 && !this.#isStopped) this.#continue(nextRetryMs);
    };
    for (const [leader, shards] of byLeader) {
      if (leader === null || !calls.isLinked(leader)) {
        finishOne();
        continue;
      }
      const probes = encodeProbes(shards.map((shard) => ({ shard, awaited: this.#open.get(shard) ?? null })));
      calls.call(leader, kind.standbyProbe, [probes], { timeoutMs: answerMsMax, isPatient: false }, (ending) => {
        if (ending.kind === 'answered' && ending.value.outcome.ok) this.#take(leader, ending.value.outcome.answer);
        finishOne();
      });
    }
    finishOne();
  }

  #take(from: NodeId, answer: unknown): void {
    if (this.#isStopped) return;
    try {
      for (const position of decodePositions(answer, this.#o.shardCount)) {
        const { shard, index, pending } = position;
        if (!this.#open.has(shard)) continue;
        this.#round.indexes[shard] = index;
        if (pending.length === 0) this.#open.delete(shard);
        else this.#open.set(shard, pending);
        this.#o.answered(position);
      }
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      this.#o.malformed(from, error);
    }
  }

  #continue(waitMs: number): void {
    const { clock, completed } = this.#o;
    if (this.#open.size > 0) {
      this.#cancel = clock.after(waitMs, () => this.#probe(backoffMs(waitMs, 1, retryMs.max)));
      return;
    }
    const { startedMs, monotonicMs, indexes } = this.#round;
    completed({ startedMs, indexes });
    this.#cancel = clock.after(Math.max(0, monotonicMs + roundEveryMs - clock.monotonicMs()), () => this.#begin());
  }
}

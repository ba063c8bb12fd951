/**
 * Proves how current this node's replicas are, so that a query can be answered without a confirmation by a majority.
 *
 * The node asks its peers where their logs end, for all shards in one call. An entry that was committed before the question
 * was sent is in the logs of a majority of the voters. So a replica that has applied as much as any majority reported holds
 * everything that was committed before the question.
 *
 * Guarantees: an age is an upper bound, measured on this node's monotonic clock. It needs no leader and no lease, and it keeps
 * growing while a majority is out of reach or the replica lags.
 * Leaves to others: answering the query (`shard-router.ts`).
 */
import { recentMsMax } from '../../runtime/actor/read-recent.ts';
import type { Clock } from '../../runtime/base/clock.ts';
import { OperationError } from '../../runtime/base/errors.ts';
import { type NodeId, type ShardId, shardId } from '../../runtime/base/ids.ts';
import { FrameFields } from './frame-fields.ts';
import type { PeerCalls, ReceivedCall } from './peer-calls.ts';
import { kind, type PeerAnswer } from './wire.ts';

/** The facts about one local replica that its age depends on. */
export interface ReplicaPosition {
  /** The end of the log. Null if the log may lack entries that this node once acknowledged. */
  readonly lastIndex: number | null;
  /** Null if the replica has no readable state. */
  readonly appliedIndex: number | null;
  /** Null while the latest change of the members is not applied. */
  readonly voters: readonly NodeId[] | null;
}

export interface ReplicaAgesOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly calls: PeerCalls;
  /** The number of Raft groups, including the metadata shard. */
  readonly shards: number;
  readonly positionOf: (shard: ShardId) => ReplicaPosition;
  /** The peers that are linked and alive. */
  readonly peers: () => readonly NodeId[];
}

/** `never`: some node may not know the call. `onDemand`: only after `wanted`, or under load. `always`: the cluster spans regions. */
export type Polling = 'never' | 'onDemand' | 'always';

const pollEveryMs = 200;
const pollOnDemandForMs = 60_000;
/** Polling one peer costs about as much as confirming this many queries a second. Above that, `recent` queries use the replicas. */
export const busyKeysPerPeer = 10;
const countMs = 1_000;
const keysMax = 10_000;
export const busyForMs = 5_000;
/** A busy replica is always behind the latest report, so the earlier ones are needed too. */
const reportsKept = recentMsMax / pollEveryMs + 1;
/** Stands for a null `lastIndex` in a report. */
const noLog = -1;

interface Report {
  readonly askedMs: number;
  /** Both are indexed by shard. */
  readonly lastIndexes: readonly number[];
  readonly isReadable: Uint8Array;
}

export class ReplicaAges {
  readonly #o: ReplicaAgesOptions;
  /** Newest first. */
  readonly #reports = new Map<NodeId, readonly Report[]>();
  /** When another node last announced a change in the shard. */
  readonly #changedMs = new Map<ShardId, number>();
  #allChangedMs = Number.NEGATIVE_INFINITY;
  #polling: Polling = 'never';
  #wantedUntilMs = Number.NEGATIVE_INFINITY;
  /** The actors that `recent` queries have read since `#countedSinceMs`. */
  readonly #keys = new Set<string>();
  #countedSinceMs = Number.NEGATIVE_INFINITY;
  #keysNeeded = 0;
  #busyUntilMs = Number.NEGATIVE_INFINITY;
  #cancelPoll: (() => void) | null = null;
  /** The questions of peers that wait for the next poll. A report may be later than its question, but never earlier. */
  readonly #unanswered: ReceivedCall['reply'][] = [];
  #isStopped = false;

  constructor(options: ReplicaAgesOptions) {
    this.#o = options;
    options.calls.serve(kind.logPositions, ({ reply }) => {
      // A report reads every group. Under load, the one of the next poll serves all peers, in the same message as the question.
      const isBusy = this.#polling === 'onDemand' && options.clock.monotonicMs() < this.#busyUntilMs;
      if (isBusy && this.#cancelPoll !== null) this.#unanswered.push(reply);
      else reply(answerOf(this.#ownReport()));
    });
  }

  setPolling(polling: Polling): void {
    if (this.#isStopped) return;
    this.#polling = polling;
    if (this.#cancelPoll === null) this.#poll();
  }

  /** Asks the peers once, unless they are polled anyway. */
  pollOnce(): void {
    if (this.#polling !== 'never' && this.#cancelPoll === null)
      this.#ask(this.#o.clock.monotonicMs(), this.#ownReport());
  }

  /** Keeps the ages up to date for a while, because a client reads them. */
  wanted(): void {
    this.#wantedUntilMs = this.#o.clock.monotonicMs() + pollOnDemandForMs;
    if (this.#cancelPoll === null) this.#poll();
  }

  /**
   * Counts a `recent` query. Returns false if it should be confirmed instead: within one region, that is the case for an actor that
   * was just read, because the edges cache only confirmed answers.
   */
  queried(key: string): boolean {
    if (this.#polling !== 'onDemand') return true;
    const nowMs = this.#o.clock.monotonicMs();
    if (nowMs - this.#countedSinceMs >= countMs || this.#keys.size >= keysMax) {
      this.#keys.clear();
      this.#countedSinceMs = nowMs;
      this.#keysNeeded = busyKeysPerPeer * this.#o.peers().length;
    }
    if (this.#keys.has(key)) return false;
    if (this.#keys.add(key).size !== this.#keysNeeded) return true;
    this.#busyUntilMs = nowMs + busyForMs;
    if (this.#cancelPoll === null) this.#poll();
    return true;
  }

  stop(): void {
    this.#isStopped = true;
    this.#polling = 'never';
    this.#cancelPoll?.();
  }

  /**
   * Keeps the replica from answering `recent` queries until it has the change, so that a client reads its own write.
   * @param shard null: any shard may have changed
   */
  changed(shard: ShardId | null): void {
    const nowMs = this.#o.clock.monotonicMs();
    if (shard === null) this.#allChangedMs = nowMs;
    else this.#changedMs.set(shard, nowMs);
  }

  /** Returns a time within which the replica was complete, or null if none is known. */
  ageMs(shard: ShardId): number | null {
    const nowMs = this.#o.clock.monotonicMs();
    const completeMs = this.#completeMs(shard, nowMs);
    return completeMs === null ? null : nowMs - completeMs;
  }

  /** Returns the replica's age if it may answer a `recent` query, or null. Within one region, it may only under load. */
  recentAgeMs(shard: ShardId): number | null {
    const nowMs = this.#o.clock.monotonicMs();
    if (this.#polling !== 'always' && nowMs >= this.#busyUntilMs) return null;
    const completeMs = this.#completeMs(shard, nowMs);
    if (completeMs === null || nowMs - completeMs > recentMsMax) return null;
    const changedMs = Math.max(this.#allChangedMs, this.#changedMs.get(shard) ?? Number.NEGATIVE_INFINITY);
    return completeMs > changedMs ? nowMs - completeMs : null;
  }

  /** Returns the peers whose latest report shows a readable replica of the shard. */
  holders(shard: ShardId): NodeId[] {
    return [...this.#reports]
      .filter(([node, [latest]]) => node !== this.#o.self && latest?.isReadable[shard] === 1)
      .map(([node]) => node);
  }

  /** Returns the latest moment at which the replica is proven to have had every committed entry. */
  #completeMs(shard: ShardId, nowMs: number): number | null {
    const { lastIndex, appliedIndex, voters } = this.#o.positionOf(shard);
    // Applied members suffice: the next entry is committed by a majority of them, or of members that differ by one node.
    if (appliedIndex === null || voters === null) return null;
    const isCovered = (index: number): boolean => index !== noLog && index <= appliedIndex;
    const times = voters.flatMap((voter) => {
      if (voter === this.#o.self && isCovered(lastIndex ?? noLog)) return [nowMs];
      return this.#reports.get(voter)?.find(({ lastIndexes }) => isCovered(lastIndexes[shard] ?? noLog))?.askedMs ?? [];
    });
    return times.sort((a, b) => b - a)[Math.floor(voters.length / 2)] ?? null;
  }

  #poll(): void {
    const { clock } = this.#o;
    const askedMs = clock.monotonicMs();
    this.#cancelPoll = null;
    const isWanted = askedMs < Math.max(this.#wantedUntilMs, this.#busyUntilMs);
    const isDue = this.#polling === 'always' || (this.#polling === 'onDemand' && isWanted);
    if (!isDue && this.#unanswered.length === 0) return;
    const own = this.#ownReport();
    for (const reply of this.#unanswered.splice(0)) reply(answerOf(own));
    if (!isDue) return;
    this.#cancelPoll = clock.after(pollEveryMs, () => this.#poll());
    this.#ask(askedMs, own);
  }

  #ask(askedMs: number, own: Omit<Report, 'askedMs'>): void {
    const { self, calls, peers, shards } = this.#o;
    this.#keep(self, { askedMs, ...own });
    for (const peer of peers()) {
      calls.call(peer, kind.logPositions, [], { timeoutMs: recentMsMax, isPatient: false }, (ending) => {
        if (ending.kind !== 'answered' || !ending.value.outcome.ok) return;
        const report = decodeReport(ending.value.outcome.answer, shards);
        if (report !== null) this.#keep(peer, { askedMs, ...report });
      });
    }
  }

  #keep(node: NodeId, report: Report): void {
    this.#reports.set(node, [report, ...(this.#reports.get(node) ?? [])].slice(0, reportsKept));
  }

  #ownReport(): Omit<Report, 'askedMs'> {
    const { shards, positionOf } = this.#o;
    const lastIndexes: number[] = [];
    const isReadable = new Uint8Array(shards);
    for (let shard = 0; shard < shards; shard++) {
      const { lastIndex, appliedIndex } = positionOf(shardId(shard));
      lastIndexes.push(lastIndex ?? noLog);
      if (appliedIndex !== null) isReadable[shard] = 1;
    }
    return { lastIndexes, isReadable };
  }
}

function answerOf({ lastIndexes, isReadable }: Omit<Report, 'askedMs'>): PeerAnswer {
  return { outcome: { ok: true, answer: [lastIndexes, isReadable] }, hint: null, doubt: 'none' };
}

/** Returns null for a malformed report, which proves nothing. */
function decodeReport(answer: unknown, shards: number): Omit<Report, 'askedMs'> | null {
  try {
    const fields = new FrameFields(answer);
    const lastIndexes = fields.list('lastIndexes', shards);
    const isReadable = fields.bytes('isReadable', shards);
    const isIndex = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= noLog;
    return lastIndexes.every(isIndex) ? { lastIndexes, isReadable } : null;
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    return null;
  }
}

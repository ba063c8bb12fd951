/**
 * Cluster-wide lists of actors, events and dead letters: each node reports on the shards that it serves.
 *
 *     inspect(topic) --> every live node but the standbys, and any that still leads --> merged, each shard from one node
 *
 * Guarantees: lists that must be complete (`actors`, dead letters) fail with a transient error if a shard is missing. `events`
 * and `findEvents` return a partial result unless `isWhole` is set. "Not found" is reported only when all shards have answered.
 * Leaves to others: topics about a single node.
 */
import type { Clock } from '../../runtime/base/clock.ts';
import { OperationError } from '../../runtime/base/errors.ts';
import { type NodeId, type ShardId, shardId } from '../../runtime/base/ids.ts';
import { sleep } from '../../runtime/base/waiting.ts';
import { pack, unpack } from '../../runtime/codec/codec.ts';
import { CorruptRowError } from '../../runtime/codec/row.ts';
import { listIncomplete, notReached, outcomeUnknown, topicUnknown } from './codes.ts';
import { FrameFields } from './frame-fields.ts';
import type { Wait } from './in-flight-calls.ts';
import { type Gathered, gathered, gatheredAs, type Share, withinMsOf } from './merging.ts';
import { type PeerCalls, type ReceivedCall, refusal } from './peer-calls.ts';
import { kind } from './wire.ts';

export type Inspect = (topic: string, argument: unknown) => Promise<unknown>;

export interface ScatterGatherOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly calls: PeerCalls;
  readonly shardCount: number;
  readonly serves: (shard: ShardId) => boolean;
  readonly leaderOf: (shard: ShardId) => NodeId | null;
  readonly isAlive: (node: NodeId) => boolean;
  /** A standby has nothing to report once it leads no shard, and may be far away. Default: there is none. */
  readonly isStandby?: (node: NodeId) => boolean;
  /** All others that are in the cluster. */
  readonly members: () => readonly NodeId[];
  /** Of this node alone. */
  readonly inspectHere: Inspect;
  /** Topics that peers may ask of this node beside those that are gathered, e.g. for a status of all nodes. */
  readonly alsoAsked: ReadonlySet<string>;
}

/** For the way there and back, and for what is soon done. */
const nodeMsMax = 5_000;
/** A takeover takes half a second: whoever lists something need not hear of it. */
const againAfterMs = 250;
const tries = 8;
/** Tries that each wait for a node in vain would outlast whoever asks. */
const againMsMax = 8_000;
/** A suspect that still leads may be well, and is asked; if it is dead, nothing but the time would end the wait. */
const waitForSuspect: Wait = { timeoutMs: 250, isPatient: false };
const topicCharactersMax = 64;
const argumentBytesMax = 64 * 1024;

/** Done by whoever serves the shard that the argument names. */
const atLeader: ReadonlySet<string> = new Set([
  'retryDeadLetter',
  'dropDeadLetter',
  'objectStep',
  'indexRequest',
  'actorSize',
  'actorPage',
  'pauseActor',
  'resumeActor',
  'cancelWork',
]);

export class ScatterGather {
  readonly #o: ScatterGatherOptions;

  constructor(options: ScatterGatherOptions) {
    this.#o = options;
    options.calls.serve(kind.inspect, (call) => this.#serve(call));
  }

  /** As `CoreTarget.inspect`, of the whole cluster where the topic is about actors. */
  async inspect(topic: string, argument: unknown): Promise<unknown> {
    const how = gatheredAs(topic, argument);
    if (how !== undefined) return await this.#gatherAgain(topic, argument, how);
    if (atLeader.has(topic)) return await this.#atLeader(topic, argument);
    return await this.#o.inspectHere(topic, argument);
  }

  /** What one node answers. @throws {OperationError} what it refused; `notReached` */
  async inspectAt(node: NodeId, topic: string, argument: unknown): Promise<unknown> {
    if (node === this.#o.self) return await this.#o.inspectHere(topic, argument);
    const answer = await this.#ask(node, topic, argument);
    if (answer === null) throw notReached();
    return answer.value;
  }

  async #gatherAgain(topic: string, argument: unknown, how: Gathered): Promise<unknown> {
    const { clock } = this.#o;
    const untilMs = clock.monotonicMs() + againMsMax;
    // While leaders are being balanced, every try can lack a shard, so a later one only has to fill the gaps.
    const tellers = new Map<number, Share>();
    for (let left = tries - 1; ; left--) {
      try {
        return await this.#gather(topic, argument, how, tellers);
      } catch (error) {
        // Shards are between two leaders; it is said only when they stay there.
        const isIncomplete = error instanceof OperationError && error.code === 'listIncomplete';
        // A search may have taken long.
        if (!isIncomplete || left === 0 || clock.monotonicMs() > untilMs || how.needsAll === 'ifNothing') throw error;
        await sleep(clock, againAfterMs);
      }
    }
  }

  /** @param tellers the answer that counts for each shard. It has those of earlier tries, and gets those of this one */
  async #gather(topic: string, argument: unknown, how: Gathered, tellers: Map<number, Share>): Promise<unknown> {
    const { self, members, isAlive, calls, shardCount, leaderOf } = this.#o;
    const mayLead = (node: NodeId): boolean => isAlive(node) && this.#o.isStandby?.(node) !== true;
    const asked = members().filter((member) => calls.isLinked(member) && (mayLead(member) || this.#leadsAny(member)));
    const failures: OperationError[] = [];
    const here = this.#share(topic, argument).then(
      (told): Share => ({ node: self, ...told }),
      (error: unknown) => {
        if (how.needsAll !== 'ifNothing' || !(error instanceof OperationError) || !error.transient) throw error;
        failures.push(error);
        return null;
      },
    );
    const there = asked.map(async (node): Promise<Share | null> => {
      // Where a share may be left out, one that was given up early would be missing without a word.
      const isSuspect = !isAlive(node);
      const wait = isSuspect ? waitForSuspect : waitFor(argument, how.needsAll === 'ifNothing');
      const answer = await this.#ask(node, topic, argument, wait).catch((error: unknown) => {
        // One that is too old, or full, or on its way out has not told: what that means is decided below.
        if (!(error instanceof OperationError)) throw error;
        return null;
      });
      if (answer === null || !Array.isArray(answer.value)) return null;
      // A suspect may not have heard yet that it was deposed.
      const shards = isSuspect
        ? new Set([...answer.shards].filter((shard) => leaderOf(shardId(shard)) === node))
        : answer.shards;
      return { node, shards, value: answer.value };
    });
    const all = await Promise.all([here, ...there]);
    const shares = all.filter((share) => share !== null);
    for (const [shard, share] of this.#tellers(shares)) tellers.set(shard, share);
    const isFrom = (share: Share, shard: number): boolean => tellers.get(shard) === share;
    const merged = how.merge({ shares: [...new Set([...shares, ...tellers.values()])], isFrom, argument, shardCount });
    if (how.needsAll === 'ifNothing' && merged.length > 0) return merged;
    if (failures[0] !== undefined) throw failures[0];
    if (tellers.size < shardCount) {
      const silent = asked.filter((node) => !shares.some((share) => share.node === node));
      const who = silent.length === 0 ? '' : ` (${silent.join(', ')} did not answer)`;
      throw listIncomplete(`${shardCount - tellers.size} of ${shardCount} shards have no reachable leader${who}`);
    }
    return merged;
  }

  #leadsAny(node: NodeId): boolean {
    const { shardCount, leaderOf } = this.#o;
    for (let shard = 0; shard < shardCount; shard++) if (leaderOf(shardId(shard)) === node) return true;
    return false;
  }

  /** Whom to believe of each shard: its leader as far as known, else anybody who says that he serves it. */
  #tellers(shares: readonly Share[]): ReadonlyMap<number, Share> {
    const tellers = new Map<number, Share>();
    for (const share of shares) {
      for (const shard of share.shards) {
        if (!tellers.has(shard) || this.#o.leaderOf(shardId(shard)) === share.node) tellers.set(shard, share);
      }
    }
    return tellers;
  }

  /** This node's own: of the shards that it serves before and after it has read them. */
  async #share(topic: string, argument: unknown): Promise<Omit<Share, 'node'>> {
    const { shardCount, serves, inspectHere } = this.#o;
    const before: number[] = [];
    for (let shard = 0; shard < shardCount; shard++) if (serves(shardId(shard))) before.push(shard);
    const value = (await inspectHere(topic, { ...(argument as object), shards: before })) as readonly unknown[];
    return { shards: new Set(before.filter((shard) => serves(shardId(shard)))), value };
  }

  async #atLeader(topic: string, argument: unknown): Promise<unknown> {
    const { serves, leaderOf, self, inspectHere, calls, isAlive } = this.#o;
    const shard = (argument as { readonly shard?: unknown } | null)?.shard;
    const isShard = typeof shard === 'number' && Number.isInteger(shard) && shard >= 0 && shard < this.#o.shardCount;
    // What is wrong with it is said by whoever reads it.
    if (!isShard || serves(shardId(shard))) return await inspectHere(topic, argument);
    const leader = leaderOf(shardId(shard));
    if (leader === null || leader === self || !calls.isLinked(leader) || !isAlive(leader)) throw notReached();
    const answer = await this.#ask(leader, topic, argument);
    if (answer === null) throw outcomeUnknown();
    return answer.value;
  }

  /** Null: no answer came. @throws {OperationError} what the node refused */
  #ask(
    node: NodeId,
    topic: string,
    argument: unknown,
    wait = waitFor(argument, true),
  ): Promise<(Omit<Share, 'node' | 'value'> & { value: unknown }) | null> {
    return new Promise((resolve, reject) => {
      this.#o.calls.call(node, kind.inspect, [topic, pack(argument)], wait, (ending) => {
        if (ending.kind !== 'answered') return resolve(null);
        const { outcome } = ending.value;
        if (!outcome.ok) return reject(new OperationError(outcome.error));
        resolve(shareOf(outcome.answer, this.#o.shardCount));
      });
    });
  }

  #serve({ fields, reply }: ReceivedCall): void {
    const topic = fields.text('topic', topicCharactersMax);
    const argument = unpacked(fields.bytes('argument', argumentBytesMax));
    const isGathered = gathered.has(topic);
    if (!isGathered && !atLeader.has(topic) && !this.#o.alsoAsked.has(topic)) throw topicUnknown(topic);
    const told = isGathered
      ? this.#share(topic, argument)
      : this.#o.inspectHere(topic, argument).then((value) => ({ shards: new Set<number>(), value }));
    told.then(
      // As bytes: however it is nested, it is for whoever reads it.
      ({ shards, value }) => {
        const answer = [[...shards], pack(value)];
        reply({ outcome: { ok: true, answer }, hint: null, doubt: 'none' }, 'bulk');
      },
      (error: unknown) => {
        reply(refusal(error));
        // A bug, which must not pass unseen. A bad place of the disk is none.
        if (!(error instanceof OperationError || error instanceof CorruptRowError)) throw error;
      },
    );
  }
}

function waitFor(argument: unknown, isPatient: boolean): Wait {
  return { timeoutMs: nodeMsMax + withinMsOf(argument), isPatient };
}

function unpacked(bytes: Uint8Array): unknown {
  try {
    return unpack(bytes);
  } catch {
    // A broken peer: whoever reads it finds nothing in it.
    return null;
  }
}

/** Null where a broken peer answered. */
function shareOf(answer: unknown, shardCount: number): { shards: ReadonlySet<number>; value: unknown } | null {
  try {
    const fields = new FrameFields(answer);
    const shards = fields
      .list('shards', shardCount)
      .map((shard) => new FrameFields([shard]).count('shard', shardCount - 1));
    return { shards: new Set(shards), value: unpacked(fields.bytes('value', Number.MAX_SAFE_INTEGER)) };
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    return null;
  }
}

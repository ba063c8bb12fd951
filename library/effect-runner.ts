/**
 * Runs the effects of the actors that this node leads. `effect-rows.ts` is the actor's side.
 *
 * Guarantees:
 * - A function starts only after its claim is committed, and its signal is aborted before the lease of that claim expires.
 * - Each effect has its own slots. An attempt keeps one until its outcome is stored, so nothing else queues in memory.
 * - An attempt continues when leadership moves, and reports to the new leader.
 */
import { type Asked, MetadataClient } from '../cluster/membership/metadata-client.ts';
import type { Engine } from '../runtime/actor/engine.ts';
import { shardOf } from '../runtime/actor/shard.ts';
import type { Clock } from '../runtime/base/clock.ts';
import { type ErrorData, errorData, fallback, OperationError } from '../runtime/base/errors.ts';
import { type NodeId, type ShardId, shardId } from '../runtime/base/ids.ts';
import { InvariantError } from '../runtime/base/invariant.ts';
import type { Random } from '../runtime/base/random.ts';
import { abortAtDeadline, backoffMs, sleep, waitAtMost } from '../runtime/base/waiting.ts';
import type { Logger } from '../runtime/observe/logger.ts';
import type { ReadableStore } from '../runtime/store/layered-store.ts';
import type { ActorKind, Effect } from './actor-types.ts';
import { effectFailed, effectInterrupted, effectTimedOut, nodeClosed } from './codes.ts';
import {
  type EffectGrant,
  type EffectMessage,
  type EffectOutcome,
  type EffectStep,
  ownOptionsOf,
} from './effect-rows.ts';
import { ActorError, actorErrorOf } from './errors.ts';
import { applicationError, describeThrown } from './handler-turn.ts';
import { LimitPermits, type Permit } from './limit-permits.ts';
import { type ReadyEffect, ReadyEffects } from './ready-effects.ts';
import { decodeValue, encodeValue } from './values.ts';

export interface EffectRunnerOptions {
  readonly kinds: readonly ActorKind[];
  readonly node: NodeId;
  readonly engine: Pick<Engine, 'watchAnnounced' | 'watchServed' | 'isPaused'>;
  readonly router: Asked;
  readonly store: ReadableStore;
  readonly shardCount: number;
  readonly serves: (shard: ShardId) => boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Pick<Logger, 'warn' | 'error'>;
  readonly fatal: (error: unknown) => void;
  /** Lets the simulator discard a result, so that the effect is repeated. */
  readonly losesResult?: () => boolean;
}

/** One effect of one kind. */
interface Queue {
  readonly kind: string;
  readonly name: string;
  readonly effect: Effect;
  readonly ready: ReadyEffects;
  /** Null for an effect without a limit. */
  readonly permits: LimitPermits | null;
  /** The IDs that have a slot. */
  readonly active: Set<string>;
  /** The slots that are offered to the handlers of outcomes. */
  offered: number;
  isScheduled: boolean;
  warnedMs: number;
}

interface Job extends ReadyEffect {
  readonly queue: Queue;
  /** Set if the turn that started the effect has claimed it. */
  readonly claimed?: Claim;
}

interface Claim {
  readonly sentMs: number;
  readonly grant: EffectGrant | null;
}

const defaults = { timeoutMs: 30_000, attemptsMax: 25, backoffMs: 1_000, backoffMsMax: 600_000, concurrency: 16 };
/** A lease is longer than the attempt by the times for its claim and its report. */
const claimMs = 2_000;
const reportMs = 3_000;
/** A function that ends the process must not do so without limit. */
const interruptionsMax = 20;
const refusedRetryMs = 1_000;
/** An index that is built after a restore announces nothing. */
const sweepEveryMs = 10_000;
const checksAtOnce = 64;
const warnEveryMs = 10_000;
/** Together below the time that `node-run.ts` gives a service to stop. */
const stopping = { finishMs: 3_000, releaseMs: 1_500 };

export class EffectRunner {
  readonly #o: EffectRunnerOptions;
  readonly #client: MetadataClient;
  readonly #queues: Queue[] = [];
  readonly #jobs = new Set<Promise<void>>();
  readonly #abort = new AbortController();
  readonly #unwatch: (() => void)[] = [];
  #cancelSweep: (() => void) | undefined;
  #isStopping = false;

  constructor(options: EffectRunnerOptions) {
    const { engine, store, serves, shardCount } = options;
    this.#o = options;
    this.#client = new MetadataClient(options.router, options.node, options.random);

    for (const { name: kind, effects } of options.kinds) {
      if (effects === undefined) continue;

      const queues = Object.entries(effects).map(([name, effect]): Queue => {
        const ready = new ReadyEffects(store, serves, kind, name);
        const permits = this.#permitsOf(kind, name, effect);
        return {
          kind,
          name,
          effect,
          ready,
          permits,
          active: new Set(),
          offered: 0,
          isScheduled: false,
          warnedMs: -Infinity,
        };
      });
      this.#queues.push(...queues);
      this.#unwatch.push(engine.watchAnnounced(kind, (key) => this.#check(queues, shardOf(kind, key, shardCount)), 0));
    }
    this.#unwatch.push(engine.watchServed((shard) => this.#check(this.#queues, shard)));
    this.#sweep();
  }

  /** Starts no further attempt, and no longer counts transient errors as failures. */
  drain(): void {
    this.#isStopping = true;
    void this.#drainPermits();
  }

  /** Lets the running attempts finish for a moment. Then aborts them, and gives their leases back. */
  async stop(): Promise<void> {
    this.drain();
    await waitAtMost(this.#o.clock, stopping.finishMs, Promise.all(this.#jobs));
    this.abort();
    const released = this.#jobsEnded().then(() => this.#drainPermits());
    await waitAtMost(this.#o.clock, stopping.releaseMs, released);
  }

  /** The end of a job can start another. */
  async #jobsEnded(): Promise<void> {
    while (this.#jobs.size > 0) await Promise.all(this.#jobs);
  }

  abort(): void {
    this.drain();
    this.#cancelSweep?.();
    for (const unwatch of this.#unwatch.splice(0)) unwatch();
    this.#abort.abort(actorErrorOf(nodeClosed()));
  }

  #permitsOf(kind: string, name: string, { limit, timeoutMs = defaults.timeoutMs }: Effect): LimitPermits | null {
    if (limit?.running === undefined && limit?.perSecond === undefined) return null;
    return new LimitPermits({ ...this.#o, kind, name, limit: { ...limit }, timeoutMs, client: this.#client });
  }

  async #drainPermits(): Promise<void> {
    await Promise.all(this.#queues.flatMap(({ permits }) => (permits === null ? [] : [permits.drain()])));
  }

  #sweep(): void {
    const { shardCount, clock } = this.#o;
    for (let shard = 0; shard < shardCount; shard++) this.#check(this.#queues, shardId(shard));
    this.#cancelSweep = clock.after(sweepEveryMs, () => this.#sweep());
  }

  #check(queues: readonly Queue[], shard: ShardId): void {
    for (const queue of queues) {
      queue.ready.changed(shard);
      this.#schedule(queue);
    }
  }

  #mayStart(queue: Queue): boolean {
    return !this.#isStopping && queue.ready.mayHaveMore && usedShareOf(queue) < 1;
  }

  #schedule(queue: Queue): void {
    if (queue.isScheduled || !this.#mayStart(queue)) return;

    const isPaused = (shard: ShardId, key: string): boolean =>
      this.#o.engine.isPaused(shard, { kind: queue.kind, key });
    queue.isScheduled = true;
    this.#o.clock.soon(() => {
      try {
        for (let left = checksAtOnce; left > 0 && this.#mayStart(queue); left--) {
          const found = queue.ready.next(queue.active, isPaused);
          if (found !== null) this.#start({ ...found, queue });
        }
      } catch (err) {
        if (err instanceof InvariantError) throw err;
        // The next sweep checks that shard again.
        this.#o.log.error({ err, kind: queue.kind, effect: queue.name }, 'could not read the pending effects');
      }
      queue.isScheduled = false;
      this.#schedule(queue);
    });
  }

  #start(job: Job): void {
    const { queue, id, actorKey } = job;
    queue.active.add(id);
    const work = queue.permits === null ? this.#work(job) : this.#workWithin(queue.permits, job);
    const ended: Promise<void> = work.catch(this.#o.fatal).then((isRemoved) => {
      this.#jobs.delete(ended);
      queue.active.delete(id);
      if (isRemoved === true) return this.#schedule(queue);
      // The effect may be ready again, and was skipped while it had a slot.
      this.#check([queue], shardOf(queue.kind, actorKey, this.#o.shardCount));
    });
    this.#jobs.add(ended);
  }

  /** The permit comes before the claim, so the wait uses up no lease and no attempt. */
  async #workWithin(permits: LimitPermits, job: Job): Promise<boolean | void> {
    const permit = await permits.take();
    if (permit !== null) return await this.#work(job, permit).finally(() => permit.end());
  }

  async #claim(job: Job): Promise<Claim> {
    const { clock, node } = this.#o;
    const sentMs = clock.monotonicMs();
    const grant = await this.#send(job, { step: 'claim', node, leaseMs: leaseMsOf(job.queue) }).catch(fallback(null));
    return { sentMs, grant };
  }

  /** Resolves with true if the effect has ended. */
  async #work(job: Job, permit?: Permit): Promise<boolean | void> {
    const { clock, losesResult } = this.#o;
    const { timeoutMs = defaults.timeoutMs } = job.queue.effect;
    const { sentMs, grant } = job.claimed ?? (await this.#claim(job));
    if (grant === null) {
      permit?.end();
      return this.#pause();
    }

    const { leaseId } = grant;
    const release = (): Promise<void> => this.#report(job, { step: 'retry', leaseId, delayMs: 0, error: null });
    const leftMs = Math.min(timeoutMs, sentMs + claimMs + timeoutMs - clock.monotonicMs());
    // After a slow claim, such as one during a failover, the attempt would time out through no fault of its own.
    if (leftMs < timeoutMs / 2 || this.#isStopping || permit?.start() === false) return release();

    const outcome = await this.#attempt(job, grant, leftMs);
    permit?.end();
    // A stop is not the fault of the effect.
    const isRepeated = 'error' in outcome ? this.#isStopping && outcome.error.transient : losesResult?.() === true;
    if (isRepeated) return release();

    const delayMs = 'error' in outcome ? this.#failed(job, grant, outcome.error) : null;
    if ('error' in outcome && delayMs !== null) {
      return this.#report(job, { step: 'retry', leaseId, delayMs, error: outcome.error });
    }

    // If the handler throws or is missing, the outcome must be kept without running the effect again.
    const end = { step: 'end', leaseId, outcome } as const;
    return await this.#end(job, { ...end, asNotice: false }).then(
      () => 'result' in outcome,
      () => this.#report(job, { ...end, asNotice: true }),
    );
  }

  async #end(job: Job, end: Extract<EffectStep, { step: 'end' }>): Promise<void> {
    const { clock, node } = this.#o;
    const queue = this.#queueToOffer(job, end.outcome);
    if (queue === undefined) return void (await this.#send(job, end));

    const sentMs = clock.monotonicMs();
    queue.offered++;
    try {
      const grant = await this.#send(job, { ...end, offer: { name: queue.name, node, leaseMs: leaseMsOf(queue) } });
      if (grant !== null) this.#start({ queue, actorKey: job.actorKey, id: grant.id!, claimed: { sentMs, grant } });
    } finally {
      queue.offered--;
      this.#schedule(queue);
    }
  }

  /** Offers take only half of the slots while other effects may be waiting, so that long chains cannot keep those out. */
  #queueToOffer({ queue: { kind, effect }, actorKey }: Job, outcome: EffectOutcome): Queue | undefined {
    const { serves, shardCount } = this.#o;
    const name = ownOptionsOf(effect).followedBy?.(outcome);
    if (name === undefined || this.#isStopping || !serves(shardOf(kind, actorKey, shardCount))) return undefined;

    const queue = this.#queues.find((each) => each.kind === kind && each.name === name);
    return queue?.permits === null && usedShareOf(queue) < (queue.ready.mayHaveMore ? 0.5 : 1) ? queue : undefined;
  }

  async #attempt({ queue, id, actorKey }: Job, grant: EffectGrant, leftMs: number): Promise<EffectOutcome> {
    const description = `effect "${queue.name}" of "${queue.kind}"`;
    if (grant.interruptions >= interruptionsMax)
      return { error: effectInterrupted(description, interruptionsMax).data };

    const run = async (signal: AbortSignal): Promise<unknown> =>
      await queue.effect.run(decodeValue(grant.input), {
        idempotencyKey: id,
        signal,
        attempt: grant.attempts,
        actorKey,
      });
    const late = (): ActorError => actorErrorOf(effectTimedOut(description, Math.ceil(leftMs)));
    try {
      const result = await abortAtDeadline(this.#o.clock, leftMs, run, late, this.#abort.signal);
      return { result: encodeValue(result, 'result') };
    } catch (thrown) {
      return { error: errorOf(description, thrown) };
    }
  }

  /** Logs a failed attempt. Returns the delay before the next one, or null if there is none. */
  #failed({ queue, id, actorKey }: Job, { failures, attempts }: EffectGrant, error: ErrorData): number | null {
    const { clock, random, log } = this.#o;
    const { kind, name, effect } = queue;
    const fields = {
      kind,
      key: actorKey,
      effect: name,
      idempotencyKey: id,
      attempt: attempts,
      code: error.code,
      reason: error.text,
    };
    if (!error.transient || failures + 1 >= (effect.attemptsMax ?? defaults.attemptsMax)) {
      const { isStep, failureText } = ownOptionsOf(effect);
      const text = failureText ?? 'an effect has failed permanently; see "ringpost dead-letters list"';
      log[isStep === true ? 'warn' : 'error'](fields, text);
      return null;
    }

    if (clock.monotonicMs() >= queue.warnedMs + warnEveryMs) {
      queue.warnedMs = clock.monotonicMs();
      log.warn(fields, 'an effect has failed, and will be retried');
    }

    const firstMs = effect.backoffMs ?? defaults.backoffMs;
    const delayMs = backoffMs(firstMs, failures, effect.backoffMsMax ?? Math.max(firstMs, defaults.backoffMsMax));
    // Up to a quarter less, so that effects which failed together do not return together.
    return Math.ceil(delayMs * (1 - random.bytes(1)[0]! / 1_024));
  }

  /** Repeats the step through an outage. If that fails, the lease expires and the effect runs again. */
  async #report(job: Job, step: EffectStep): Promise<void> {
    do {
      try {
        await this.#send(job, step);
        return;
      } catch (err) {
        if (!errorData(err).transient) return this.#o.log.error({ err }, 'could not store the outcome of an effect');
        await this.#pause();
      }
    } while (!this.#abort.signal.aborted);
  }

  #send({ queue: { kind, name }, actorKey, id }: Job, step: EffectStep): Promise<EffectGrant | null> {
    const message: EffectMessage = { kind: `effect ${name}`, name, id, ...step };
    return this.#client.ask({ kind, key: actorKey }, message);
  }

  #pause(): Promise<void> {
    return sleep(this.#o.clock, refusedRetryMs, this.#abort.signal).catch(() => undefined);
  }
}

const leaseMsOf = ({ effect }: Queue): number => claimMs + (effect.timeoutMs ?? defaults.timeoutMs) + reportMs;

const usedShareOf = ({ active, offered, effect }: Queue): number =>
  (active.size + offered) / (effect.concurrency ?? defaults.concurrency);

function errorOf(description: string, thrown: unknown): ErrorData {
  try {
    if (thrown instanceof OperationError) return thrown.data;
    if (thrown instanceof ActorError) return applicationError(thrown).data;

    // `fetch` gives the reason only in the cause.
    const cause = thrown instanceof Error && thrown.cause !== undefined ? ` (${describeThrown(thrown.cause)})` : '';
    return effectFailed(description, describeThrown(thrown) + cause).data;
  } catch {
    return effectFailed(description, 'a value that cannot be read').data;
  }
}

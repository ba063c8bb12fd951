/**
 * Takes the runs that the fan-out actors announce to their end, one batch at a time. It keeps nothing that another node would need.
 *
 * Runs take turns. Large ones share one lane, which waits for room before each batch, so that they never delay a small one. A run that
 * fails waits outside the lanes. If its error is permanent, its group goes to the held mail.
 */
import { errorData } from '../../../runtime/base/errors.ts';
import { backoffMs } from '../../../runtime/base/waiting.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import { type BatchContext, Batches, type RunRef, smallPostMax } from './batch.ts';
import { options } from './members.ts';
import { fanOuts } from './protocol.ts';

export interface RunnerOptions extends BatchContext {
  readonly log: Pick<Logger, 'warn'>;
  readonly awaitRoom: () => Promise<void>;
}

interface Job extends RunRef {
  isLarge: boolean;
  failures: number;
  permanentFailures: number;
}

interface Lane {
  readonly waiting: Job[];
  free: number;
}

const retryMs = { first: 200, max: 30_000 } as const;
/** An error that is not marked as transient can still pass, such as one of a node that is being upgraded. */
const permanentFailuresMax = 8;

export class FanOutRunner {
  readonly #o: RunnerOptions;
  readonly #batches: Batches;
  readonly #small: Lane = { waiting: [], free: 4 };
  readonly #large: Lane = { waiting: [], free: 1 };
  readonly #runIds = new Set<string>();
  /** The actors whose runs are being read. True if they must be read again. */
  readonly #listing = new Map<string, boolean>();
  #isStopped = false;

  constructor(runnerOptions: RunnerOptions) {
    this.#o = runnerOptions;
    this.#batches = new Batches(runnerOptions);
  }

  get isIdle(): boolean {
    return this.#runIds.size + this.#listing.size === 0;
  }

  /** Looks for new runs in an actor. Never rejects: the actor repeats its announcement. */
  async wake(key: string): Promise<void> {
    const isListing = this.#listing.has(key);
    this.#listing.set(key, true);
    if (isListing) return;
    const actor = fanOuts.ref(key);
    while (this.#listing.get(key) === true && !this.#isStopped) {
      this.#listing.set(key, false);
      for (const { runId } of await this.#o.core.query(actor, { kind: 'runs' }, options).catch(() => [])) {
        if (this.#runIds.has(runId)) continue;
        this.#runIds.add(runId);
        this.#queue({ actor, runId, isLarge: false, failures: 0, permanentFailures: 0 });
      }
    }
    this.#listing.delete(key);
  }

  stop(): void {
    this.#isStopped = true;
  }

  #queue(job: Job): void {
    const lane = job.isLarge ? this.#large : this.#small;
    lane.waiting.push(job);
    if (lane.free > 0) void this.#work(lane);
  }

  async #work(lane: Lane): Promise<void> {
    lane.free--;
    for (let job = lane.waiting.shift(); job !== undefined && !this.#isStopped; job = lane.waiting.shift()) {
      try {
        if (await this.#step(job)) this.#queue(Object.assign(job, { failures: 0, permanentFailures: 0 }));
        else {
          this.#runIds.delete(job.runId);
          this.#batches.forget(job);
        }
      } catch (error) {
        this.#retryLater(job, error);
      }
    }
    lane.free++;
  }

  /** Returns false if the run has ended, or another node has taken it over. */
  async #step(job: Job): Promise<boolean> {
    const { core, awaitRoom } = this.#o;
    if (job.isLarge) await awaitRoom();
    const run = await core.query(job.actor, { kind: 'run', runId: job.runId }, options);
    if (run === null) return false;
    job.isLarge = run.count >= smallPostMax;
    const answer =
      job.permanentFailures < permanentFailuresMax
        ? await this.#batches.next(job, run)
        : await this.#batches.endStep(job, run, { hold: 'failed' });
    return answer === 'more';
  }

  #retryLater(job: Job, error: unknown): void {
    const { clock, log } = this.#o;
    if (!errorData(error).transient) job.permanentFailures++;
    log.warn({ runId: job.runId, err: error }, 'a batch of a post to a group failed, and will be retried');
    clock.after(backoffMs(retryMs.first, job.failures++, retryMs.max), () => this.#queue(job));
  }
}

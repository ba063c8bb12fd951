/**
 * Runs the jobs of the backup schedule on one node: asks the actor for a due job, starts it, and renews its lease.
 *
 * A job is stopped before its lease can expire, so two nodes do not run jobs at the same time.
 */
import type { Actors } from '../../../runtime/actor/actor.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { errorData } from '../../../runtime/base/errors.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import { backupSchedule, type Job, type JobOutcome, type Lease, leaseMs, type Plan } from './protocol.ts';
import { nextClaimMs, progressUnder } from './timetable.ts';

export interface RunningJob {
  /** Never rejects. */
  readonly outcome: Promise<JobOutcome>;
  /** Ends the job within about two seconds. */
  stop(): void;
}

export interface RunnerOptions {
  readonly node: string;
  readonly actors: Actors;
  readonly clock: Clock;
  readonly log: Pick<Logger, 'info' | 'warn' | 'error'>;
  /** Returns null while no schedule can run. */
  readonly plan: () => Plan | null;
  readonly startJob: (job: Job) => RunningJob;
}

const checkMs = { min: 1_000, max: 30_000, afterError: 5_000 } as const;
const renewMs = 5_000;
/** The time from the last confirmed renewal to the stop of a job. The rest of the lease is for the job to end. */
const unrenewedMsMax = leaseMs - 5_000;
/** A stopping node waits only briefly to hand its lease back. */
const finishMs = { running: leaseMs, stopping: 500 } as const;

export class BackupRunner {
  readonly #o: RunnerOptions;
  readonly #principal;
  #isStopped = false;
  #wasWoken = false;
  #endSleep = (): void => undefined;
  #current: { readonly plan: Plan; readonly job: RunningJob; readonly reported: Promise<void> } | null = null;

  constructor(options: RunnerOptions) {
    this.#o = options;
    this.#principal = { kind: 'node', id: options.node } as const;
    void this.#loop();
  }

  /** Call this when the settings have changed. */
  planChanged(): void {
    const plan = this.#o.plan();
    if (plan?.target !== this.#current?.plan.target || !this.#mayRun(plan)) this.#current?.job.stop();
    this.#wasWoken = true;
    this.#endSleep();
  }

  /** Settles when no job runs any more. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#endSleep();
    const current = this.#current;
    if (current === null) return;
    current.job.stop();
    await current.job.outcome;
    await Promise.race([current.reported, this.#sleep(finishMs.stopping)]);
    this.#endSleep();
  }

  async #loop(): Promise<void> {
    while (!this.#isStopped) {
      this.#wasWoken = false;
      const delayMs = await this.#check().catch((err: unknown) => {
        const { transient, code } = errorData(err);
        if (!transient || code === 'internal') this.#o.log.error({ err }, 'could not check the backup schedule');
        return checkMs.afterError;
      });
      if (delayMs > 0 && !this.#isStopped && !this.#wasWoken) await this.#sleep(delayMs);
    }
  }

  /** Runs a job if one is due. Returns the time until the next check. */
  async #check(): Promise<number> {
    const { actors, clock, node } = this.#o;
    const principal = this.#principal;
    if (this.#o.plan() === null) return checkMs.afterError;
    const { state, nowMs } = await actors.query(backupSchedule, { kind: 'state' }, { principal });
    const plan = this.#o.plan();
    if (plan === null || this.#isStopped) return 0;
    const progress = progressUnder(state, plan, nowMs);
    // Any node reports a new plan, so that a backup becomes overdue even if the chosen node never asks.
    if (progress === state.progress) {
      const waitMs = this.#mayRun(plan) ? nextClaimMs(state, progress, plan) - nowMs : Infinity;
      if (waitMs > 0) return Math.min(Math.max(waitMs, checkMs.min), checkMs.max);
    }
    const askedMs = clock.monotonicMs();
    const lease = await actors.ask(
      backupSchedule,
      { kind: 'claim', node, plan },
      { principal, timeoutMs: 2 * renewMs },
    );
    if (lease === null) return checkMs.min;
    if (this.#isStopped || this.#wasWoken) await this.#finish(lease, { kind: 'stopped' });
    else await this.#run(lease, plan, askedMs);
    return 0;
  }

  async #run(lease: Lease, plan: Plan, askedMs: number): Promise<void> {
    const { log } = this.#o;
    const name = `scheduled "backup ${lease.job}"`;
    log.info({ target: plan.target }, `${name} started`);
    const job = this.#o.startJob(lease.job);
    const endRenewals = this.#keepLease(lease, job, askedMs);
    const reported = job.outcome.then(async (outcome) => {
      endRenewals();
      if (outcome.kind === 'failed') log.error({ code: outcome.error.code }, `${name} failed: ${outcome.error.text}`);
      else log.info({}, `${name} ${outcome.kind === 'done' ? 'finished' : 'was stopped'}`);
      await this.#finish(lease, outcome);
    });
    this.#current = { plan, job, reported };
    await reported;
    this.#current = null;
  }

  /** Renews the lease until the returned function is called, and stops the job if that fails for too long. */
  #keepLease({ id }: Lease, job: RunningJob, askedMs: number): () => void {
    const { actors, clock, log } = this.#o;
    let isOver = false;
    const lose = (): void => {
      end();
      log.warn({}, 'stopping the scheduled backup job because its lease could not be renewed');
      job.stop();
    };
    // The actor starts a lease period after the request was sent, so this deadline is always the earlier one.
    const deadlineFrom = (sentMs: number) => clock.after(sentMs + unrenewedMsMax - clock.monotonicMs(), lose);
    const renew = async (): Promise<void> => {
      const sentMs = clock.monotonicMs();
      const options = { principal: this.#principal, timeoutMs: 2 * renewMs };
      const isHeld = await actors.ask(backupSchedule, { kind: 'renew', lease: id }, options).catch(() => null);
      if (isOver) return;
      if (isHeld === false) return lose();
      if (isHeld === true) {
        cancelDeadline();
        cancelDeadline = deadlineFrom(sentMs);
      }
      cancelRenewal = clock.after(isHeld === true ? renewMs : checkMs.min, () => void renew());
    };
    let cancelDeadline = deadlineFrom(askedMs);
    let cancelRenewal = clock.after(renewMs, () => void renew());
    const end = (): void => {
      isOver = true;
      cancelDeadline();
      cancelRenewal();
    };
    return end;
  }

  async #finish({ id }: Lease, outcome: JobOutcome): Promise<void> {
    const options = { principal: this.#principal, timeoutMs: finishMs.running };
    await this.#o.actors.ask(backupSchedule, { kind: 'finish', lease: id, outcome }, options).catch((err: unknown) => {
      if (!this.#isStopped)
        this.#o.log.warn({ err }, 'could not report the end of a backup job; its lease will expire');
    });
  }

  #mayRun(plan: Plan | null): boolean {
    return plan !== null && (plan.node ?? this.#o.node) === this.#o.node;
  }

  #sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#o.clock.after(delayMs, resolve);
      this.#endSleep = () => {
        cancel();
        resolve();
      };
    });
  }
}

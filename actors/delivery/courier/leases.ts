/**
 * The leases of the attempts that one dialogue holds.
 *
 * The queue puts an attempt in doubt when its lease (`queue.attemptTimeout`) ends. A dialogue that runs longer renews
 * the leases of all its messages together. A fast dialogue never renews.
 *
 * Guarantees: the local deadline is earlier than the queue's by a margin, and moves only after the queue has committed
 * the renewal. If the queue is unreachable, or its leader is too old to renew, the first deadline stays.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { Job } from '../delivery-domain/protocol.ts';
import type { CourierLimits } from './limits.ts';

export interface LeaseOptions {
  readonly clock: Clock;
  readonly limits: CourierLimits;
  /** The current value of `queue.attemptTimeout`. */
  readonly leaseMs: () => number;
  /** Returns the ids of the attempts that the queue renewed. Never throws. */
  readonly renew: (jobs: readonly Job[], leaseMs: number) => Promise<readonly string[]>;
}

interface Lease {
  readonly job: Job;
  deadlineMs: number;
  renewAtMs: number;
}

/** A lease is renewed after this share of it, which leaves time for further tries during a failover. */
const renewalShare = 0.25;

export class Leases {
  readonly #options: LeaseOptions;
  readonly #leases = new Map<string, Lease>();
  #timer: { readonly atMs: number; readonly cancel: () => void } | null = null;
  #isRenewing = false;

  constructor(options: LeaseOptions) {
    this.#options = options;
  }

  /** Starts the leases of jobs that the queue has just handed out. */
  add(jobs: readonly Job[]): void {
    const times = this.#timesFromNow(this.#options.leaseMs());
    for (const job of jobs) this.#leases.set(job.attemptId, { job, ...times });
    if (jobs.length > 0) this.#renewBy(times.renewAtMs);
  }

  drop({ attemptId }: Job): void {
    this.#leases.delete(attemptId);
  }

  /** Cancels the timer. Call it when the dialogue ends. */
  close(): void {
    this.#leases.clear();
    this.#timer?.cancel();
    this.#timer = null;
  }

  /** False when a final dot sent now would probably be cut off before its reply, and so end in doubt. */
  hasTime(job: Job): boolean {
    return this.#leftMs(job) > this.#marginMs(this.#options.leaseMs());
  }

  /** Calls `expired` at the job's deadline, following renewals. Returns a function that cancels it. */
  watch(job: Job, expired: () => void): () => void {
    const { clock } = this.#options;
    const check = (): void => {
      const leftMs = this.#leftMs(job);
      if (leftMs > 0) cancel = clock.after(leftMs, check);
      else expired();
    };
    let cancel = clock.after(Math.max(0, this.#leftMs(job)), check);
    return () => cancel();
  }

  #leftMs({ attemptId }: Job): number {
    const lease = this.#leases.get(attemptId);
    return lease === undefined ? 0 : lease.deadlineMs - this.#options.clock.monotonicMs();
  }

  #marginMs(leaseMs: number): number {
    return Math.min(this.#options.limits.attemptMarginMs, leaseMs / 4);
  }

  #timesFromNow(leaseMs: number): Omit<Lease, 'job'> {
    const nowMs = this.#options.clock.monotonicMs();
    return { deadlineMs: nowMs + leaseMs - this.#marginMs(leaseMs), renewAtMs: nowMs + leaseMs * renewalShare };
  }

  #renewBy(atMs: number): void {
    if (this.#isRenewing || (this.#timer !== null && this.#timer.atMs <= atMs)) return;
    const { clock } = this.#options;
    this.#timer?.cancel();
    const cancel = clock.after(Math.max(0, atMs - clock.monotonicMs()), () => void this.#tick());
    this.#timer = { atMs, cancel };
  }

  async #tick(): Promise<void> {
    this.#timer = null;
    if (this.#firstRenewalMs() <= this.#options.clock.monotonicMs()) {
      this.#isRenewing = true;
      await this.#renewAll();
      this.#isRenewing = false;
    }
    if (this.#leases.size > 0) this.#renewBy(this.#firstRenewalMs());
  }

  #firstRenewalMs(): number {
    return Math.min(...[...this.#leases.values()].map(({ renewAtMs }) => renewAtMs));
  }

  async #renewAll(): Promise<void> {
    const { clock, limits, renew } = this.#options;
    const leaseMs = this.#options.leaseMs();
    const leases = [...this.#leases.values()];
    // Counted from before the request, because the queue counts from some time after it.
    const { deadlineMs, renewAtMs } = this.#timesFromNow(leaseMs);
    const jobs = leases.map(({ job }) => job);
    const renewed = new Set(await renew(jobs, leaseMs));
    const retryAtMs = clock.monotonicMs() + Math.min(limits.repeatMsMax, (leaseMs * renewalShare) / 4);
    for (const lease of leases) {
      const isRenewed = renewed.has(lease.job.attemptId);
      if (isRenewed) lease.deadlineMs = Math.max(lease.deadlineMs, deadlineMs);
      lease.renewAtMs = isRenewed ? renewAtMs : retryAtMs;
    }
  }
}

/** Keeps a lease while an order runs, and aborts the order before the lease can expire. */
import type { Actors, Principal } from '../../../runtime/actor/actor.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { clusterCertificates, leaseMs, type OrderProgress } from './protocol.ts';

export interface HeldLeaseOptions {
  readonly id: string;
  /** The monotonic time at which the claim was sent. */
  readonly claimedMs: number;
  readonly actors: Actors;
  readonly principal: Principal;
  readonly clock: Clock;
}

const extendEveryMs = 3_000;
/** The actor starts a lease period after the request was sent, so this deadline is always the earlier one. */
const unconfirmedMsMax = leaseMs - 2_000;

export class HeldLease {
  readonly #o: HeldLeaseOptions;
  readonly #abort = new AbortController();
  #cancelDeadline = (): void => undefined;
  #cancelExtension = (): void => undefined;

  constructor(options: HeldLeaseOptions) {
    this.#o = options;
    this.#confirmed(options.claimedMs);
  }

  /** Aborted when the lease is lost or ended. */
  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  /** Stores progress in the cluster. If that fails, it ends the lease and throws. */
  async save(progress: OrderProgress): Promise<void> {
    await this.#extend(progress);
    this.signal.throwIfAborted();
  }

  end(): void {
    this.#cancelDeadline();
    this.#cancelExtension();
    this.#abort.abort();
  }

  async #extend(progress: OrderProgress): Promise<void> {
    const { id, actors, principal, clock } = this.#o;
    if (this.signal.aborted) return;
    const sentMs = clock.monotonicMs();
    const command = { kind: 'extend', lease: id, progress } as const;
    try {
      const isHeld = await actors.ask(clusterCertificates, command, { principal, timeoutMs: unconfirmedMsMax });
      if (isHeld && !this.signal.aborted) return this.#confirmed(sentMs);
    } catch (error) {
      // The request has already been retried for the rest of the lease.
      if (!(error instanceof OperationError)) throw error;
    }
    this.end();
  }

  #confirmed(sentMs: number): void {
    const { clock } = this.#o;
    this.#cancelDeadline();
    this.#cancelExtension();
    this.#cancelDeadline = clock.after(Math.max(0, sentMs + unconfirmedMsMax - clock.monotonicMs()), () => this.end());
    this.#cancelExtension = clock.after(extendEveryMs, () => void this.#extend({}));
  }
}

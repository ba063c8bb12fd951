/**
 * Fetches jobs from the queues and reports results to them.
 *
 * A result is repeated until the queue accepts it. A queue that shares the limits of a site is asked for no more than the site
 * has lent. `domain-scheduler.ts` chooses the queue, and `dialogue.ts` sends.
 */
import type { Principal } from '../../runtime/actor/actor.ts';
import type { Clock } from '../../runtime/base/clock.ts';
import { errorData } from '../../runtime/base/errors.ts';
import type { Logger } from '../../runtime/observe/logger.ts';
import type { CoreApi } from '../../runtime/threads/core-api.ts';
import { siteOf } from '../delivery-domain/lanes.ts';
import { type ClusterSettings, policyOf } from '../delivery-domain/policy.ts';
import {
  type AttemptResult,
  type CourierId,
  type DeliveryDomainAnswers,
  type DeliveryDomainCommand,
  deliveryDomains,
  type Job,
  type Report,
  type Work,
} from '../delivery-domain/protocol.ts';
import { mayDotBeSent } from './dot-request.ts';
import type { CourierLimits } from './limits.ts';
import { Loan } from './loan.ts';
import { partsOf } from './parts.ts';

export interface QueueClientOptions {
  readonly core: CoreApi;
  readonly courier: CourierId;
  readonly principal: Principal;
  readonly clock: Clock;
  readonly limits: CourierLimits;
  readonly log: Logger;
  readonly settings: () => ClusterSettings;
  /** True while the node is stopping or drained. */
  readonly isStopping: () => boolean;
  /** What could not be told by now is not told any more. */
  readonly hasGivenUp: () => boolean;
  readonly takeReports: (queue: string, reports: readonly Report[]) => void;
}

/** A dialogue as its queue knows it. */
export interface Begun {
  readonly queue: string;
  readonly dialogue: string;
  readonly jobs: readonly Job[];
  /** Null: the queue keeps its limits itself. */
  readonly loan: Loan | null;
}

/** `handBack`: the message returns to the queue as not attempted. `defer`: asking again at once would fail in the same way. */
export type DotAnswer = 'go' | 'handBack' | 'defer';

export class QueueClient {
  readonly #o: QueueClientOptions;

  constructor(options: QueueClientOptions) {
    this.#o = options;
  }

  /** Null: nothing to do, or no room for one more dialogue. @throws {OperationError} when the queue could not be asked */
  async begin(queue: string): Promise<Begun | null> {
    const { core, courier, limits, principal, settings, takeReports } = this.#o;
    const loan = siteOf(queue) === queue ? null : new Loan((ask) => this.#askSite(queue, ask));
    // Without a permit it is still asked for reports.
    const mailsMax = loan === null ? limits.firstMailsMax : await loan.take(limits.firstMailsMax);
    const command = { kind: 'begin', courier, policy: policyOf(queue, settings()), mailsMax } as const;
    let work: Work | null = null;
    try {
      work = await core.ask(deliveryDomains.ref(queue), command, { principal });
      takeReports(queue, work.reports);
    } finally {
      loan?.used(work?.jobs.length ?? 0);
      if (work?.dialogue == null) await loan?.end();
    }
    const { dialogue, jobs } = work;
    return dialogue === null ? null : { queue, dialogue, jobs, loan };
  }

  async finish(begun: Begun, results: readonly AttemptResult[], mailsMax: number): Promise<Work | null> {
    const parts = [...partsOf(results, this.#o.limits)];
    const last = parts.pop()!;
    for (const part of parts) await this.#tell(begun, part, 0);
    const { loan } = begun;
    if (loan === null) return await this.#tell(begun, last, mailsMax);
    const work = await this.#tell(begun, last, await loan.take(mailsMax));
    loan.used(work?.jobs.length ?? 0);
    return work;
  }

  /** Returns the ids of the attempts whose leases the queue extended. Never throws. */
  async renew({ queue, dialogue, loan }: Begun, jobs: readonly Job[], leaseMs: number): Promise<readonly string[]> {
    const place = loan?.place ?? null;
    // Not awaited: a slow site must not cost the attempts their leases.
    if (place !== null) void this.#report(siteOf(queue), { kind: 'renew', dialogue: place, attempts: [], leaseMs });
    const attempts = jobs.map(({ itemId, attemptId }) => ({ itemId, attemptId }));
    return (await this.#report(queue, { kind: 'renew', dialogue, attempts, leaseMs }))?.attemptIds ?? [];
  }

  /** True when the queue has committed the finished recipients and the attempt may continue. Never throws. */
  async settle({ queue }: Begun, result: AttemptResult): Promise<boolean> {
    return (await this.#report(queue, { kind: 'settle', result }))?.go ?? false;
  }

  /** Null when the queue did not answer, or its leader is too old to know the command. */
  async #report<Command extends DeliveryDomainCommand & { readonly kind: 'renew' | 'settle' }>(
    queue: string,
    command: Command,
  ): Promise<DeliveryDomainAnswers[Command['kind']] | null> {
    const { core, principal, log } = this.#o;
    try {
      return await core.ask(deliveryDomains.ref(queue), command, { principal });
    } catch (error) {
      if (errorData(error).code !== 'unknownCommand') {
        log.warn({ domain: queue, command: command.kind, err: error }, 'could not report the progress of an attempt');
      }
      return null;
    }
  }

  /** Returns false only when the queue says that it has closed the dialogue. Never throws. */
  async keepAlive({ queue, dialogue, loan }: Begun): Promise<boolean> {
    const { core, principal } = this.#o;
    // Failures are not logged: this runs every second, and the dialogue's other requests report an unreachable queue.
    const ask = (key: string, name: string): Promise<boolean> =>
      core.ask(deliveryDomains.ref(key), { kind: 'keepAlive', dialogue: name } as const, { principal }).then(
        ({ isOpen }) => isOpen,
        () => true,
      );
    loan?.keepAlive((place) => ask(siteOf(queue), place));
    return await ask(queue, dialogue);
  }

  /** Asks whether the final dot may be sent, and has that recorded if the job requires it. Never throws. */
  async requestDot({ queue }: Begun, job: Job): Promise<DotAnswer> {
    const { core, clock, limits, principal, log, isStopping } = this.#o;
    const untilMs = clock.monotonicMs() + limits.confirmMsMax;
    for (;;) {
      try {
        return (await mayDotBeSent(core, queue, job, { principal })) ? 'go' : 'handBack';
      } catch (error) {
        if (!errorData(error).transient) {
          log.warn(
            { domain: queue, messageId: job.mailId, err: error },
            'the queue rejected the record of a final dot',
          );
          return 'defer';
        }
        if (clock.monotonicMs() >= untilMs || isStopping()) return 'handBack';
      }
      await this.#pause(limits.repeatMsMin);
    }
  }

  /**
   * Repeated until it is taken, and in halves where it never would be: what was sent and is not told would be sent again.
   * Null: the last of them was not taken.
   */
  async #tell(begun: Begun, results: readonly AttemptResult[], mailsMax: number): Promise<Work | null> {
    const { core, courier, limits, log, principal, settings, isStopping, takeReports } = this.#o;
    const { queue, dialogue } = begun;
    let waitMs = limits.repeatMsMin;
    for (;;) {
      const asksFor = isStopping() ? 0 : mailsMax;
      const policy = policyOf(queue, settings());
      const command = { kind: 'finish', courier, policy, dialogue, results, mailsMax: asksFor } as const;
      try {
        const work = await core.ask(deliveryDomains.ref(queue), command, { principal });
        takeReports(queue, work.reports);
        return work;
      } catch (error) {
        const isForGood = !errorData(error).transient;
        const isSplit = isForGood && results.length > 1;
        const isLost = this.#o.hasGivenUp() || (isForGood && !isSplit && asksFor === 0);
        log.warn(
          { domain: queue, results: results.length, isLost, isSplit, err: error },
          'could not record delivery results in the queue',
        );
        if (isLost) return null;
        if (isSplit) {
          const half = results.length >> 1;
          await this.#tell(begun, results.slice(0, half), 0);
          return await this.#tell(begun, results.slice(half), mailsMax);
        }
        // One alone may be refused for what comes with its answer.
        if (isForGood) return await this.#tell(begun, results, 0);
      }
      await this.#pause(waitMs);
      waitMs = Math.min(waitMs * 2, limits.repeatMsMax);
    }
  }

  async #askSite(borrower: string, ask: Parameters<ConstructorParameters<typeof Loan>[0]>[0]) {
    const { core, courier, principal, log, settings } = this.#o;
    const site = siteOf(borrower);
    const command = { kind: 'lend', courier, policy: policyOf(site, settings()), borrower, ...ask } as const;
    try {
      return await core.ask(deliveryDomains.ref(site), command, { principal });
    } catch (error) {
      log.warn({ domain: borrower, err: error }, `could not borrow a connection slot from the queue of ${site}`);
      return null;
    }
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#o.clock.after(ms, resolve));
  }
}

/**
 * Sends the notifications that the ledger still owes, in order for each receiver, and retries with a growing delay.
 *
 * A receiver that hangs delays neither the others nor the checks. A notification is recorded only after it was accepted, so a node
 * that dies in between causes a repetition with the same id, never a loss.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import { errorData, OperationError, problemOf, tryLater } from '../../../runtime/base/errors.ts';
import { abortAtDeadline, backoffMs } from '../../../runtime/base/waiting.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import type { Bulletin } from './bulletin.ts';
import { type Episode, isFiring, isSilenced, type Ledger, told } from './ledger.ts';
import type { Notification, Origin } from './notification.ts';
import type { Receiver } from './receivers.ts';

export interface DispatcherOptions {
  readonly clock: Clock;
  readonly log: Pick<Logger, 'warn' | 'error'>;
  readonly stop: AbortSignal;
  /** Returns null once this node is no longer the notifier. */
  readonly ledger: () => Ledger | null;
  readonly origin: () => Origin;
  /** Saves the episode and tells the other nodes. Never rejects. */
  readonly record: (episode: Episode) => Promise<void>;
}

interface Attempts {
  readonly failures: number;
  readonly nextMs: number;
  readonly error: string | null;
}

const retryMs = { first: 1_000, max: 5 * 60_000 } as const;

export class Dispatcher {
  readonly #o: DispatcherOptions;
  readonly #running = new Map<string, Promise<void>>();
  /** Receiver id -> episode id -> attempts. */
  #attempts = new Map<string, Map<string, Attempts>>();
  #receivers: readonly Receiver[] = [];

  constructor(options: DispatcherOptions) {
    this.#o = options;
  }

  get failures(): Bulletin['failures'] {
    return this.#receivers.flatMap(({ id, name }) => {
      const error =
        [...(this.#attempts.get(id)?.values() ?? [])].findLast((each) => each.error !== null)?.error ?? null;
      return error === null ? [] : [{ receiver: name, error }];
    });
  }

  /** Starts sending to each receiver that is not busy. */
  dispatch(receivers: readonly Receiver[]): void {
    this.#receivers = receivers;
    this.#attempts = new Map(receivers.map(({ id }) => [id, this.#attempts.get(id) ?? new Map()]));
    for (const receiver of receivers) {
      if (this.#running.has(receiver.id)) continue;
      const running = this.#sendAll(receiver, this.#attempts.get(receiver.id)!)
        .catch((err: unknown) => this.#o.log.error({ err }, 'could not send the alerts'))
        .finally(() => this.#running.delete(receiver.id));
      this.#running.set(receiver.id, running);
    }
  }

  async idle(): Promise<void> {
    await Promise.all(this.#running.values());
  }

  /** Returns the reason of a failure, or null. */
  async attempt(timeoutMs: number, send: (signal: AbortSignal) => Promise<void>): Promise<string | null> {
    const { clock, stop, log } = this.#o;
    try {
      const late = (): Error => tryLater('deadlinePassed', `no answer within ${timeoutMs / 1_000} seconds`);
      await abortAtDeadline(clock, timeoutMs, send, late, stop);
      return null;
    } catch (error) {
      if (!(error instanceof OperationError) && error !== stop.reason)
        log.error({ err: error }, 'unexpected error while sending an alert');
      return problemOf(errorData(error)).slice(0, 300);
    }
  }

  async #sendAll(receiver: Receiver, attempts: Map<string, Attempts>): Promise<void> {
    const { clock, log, origin, record } = this.#o;
    for (let due = this.#next(receiver, attempts); due !== null; due = this.#next(receiver, attempts)) {
      const { episode, status } = due;
      const error = await this.attempt(receiver.timeoutMs, (signal) =>
        receiver.send({ ...origin(), episode, status }, signal),
      );
      if (error !== null) {
        const failures = attempts.get(episode.id)?.failures ?? 0;
        const waitMs = backoffMs(retryMs.first, failures, retryMs.max);
        attempts.set(episode.id, { failures: failures + 1, nextMs: clock.monotonicMs() + waitMs, error });
        return log.warn({ alert: episode.alert }, `could not notify ${receiver.name}, and will retry: ${error}`);
      }
      attempts.set(episode.id, { failures: 0, nextMs: clock.monotonicMs() + (receiver.resendMs ?? 0), error: null });
      if (episode.receivers[receiver.id] !== told[status])
        await record({ ...episode, receivers: { [receiver.id]: told[status] } });
    }
  }

  /** Returns the oldest notification that is due. One that is waiting for its retry does not hold up those of other episodes. */
  #next(receiver: Receiver, attempts: Map<string, Attempts>): Pick<Notification, 'episode' | 'status'> | null {
    const { clock } = this.#o;
    const ledger = this.#o.ledger();
    if (ledger === null) return null;
    for (const id of attempts.keys()) if (!ledger.episodes.some((episode) => episode.id === id)) attempts.delete(id);
    for (const episode of ledger.episodes) {
      const progress = episode.receivers[receiver.id] ?? told.resolved;
      const last = attempts.get(episode.id);
      const isWaiting = last !== undefined && clock.monotonicMs() < last.nextMs;
      if (progress >= told.resolved || (isWaiting && last.error !== null)) continue;
      if (progress === told.nothing) {
        if (!isSilenced(ledger, episode, clock.nowMs())) return { episode, status: 'firing' };
      } else if (!isFiring(episode)) return { episode, status: 'resolved' };
      // Also while it is silenced, or Alertmanager would report it as resolved.
      else if (receiver.resendMs !== undefined && !isWaiting) return { episode, status: 'firing' };
    }
    return null;
  }
}

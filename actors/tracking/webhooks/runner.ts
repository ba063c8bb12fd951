/**
 * Runs one webhook on one node: competes for its lease, and while it holds the lease, sends and stores the progress.
 *
 * No request starts once the lease may have expired. Events that were sent after the last stored report are sent again by the next holder.
 */
import type { ActorRef } from '../../../runtime/actor/actor.ts';
import { Dispatcher, type DispatcherOptions } from './dispatcher.ts';
import type { Poster } from './http-post.ts';
import { type LogWatch, nullIfUnavailable } from './log-watch.ts';
import {
  type Destination,
  leaseMs,
  type Progress,
  type ProgressProtocol,
  type Report,
  type Retry,
  type WebhookWithSecrets,
  webhookProgress,
} from './protocol.ts';
import { RetryTable } from './retry-table.ts';

export interface RunnerOptions extends Pick<DispatcherOptions, 'core' | 'principal' | 'clock' | 'random' | 'log'> {
  readonly watch: LogWatch;
  readonly posterOf: (destination: Destination) => Poster;
}

const tickMs = 250;
const renewMs = 3_000;
const claimMs = 2_000;
const callMsMax = 4_000;
/** A stopping runner waits this long for its requests, and again for its last report. */
const stopMs = 1_000;
const retriesPerPage = 2_000;

export class WebhookRunner {
  readonly webhook: WebhookWithSecrets;
  /** The latest progress that this node has seen, whichever node sends. */
  latest: Report | null = null;
  readonly #o: RunnerOptions;
  readonly #ref: ActorRef<ProgressProtocol>;
  readonly #ended: Promise<void>;
  #isStopped = false;
  #endSleep = (): void => undefined;

  /** @param previous the runner of an earlier definition, which is stopped first */
  constructor(options: RunnerOptions, webhook: WebhookWithSecrets, previous?: WebhookRunner) {
    this.#o = options;
    this.webhook = webhook;
    this.latest = previous?.latest ?? null;
    this.#ref = webhookProgress.ref(webhook.id);
    this.#ended = this.#run(previous?.stop());
  }

  /** Settles when the lease has been given back, or that has failed. */
  stop(): Promise<void> {
    if (!this.#isStopped) this.#endSleep();
    this.#isStopped = true;
    return this.#ended;
  }

  async #run(previousEnded: Promise<void> | undefined): Promise<void> {
    const { core, clock, principal } = this.#o;
    await previousEnded;
    while (!this.#isStopped) {
      const askedMs = clock.monotonicMs();
      const claim = { kind: 'claim', node: principal.id } as const;
      const answer = await core.ask(this.#ref, claim, { principal, timeoutMs: callMsMax }).catch(nullIfUnavailable);
      this.latest = answer?.progress ?? this.latest;
      if (answer?.isGranted === true) await this.#hold(answer.progress, askedMs);
      if (!this.#isStopped) await this.#sleep(answer?.isGranted === false ? claimMs : tickMs);
    }
  }

  async #hold(progress: Progress, askedMs: number): Promise<void> {
    const { core, clock, log, principal, posterOf, watch } = this.#o;
    const { webhook } = this;
    const stored = await this.#storedRetries().catch(nullIfUnavailable);
    if (stored === null) return;
    const retries = new RetryTable(stored, progress.retryBeforeMs);
    // The actor starts a lease period after the request was sent, so this node's period always ends first.
    let renewedMs = askedMs;
    const maySend = (): boolean => clock.monotonicMs() < renewedMs + leaseMs;
    const poster = posterOf(webhook.destination);
    const dispatcher = new Dispatcher({ ...this.#o, webhook, progress, retries, poster, maySend });
    const stopListening = watch.listen((partition, bounds) => dispatcher.boundsChanged(partition, bounds));
    let step = 0;
    let reported = '';
    let { dropped } = progress;
    /** Returns false if the lease is lost. */
    const store = async (isLast: boolean): Promise<boolean> => {
      const report = dispatcher.report();
      const text = JSON.stringify(report);
      const sentMs = clock.monotonicMs();
      if (!isLast && text === reported && retries.changeCount === 0 && sentMs < renewedMs + renewMs) return true;
      const { confirm, ...changes } = retries.changes();
      const command = { kind: 'report', lease: progress.lease!.id, step: ++step, report, ...changes, isLast } as const;
      const options = { principal, timeoutMs: isLast ? stopMs : callMsMax };
      const isHeld = await core.ask(this.#ref, command, options).catch(nullIfUnavailable);
      if (isHeld !== true) return isHeld === null;
      confirm();
      if (report.dropped > dropped)
        log.warn({ webhook: webhook.id, count: report.dropped - dropped }, 'a webhook dropped events');
      [renewedMs, reported, dropped, this.latest] = [sentMs, text, report.dropped, report];
      return true;
    };
    let isHeld = true;
    while (isHeld && !this.#isStopped) {
      dispatcher.dispatch();
      await this.#sleep(tickMs);
      if (!this.#isStopped) isHeld = await store(false);
    }
    stopListening();
    if (isHeld) await Promise.race([dispatcher.finish(), this.#sleep(stopMs)]);
    this.#endSleep();
    dispatcher.close();
    if (isHeld) await store(true);
  }

  async #storedRetries(): Promise<Retry[]> {
    const { core, principal } = this.#o;
    const all: Retry[] = [];
    for (;;) {
      const query = { kind: 'retries', after: all.at(-1) ?? null, limit: retriesPerPage } as const;
      const page = await core.query(this.#ref, query, { principal, timeoutMs: callMsMax });
      all.push(...page);
      if (page.length < retriesPerPage) return all;
    }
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

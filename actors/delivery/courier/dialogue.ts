/**
 * One dialogue with the servers of a domain: sends the jobs of a queue and reports their results, until none are left.
 *
 *     jobs --> message-sender: [dial], transaction, transaction ... --> results --finish--> next jobs
 *
 * Every job gets a result, whatever the servers do. The dialogue holds at most one batch of messages, plus one for each time it
 * reported results in between. `courier.ts` decides when a dialogue may start, and `queue-client.ts` repeats a failed `finish`.
 */
import type { AttemptResult, Job, Work } from '../delivery-domain/protocol.ts';
import { isBulk } from '../../mail/tracking.ts';
import { recordAttemptSpans } from './attempt-spans.ts';
import { type LeaseOptions, Leases } from './leases.ts';
import { type DialogueContext, MessageSender, type SenderCallbacks } from './message-sender.ts';
import type { Reply } from './reply.ts';
import { attemptResult, nowhere, stopping } from './verdicts.ts';

export interface DialogueCallbacks extends Omit<SenderCallbacks, 'waiting'> {
  readonly renew: LeaseOptions['renew'];
  /** Returns false when the queue has closed the dialogue. Never throws. */
  readonly keepAlive: () => Promise<boolean>;
  /** True while the dialogue shares the limits of a site, which needs `keepAlive` too. */
  readonly hasLoans: () => boolean;
  /** Returns when the queue has accepted the results; null when the courier gave up. */
  readonly finish: (results: readonly AttemptResult[], mailsMax: number) => Promise<Work | null>;
  /** False when the courier is stopping, or other domains are waiting for the connection. */
  readonly mayGoOn: () => boolean;
  /** The current value of the setting. */
  readonly mailsPerConnection: () => number;
  /** A job has its result, which may be reported later. */
  readonly ended: (job: Job, result: AttemptResult) => void;
  /** `openDots` may have decreased. */
  readonly reported: () => void;
}

export class Dialogue {
  readonly #domain: string;
  readonly #context: DialogueContext;
  readonly #callbacks: DialogueCallbacks;
  readonly #leases: Leases;
  readonly #sender: MessageSender;
  readonly #jobs: Job[] = [];
  /** Ids of the attempts that `openDots` counts. */
  readonly #openDots = new Set<string>();
  #isSending = false;
  #results: AttemptResult[] = [];
  #telling: Promise<unknown> | null = null;
  #cancelTell: (() => void) | null = null;
  /** Null when the dialogue is over. */
  #cancelKeepAlive: (() => void) | null = null;
  /** When the last `finish` was sent that kept the dialogue open. The queue counts it like `keepAlive`. */
  #renewedMs = -Infinity;
  #isClosedThere = false;
  #isHandingBack = false;
  #mails = 0;

  constructor(domain: string, context: DialogueContext, callbacks: DialogueCallbacks) {
    this.#domain = domain;
    this.#context = context;
    this.#callbacks = callbacks;
    const { clock, limits } = context;
    this.#leases = new Leases({ clock, limits, leaseMs: callbacks.attemptMsMax, renew: callbacks.renew });
    this.#sender = new MessageSender(domain, context, this.#leases, {
      ...callbacks,
      waiting: () => this.#jobs,
      requestDot: (job) => {
        this.#openDots.add(job.attemptId);
        return callbacks.requestDot(job);
      },
    });
  }

  /** Messages that would be in doubt if the process ended now: their dot was requested, and their result is not committed. */
  get openDots(): number {
    return this.#openDots.size;
  }

  /** The server that is being tried, or was tried last; '' before the first. */
  get host(): string {
    return this.#sender.host;
  }

  async run(first: readonly Job[]): Promise<void> {
    const { clock, limits } = this.#context;
    this.#take(first);
    this.#keepAliveIn(limits.keepAliveMs);
    while (this.#jobs.length > 0) {
      const startMs = clock.monotonicMs();
      const before = this.#mails;
      await this.#sendAll();
      const eachMs = (clock.monotonicMs() - startMs) / (this.#mails - before);
      const want = Math.max(1, Math.floor(limits.mailsMs / Math.max(eachMs, 1)));
      this.#take(await this.#finish(Math.min(limits.mailsMax, want, this.#roomLeft())));
    }
    this.#cancelKeepAlive?.();
    this.#cancelKeepAlive = null;
    this.#leases.close();
    this.#sender.close();
  }

  isSilent(nowMs: number): boolean {
    return this.#sender.isSilent(nowMs);
  }

  /** Returns every message whose final dot was not sent to the queue, as not attempted. A reply to a dot is still awaited. */
  handBack(): void {
    this.#isHandingBack = true;
    this.#sender.stop(stopping);
    this.#handBackWaiting();
  }

  /** Ends the current message now, even after its final dot. The waiting messages get the same reason as their result. */
  cut(why: Reply): void {
    this.#sender.cut(why);
  }

  #take(jobs: readonly Job[]): void {
    this.#leases.add(jobs);
    for (const job of jobs) {
      // Transactional mail passes waiting bulk mail, except the next message, whose envelope may be pipelined already.
      const at = isBulk(job.envelope) ? -1 : this.#jobs.findIndex(({ envelope }, i) => i > 0 && isBulk(envelope));
      this.#jobs.splice(at < 0 ? this.#jobs.length : at, 0, job);
    }
    if (this.#isHandingBack) this.#handBackWaiting();
  }

  /** Waiting jobs must not stay behind a slow reply. While nothing is being sent, `run` reaches them at once. */
  #handBackWaiting(): void {
    if (!this.#isSending) return;
    for (const job of this.#jobs.splice(0)) this.#note(job, attemptResult(job, [], { ...nowhere, tookMs: 0 }));
    this.#cancelTell?.();
    this.#cancelTell = null;
    this.#tellSoon();
  }

  #keepAliveIn(delayMs: number): void {
    this.#cancelKeepAlive = this.#context.clock.after(delayMs, () => void this.#keepAlive());
  }

  async #keepAlive(): Promise<void> {
    const { clock, limits } = this.#context;
    const leftMs = this.#renewedMs + limits.keepAliveMs - clock.monotonicMs();
    if (leftMs > 0 && !this.#callbacks.hasLoans()) return this.#keepAliveIn(leftMs);

    const nextMs = clock.monotonicMs() + limits.keepAliveMs;
    const isOpen = await this.#callbacks.keepAlive();
    if (this.#cancelKeepAlive === null) return;
    if (isOpen) this.#keepAliveIn(Math.max(0, nextMs - clock.monotonicMs()));
    else this.handBack();
  }

  /** Returns how many more messages it may ask for. */
  #roomLeft(): number {
    if (this.#isClosedThere || !this.#sender.canSendMore || !this.#callbacks.mayGoOn()) return 0;
    const inHand = this.#jobs.length + (this.#isSending ? 1 : 0);
    return Math.max(0, this.#callbacks.mailsPerConnection() - this.#sender.mailsOfConnection - inHand);
  }

  async #sendAll(): Promise<void> {
    while (this.#jobs.length > 0) {
      await this.#sendJobs();
      // It may bring more.
      await this.#telling;
    }
    this.#cancelTell?.();
    this.#cancelTell = null;
    await this.#telling;
    if (this.#jobs.length > 0) await this.#sendAll();
  }

  async #sendJobs(): Promise<void> {
    for (let job = this.#jobs.shift(); job !== undefined; job = this.#jobs.shift()) {
      this.#isSending = true;
      const result = await this.#sender.send(job);
      this.#isSending = false;
      recordAttemptSpans(this.#domain, job, result);
      this.#note(job, result);
      if (this.#jobs.length > 0) this.#tellSoon();
    }
  }

  #note(job: Job, result: AttemptResult): void {
    this.#leases.drop(job);
    this.#callbacks.ended(job, result);
    this.#mails++;
    this.#results.push(result);
  }

  /** Reports results while the dialogue goes on. They wait a moment for others that can share their commit. */
  #tellSoon(): void {
    if (this.#cancelTell !== null) return;
    const { clock, limits } = this.#context;
    this.#cancelTell = clock.after(this.#isHandingBack ? 0 : limits.resultWaitMs, () => {
      this.#cancelTell = null;
      if (this.#telling !== null || this.#results.length === 0) return;
      // The dialogue still holds a message, so the queue keeps its slot even if it asks for none.
      this.#telling = this.#finish(Math.min(1, this.#roomLeft())).then((jobs) => {
        this.#take(jobs);
        this.#telling = null;
        // Results that came meanwhile have no renewed lease, so they must not wait for a slow message.
        if (this.#results.length > 0 && (this.#isSending || this.#jobs.length > 0)) this.#tellSoon();
      });
    });
  }

  async #finish(mailsMax: number): Promise<readonly Job[]> {
    const results = this.#results;
    this.#results = [];
    const sentMs = this.#context.clock.monotonicMs();
    const work = await this.#callbacks.finish(results, mailsMax);
    for (const { attemptId } of results) this.#openDots.delete(attemptId);
    this.#callbacks.reported();
    if (work === null || work.dialogue === null) this.#isClosedThere = true;
    else this.#renewedMs = sentMs;
    return work?.jobs ?? [];
  }
}

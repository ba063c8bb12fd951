/**
 * One dialogue with the servers of a domain: sends messages over one connection until none are left.
 *
 *     jobs --> [dial] --> transaction, transaction ... --> results --finish--> next jobs
 *
 * Every job gets a result before its lease ends, whatever the servers do. A recipient that a server certainly did not accept
 * goes on to the next server, if there is one. The dialogue holds at most one batch of messages, plus one for each time it
 * reported results in between. `courier.ts` decides when a dialogue may start, and `queue-client.ts` repeats a failed `finish`.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../runtime/base/clock.ts';
import type { CoreApi } from '../../runtime/threads/core-api.ts';
import type { Way } from '../delivery-domain/policy.ts';
import type { AttemptResult, Job, RecipientResult, Work } from '../delivery-domain/protocol.ts';
import { parseHostPort } from '../mail/host-port.ts';
import { Contents } from './contents.ts';
import { Dialer, type DialerContext } from './dialer.ts';
import { afterFallback, remainderOf } from './fallback.ts';
import { type LeaseOptions, Leases } from './leases.ts';
import { type CourierLimits, stepLimits } from './limits.ts';
import type { MailContent } from './mail-content.ts';
import type { Verdict } from './next-hops.ts';
import { noReply, type Reply } from './reply.ts';
import { Session } from './session.ts';
import { Transaction, type TransactionEnd } from './transaction.ts';
import { attemptResult, nowhere, type Place, stopping, uniformResult } from './verdicts.ts';

export interface DialogueCallbacks {
  /** Never throws; false also when nobody could say it. */
  readonly confirm: (job: Job) => Promise<boolean>;
  readonly renew: LeaseOptions['renew'];
  /** Commits the finished recipients of a running attempt. False: the attempt must end now. Never throws. */
  readonly settle: (job: Job, result: AttemptResult) => Promise<boolean>;
  /** Returns when it was taken; null when the courier gave up on it. */
  readonly finish: (results: readonly AttemptResult[], mailsMax: number) => Promise<Work | null>;
  /** As the settings say it now. */
  readonly way: () => Way;
  /** Whether it may ask for more mail: nobody waits for its place, nothing stops. */
  readonly mayGoOn: () => boolean;
  /** As the settings say it now. */
  readonly mailsPerConnection: () => number;
  /** The lease of an attempt, which also caps each of its steps. */
  readonly attemptMsMax: () => number;
  readonly reached: () => void;
  /** A job has its result; it may be told later. */
  readonly ended: (job: Job, result: AttemptResult) => void;
  /** What is stored of the mail could not be read. */
  readonly unreadable: (job: Job, error: unknown) => void;
}

export interface DialogueContext {
  readonly core: CoreApi;
  readonly clock: Clock;
  readonly limits: CourierLimits;
  readonly dialer: Omit<DialerContext, 'open' | 'isOver'>;
  readonly hostname: string;
  readonly isLoopback: (ip: string) => boolean;
}

export class Dialogue {
  readonly #domain: string;
  readonly #context: DialogueContext;
  readonly #callbacks: DialogueCallbacks;
  readonly #contents: Contents;
  #jobs: Job[] = [];
  readonly #leases: Leases;
  /** Being sent; it is no longer among the jobs. */
  #sending: Job | null = null;
  #results: AttemptResult[] = [];
  #telling: Promise<unknown> | null = null;
  #cancelTell: (() => void) | null = null;
  #isClosedThere = false;
  #dialer: { readonly dialer: Dialer; readonly leg: Leg } | null = null;
  #session: Session | null = null;
  /** The mail whose envelope went out behind the dot of the one before. */
  #begun: { readonly job: Job; readonly session: Session; readonly transaction: Transaction } | null = null;
  #verdict: Verdict | null = null;
  /** The mail before was cut off in a session that was ready for it. */
  #isCutOff = false;
  #cutOpen: (() => void) | null = null;
  #isDotOut = false;
  /** Since when a server is waited for, before the first reply of it. */
  #openingSinceMs: number | null = null;
  #stop: Reply | null = null;
  /** The time of the mail that is being sent is up. */
  #late: Reply | null = null;
  #mailsOfConnection = 0;
  #mails = 0;

  constructor(domain: string, context: DialogueContext, callbacks: DialogueCallbacks) {
    this.#domain = domain;
    this.#context = context;
    this.#callbacks = callbacks;
    this.#contents = new Contents(context.core, context.limits.pieceBytes, callbacks.unreadable);
    const { clock, limits } = context;
    this.#leases = new Leases({ clock, limits, leaseMs: callbacks.attemptMsMax, renew: callbacks.renew });
  }

  async run(first: readonly Job[]): Promise<void> {
    const { clock, limits } = this.#context;
    this.#take(first);
    while (this.#jobs.length > 0) {
      const startMs = clock.monotonicMs();
      const before = this.#mails;
      await this.#sendAll();
      const eachMs = (clock.monotonicMs() - startMs) / (this.#mails - before);
      const want = Math.max(1, Math.floor(limits.mailsMs / Math.max(eachMs, 1)));
      this.#take(await this.#finish(Math.min(limits.mailsMax, want, this.#roomLeft())));
    }
    this.#leases.close();
    this.#session?.quit();
  }

  /** Its time runs from now on. */
  #take(jobs: readonly Job[]): void {
    this.#leases.add(jobs);
    this.#jobs.push(...jobs);
  }

  /** Mails that it may ask for. */
  #roomLeft(): number {
    if (this.#isClosedThere || this.#verdict !== null || this.#stop !== null || !this.#callbacks.mayGoOn()) return 0;
    const inHand = this.#jobs.length + (this.#sending === null ? 0 : 1);
    return Math.max(0, this.#callbacks.mailsPerConnection() - this.#mailsOfConnection - inHand);
  }

  /** Silent: a server is waited for that did not say anything for so long, and may be cut off without doubt. */
  isSilent(nowMs: number): boolean {
    const sinceMs = this.#session?.waitsSinceMs ?? this.#openingSinceMs;
    return !this.#isDotOut && sinceMs !== null && nowMs - sinceMs >= this.#context.limits.silentMs;
  }

  /** What is being sent ends now; what is in hand gets its result. */
  cut(why: Reply): void {
    this.#stop ??= why;
    this.#session?.end(why);
    this.#cutOpen?.();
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
      this.#sending = job;
      const result = await this.#sendInTime(job);
      this.#sending = null;
      this.#leases.drop(job);
      this.#contents.drop(job);
      this.#callbacks.ended(job, result);
      this.#note(result);
    }
  }

  async #sendInTime(job: Job): Promise<AttemptResult> {
    // One that is begun with next to no time would be cut off behind its dot, and be in doubt.
    this.#late = this.#leases.hasTime(job) ? null : notBegun;
    const cancel = this.#leases.watch(job, () => {
      this.#late ??= tooLate;
      this.#session?.end(this.#late);
      this.#cutOpen?.();
    });
    const result = await this.#sendOne(job, this.#context.clock.monotonicMs());
    cancel();
    return result;
  }

  /** Why nothing more is done for the mail that is being sent; null: more may be done. */
  get #over(): Reply | null {
    return this.#stop ?? this.#late;
  }

  async #sendOne(job: Job, startMs: number): Promise<AttemptResult> {
    let hadSession = false;
    const place = (): Place => this.#placeSince(startMs);
    const noOther = (outcome: Verdict['outcome'], reply: Reply): AttemptResult => {
      // One mail may be at fault; where the next one fares no better, it is the server.
      const isOfMail = hadSession && !this.#isCutOff;
      this.#isCutOff ||= hadSession;
      return uniformResult(job, outcome, reply, isOfMail ? { ...place(), hadSession } : place());
    };
    for (;;) {
      if (this.#stop === stopping) return attemptResult(job, [], place());
      const over = this.#over;
      if (over !== null) {
        // Its envelope may be out already: the next mail must not follow it.
        if (this.#begun !== null) this.#session?.end(over);
        return noOther('deferred', over);
      }
      const loading = this.#contents.load(job);
      this.#contents.loadAhead(this.#jobs);
      const content = await loading;
      if (content === null) return uniformResult(job, 'deferred', unreadable, place());
      const session = await this.#sessionFor(job);
      if (!(session instanceof Session)) {
        const isSecond = this.#isCutOff;
        const result = noOther(session.outcome, session.reply);
        // A server that lets us in and cuts this mail off may take the next one: each in hand has its own try. Where it says that
        // it closes, one more has: a second 421 in a row is not about the mail.
        const { code } = session.reply;
        if (hadSession && (code === 0 || (code === 421 && !isSecond))) this.#startAnew();
        return result;
      }
      hadSession = true;
      const begun = this.#begun;
      this.#begun = null;
      const isBegun = begun?.job === job && begun.session === session;
      const offered = await this.#contentFor(session, job, content);
      if (offered === null) return uniformResult(job, 'deferred', unreadable, place());
      const transaction = isBegun ? begun.transaction : this.#transaction(session, job, offered);
      const end = await this.#complete(transaction, job, () => this.#beginNext(session, job));
      if (!end.isUntouched) {
        this.#isCutOff = false;
        this.#learn(session, end.results);
        const result = attemptResult(job, end.results, place());
        return end.isAborted ? result : await this.#fallBack(job, content, result, startMs);
      }
      this.#goElsewhere(session, end.results);
    }
  }

  async #contentFor(session: Session, job: Job, content: MailContent): Promise<MailContent | null> {
    if (fits(session, content)) return content;
    return await this.#contents.inAscii(job, content, this.#context.clock.nowMs());
  }

  #transaction(session: Session, job: Job, content: MailContent): Transaction {
    const limits = stepLimits(this.#context.limits, this.#callbacks.attemptMsMax(), content.sizeBytes);
    return new Transaction(session, job, content, limits);
  }

  async #complete(transaction: Transaction, job: Job, behindDot?: () => void): Promise<TransactionEnd> {
    const end = await transaction.finish({
      confirm: async () => (await this.#callbacks.confirm(job)) && this.#leases.hasTime(job),
      dotGoesOut: () => {
        this.#isDotOut = true;
        behindDot?.();
      },
      unreadable: (error) => this.#callbacks.unreadable(job, error),
    });
    this.#isDotOut = false;
    return end;
  }

  /**
   * Offers the deferred recipients to the following servers, one connection at a time. The next message starts at the
   * preferred server again.
   */
  async #fallBack(job: Job, content: MailContent, first: AttemptResult, startMs: number): Promise<AttemptResult> {
    let result = first;
    let dialer = this.#dialer!.dialer;
    let isAway = false;
    for (let rest = remainderOf(job, result); rest !== null && this.#over === null; rest = remainderOf(job, result)) {
      const next = dialer.fork();
      if (next === null) break;
      dialer = next;
      if (rest.recipients.length < result.recipients.length) {
        // Committed first: if this node died at the next server, the queue would send to these recipients again.
        if (!(await this.#callbacks.settle(job, result))) break;
        result = { ...result, recipients: result.recipients.filter(isDeferred), hadSession: true };
      }
      this.#leave();
      isAway = true;
      const session = this.#over === null ? await this.#dial(dialer) : null;
      if (!(session instanceof Session)) break;
      const offered = await this.#contentFor(session, job, content);
      if (offered === null) break;
      const end = await this.#complete(this.#transaction(session, rest, offered), job);
      result = afterFallback(result, attemptResult(job, end.results, this.#placeSince(startMs)));
      this.#learn(session, end.results);
      if (end.isAborted) break;
    }
    if (isAway) this.#leave();
    return result;
  }

  /** A server that takes the dot of its first mail and says nothing would have all of the others in doubt as well. */
  #learn(session: Session, results: readonly RecipientResult[]): void {
    if (session.mailsEnded > 0 || !results.some(({ outcome }) => outcome === 'inDoubt')) return;
    const text = 'not attempted: the server did not reply to the previous message';
    this.#verdict = { outcome: 'deferred', reply: noReply('4.4.2', text) };
  }

  /** A connection that carried mail before was closed in between, as servers do; a new one failed: another place. */
  #goElsewhere(session: Session, results: readonly RecipientResult[]): void {
    // Others may have been refused before it ended, each for a reason of his own.
    const { code, enhanced, text } = results.filter(isDeferred).find((each) => each.code === 0 || each.code === 421)!;
    if (session.mailsEnded === 0) this.#dialer?.dialer.pass({ code, enhanced, text });
    session.end({ code: 0, enhanced, text });
    this.#session = null;
  }

  /** All places are tried again. */
  #startAnew(): void {
    this.#dialer = null;
    this.#verdict = null;
  }

  #beginNext(session: Session, job: Job): void {
    const next = this.#jobs[0];
    if (next === undefined || !session.extensions.pipelining || !isAlongWith(next, job)) return;
    const content = this.#contents.ready(next);
    if (content === null || !fits(session, content)) return;
    const transaction = this.#transaction(session, next, content);
    this.#begun = { job: next, session, transaction };
    transaction.begin();
  }

  async #sessionFor(job: Job): Promise<Session | Verdict> {
    const leg: Leg = { route: job.route, source: job.source, way: this.#callbacks.way() };
    if (this.#dialer === null || !isSameLeg(leg, this.#dialer.leg)) {
      this.#leave();
      const way = job.route === null ? leg.way : rerouted(job.route, leg.way);
      this.#dialer = { leg, dialer: new Dialer(this.#domain, way, job.source, this.#dialerContext()) };
      this.#verdict = null;
    }
    if (this.#session !== null && this.#session.endedBy === null) return this.#session;
    if (this.#verdict !== null) return this.#verdict;
    this.#mailsOfConnection = 0;
    const session = await this.#dial(this.#dialer.dialer);
    if (!(session instanceof Session)) this.#verdict = session;
    return session;
  }

  async #dial(dialer: Dialer): Promise<Session | Verdict> {
    this.#openingSinceMs = this.#context.clock.monotonicMs();
    const session = await dialer.dial();
    this.#openingSinceMs = null;
    if (session instanceof Session) {
      this.#session = session;
      this.#callbacks.reached();
      if (this.#over !== null) session.end(this.#over);
    }
    return session;
  }

  #leave(): void {
    // An envelope that went out ahead is for the server that is left.
    if (this.#begun === null) this.#session?.quit();
    else this.#session?.end(stopping);
    this.#begun = null;
    this.#session = null;
  }

  #dialerContext(): DialerContext {
    const { dialer, clock, hostname, isLoopback } = this.#context;
    const limits = stepLimits(this.#context.limits, this.#callbacks.attemptMsMax(), 0);
    const holds = (cut: (() => void) | null): void => {
      this.#cutOpen = cut;
    };
    return { ...dialer, open: { hostname, clock, limits, isLoopback, holds }, isOver: () => this.#over !== null };
  }

  #placeSince(startMs: number): Place {
    return { ...this.#place(), tookMs: Math.round(this.#context.clock.monotonicMs() - startMs) };
  }

  #place(): Omit<typeof nowhere, never> {
    const session = this.#session;
    if (session !== null) {
      const dsnPassedOn = session.extensions.dsn;
      return { mx: session.host, ip: session.ip, tls: session.tls, source: session.source, dsnPassedOn };
    }
    const dialer = this.#dialer?.dialer;
    return dialer === undefined ? nowhere : { ...nowhere, mx: dialer.host, ip: dialer.ip };
  }

  /** A result waits for others as long as the dialogue goes on, but not for long. */
  #note(result: AttemptResult): void {
    this.#mailsOfConnection++;
    this.#mails++;
    this.#results.push(result);
    if (this.#jobs.length > 0) this.#tellSoon();
  }

  #tellSoon(): void {
    if (this.#cancelTell !== null) return;
    this.#cancelTell = this.#context.clock.after(this.#context.limits.resultWaitMs, () => {
      this.#cancelTell = null;
      if (this.#telling !== null || this.#results.length === 0) return;
      // A mail is in hand, so the queue keeps the dialogue's place also where none is asked for.
      this.#telling = this.#finish(Math.min(1, this.#roomLeft())).then((jobs) => {
        this.#take(jobs);
        this.#telling = null;
        // Results that came meanwhile have no renewed lease, so they must not wait for a slow message.
        if (this.#results.length > 0 && (this.#sending !== null || this.#jobs.length > 0)) this.#tellSoon();
      });
    });
  }

  async #finish(mailsMax: number): Promise<readonly Job[]> {
    const results = this.#results;
    this.#results = [];
    const work = await this.#callbacks.finish(results, mailsMax);
    if (work === null || work.dialogue === null) this.#isClosedThere = true;
    return work?.jobs ?? [];
  }
}

const isDeferred = ({ outcome }: RecipientResult): boolean => outcome === 'deferred';

const fits = ({ extensions }: Session, content: MailContent): boolean => extensions.smtpUtf8 || !content.hasUtf8Header;

const unreadable = noReply('4.3.0', 'the stored message could not be read');
const tooLate = noReply('4.4.7', 'the attempt timed out');
const notBegun = noReply('4.4.7', 'not attempted: earlier messages on the connection took too long');

/** What decides on the connection that a mail goes over. */
interface Leg extends Pick<Job, 'route' | 'source'> {
  readonly way: Way;
}

/** The way is the same object until the settings change, and then mostly says the same. */
function isSameLeg(a: Leg, b: Leg): boolean {
  return a.route === b.route && a.source === b.source && (a.way === b.way || isDeepStrictEqual(a.way, b.way));
}

/** Over the same connection. */
function isAlongWith(next: Job, job: Job): boolean {
  return next.route === job.route && next.source === job.source;
}

/** An operator's `host:port` for one mail. */
function rerouted(text: string, way: Way): Way {
  const place = parseHostPort(text);
  return { ...way, route: place === null ? null : { ...place, auth: null, tls: way.tls ?? 'opportunistic' } };
}

/**
 * Sends the messages of one dialogue, one at a time, and keeps the connection between them.
 *
 * A recipient that a server certainly did not accept goes on to the next server, if there is one. Once a final dot is sent, only
 * its own timeout or `cut` ends the wait for the reply. `dialogue.ts` supplies the messages and reports the results.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../../runtime/base/clock.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { type Way, wayThrough } from '../delivery-domain/policy.ts';
import type { AttemptResult, Job, RecipientResult } from '../delivery-domain/protocol.ts';
import { isSenderThrottled } from '../delivery-domain/slowdown.ts';
import { isThrottledByAllHosts, throttlingScopeOf } from '../../mail/bounce/throttling.ts';
import { Contents } from './contents.ts';
import { Dialer, type DialerContext } from './dialer.ts';
import { afterFallback, remainderOf } from './fallback.ts';
import type { Leases } from './leases.ts';
import { type CourierLimits, stepLimits } from './limits.ts';
import { type MailContent, limitSignatures } from './mail-content.ts';
import type { Verdict } from './next-hops.ts';
import { policiesFor, type ReportKind, reportKindOf } from './policy/report-mail.ts';
import { type TlsDemand, tlsDemandOf } from './policy/require-tls.ts';
import type { DotAnswer } from './queue-client.ts';
import { noReply, type Reply } from './reply.ts';
import { Session } from './session.ts';
import { Transaction, type TransactionEnd } from './transaction.ts';
import { attemptResult, nowhere, type Place, stopping, uniformResult } from './verdicts.ts';

export interface SenderCallbacks {
  /** Asks the queue whether the final dot may be sent. Never throws. */
  readonly requestDot: (job: Job) => Promise<DotAnswer>;
  /** Commits the finished recipients of a running attempt. False: the attempt must end now. Never throws. */
  readonly settle: (job: Job, result: AttemptResult) => Promise<boolean>;
  /** The jobs that follow the current one. */
  readonly waiting: () => readonly Job[];
  /** The route under the current settings. */
  readonly way: () => Way;
  /** The lease of an attempt, which also caps each of its steps. */
  readonly attemptMsMax: () => number;
  readonly reached: () => void;
  /** The stored message could not be read. */
  readonly unreadable: (job: Job, error: unknown) => void;
}

export interface DialogueContext {
  readonly core: CoreApi;
  readonly clock: Clock;
  readonly limits: CourierLimits;
  readonly dialer: Omit<DialerContext, 'open' | 'isOver'>;
  readonly hostname: string;
  readonly isLoopback: (ip: string) => boolean;
  /** Set in a test cluster: a message is deferred unless all its recipients are among these lower-case addresses. */
  readonly onlyTo?: readonly string[] | undefined;
}

export class MessageSender {
  /** Messages that ended since the current connection was opened. */
  mailsOfConnection = 0;
  readonly #domain: string;
  readonly #context: DialogueContext;
  readonly #callbacks: SenderCallbacks;
  readonly #contents: Contents;
  readonly #leases: Leases;
  #dialer: { readonly dialer: Dialer; readonly leg: Leg } | null = null;
  #session: Session | null = null;
  /** The message whose envelope was pipelined behind the previous final dot. */
  #begun: { readonly job: Job; readonly session: Session; readonly transaction: Transaction } | null = null;
  #verdict: Verdict | null = null;
  /** The previous message was cut off in a session that was ready for it. */
  #isCutOff = false;
  /** A server of this dialogue did not know BDAT although it offered it. */
  #needsData = false;
  #cutOpen: (() => void) | null = null;
  /** The reply to a final dot is outstanding. */
  #isDotOut = false;
  /** A final dot of the current message was sent, to any server. */
  #hasSentDot = false;
  /** The queue did not allow the dot of the current message. */
  #isTakenBack = false;
  /** A socket may still read from the body of the current message. */
  #isBodyInUse = false;
  /** When the current connection attempt began. */
  #openingSinceMs: number | null = null;
  #stop: Reply | null = null;
  /** Set when the lease of the current message is over. */
  #late: Reply | null = null;

  constructor(domain: string, context: DialogueContext, leases: Leases, callbacks: SenderCallbacks) {
    this.#domain = domain;
    this.#context = context;
    this.#leases = leases;
    this.#callbacks = callbacks;
    this.#contents = new Contents(context.core, context.limits.pieceBytes, callbacks.unreadable);
  }

  /** False when further messages would only get the same deferral. */
  get canSendMore(): boolean {
    return this.#verdict === null && this.#stop === null;
  }

  get host(): string {
    return this.#dialer?.dialer.host ?? '';
  }

  /** True when a server has not replied for `silentMs`, and closing the connection would leave nothing in doubt. */
  isSilent(nowMs: number): boolean {
    const sinceMs = this.#session?.waitsSinceMs ?? this.#openingSinceMs;
    return !this.#isDotOut && sinceMs !== null && nowMs - sinceMs >= this.#context.limits.silentMs;
  }

  /** Sends nothing more. The current message ends now, unless it is waiting for the reply to its final dot. */
  stop(why: Reply): void {
    this.#stop ??= why;
    this.#interrupt(why);
  }

  /** Like `stop`, but also gives up on the reply to a final dot, which leaves that message in doubt. */
  cut(why: Reply): void {
    this.stop(why);
    this.#session?.end(why);
  }

  close(): void {
    this.#leave();
  }

  /** Returns a result without recipients for a message that goes back to the queue as not attempted. */
  async send(job: Job): Promise<AttemptResult> {
    if (!this.#maySend(job)) return uniformResult(job, 'deferred', notListed, { ...nowhere, tookMs: 0 });
    const startMs = this.#context.clock.monotonicMs();
    this.#hasSentDot = false;
    this.#isTakenBack = false;
    this.#isBodyInUse = false;
    // The queue would put a message in doubt whose dot is sent at the very end of its lease.
    this.#late = this.#leases.hasTime(job) ? null : notBegun;
    const cancel = this.#leases.watch(job, () => {
      this.#late ??= tooLate;
      this.#interrupt(this.#late);
    });
    const result = await this.#sendOne(job, startMs);
    cancel();
    // A body outlives the young generation, so left to V8 it would cost a full collection every few hundred messages.
    if (!this.#isBodyInUse) this.#contents.ready(job)?.free();
    this.#contents.drop(job);
    this.mailsOfConnection++;
    const isHandedBack = !this.#hasSentDot && (this.#stop === stopping || this.#isTakenBack);
    // The rest of the batch returns to the queue, which sends it at the lower rate. With a verdict it is deferred unsent.
    if (this.#verdict === null && isSenderThrottled(result)) this.#stop ??= stopping;
    return isHandedBack ? attemptResult(job, [], this.#placeSince(startMs)) : result;
  }

  #maySend({ recipients }: Job): boolean {
    const { onlyTo } = this.#context;
    return onlyTo === undefined || recipients.every(({ address }) => onlyTo.includes(address.toLowerCase()));
  }

  #interrupt(why: Reply): void {
    if (this.#isDotOut) return;
    this.#session?.end(why);
    this.#cutOpen?.();
  }

  /** Why the current message must not go on; null when it may. */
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
      const over = this.#over;
      if (over !== null) {
        // Its envelope may be out already: the next mail must not follow it.
        if (this.#begun !== null) this.#session?.end(over);
        return noOther('deferred', over);
      }
      const loading = this.#contents.load(job);
      this.#contents.loadAhead(this.#callbacks.waiting());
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
      const end = await this.#complete(session, transaction, job, () => this.#beginNext(session, job));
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
    // LMTP servers are nearby, so the round trip that BDAT saves does not matter.
    const isChunked =
      session.extensions.chunking && !session.isLmtp && !this.#needsData && this.#callbacks.way().usesChunking;
    const offered = limitSignatures(content, this.#dialer?.dialer.signaturesMax);
    return new Transaction(session, job, offered, limits, isChunked);
  }

  async #complete(
    session: Session,
    transaction: Transaction,
    job: Job,
    behindDot?: () => void,
  ): Promise<TransactionEnd> {
    const end = await transaction.finish({
      confirm: async () => {
        const answer = await this.#callbacks.requestDot(job);
        this.#isTakenBack = answer === 'handBack';
        return answer === 'go' && this.#leases.hasTime(job);
      },
      dotGoesOut: () => {
        this.#isDotOut = true;
        this.#hasSentDot = true;
        behindDot?.();
      },
      unreadable: (error) => this.#callbacks.unreadable(job, error),
    });
    this.#isDotOut = false;
    this.#isBodyInUse ||= session.hasUnsentBytes;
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
      const end = await this.#complete(session, this.#transaction(session, rest, offered), job);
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
    // Some recipients may have been deferred for other reasons before the session ended.
    const { code, enhanced, text } = results.filter(isDeferred).find((each) => each.code === 0 || each.code === 421)!;
    if (session.hasRejectedBdat) this.#needsData = true;
    else if (session.mailsEnded === 0 || isThrottledByAllHosts({ code, enhanced, text }))
      this.#dialer?.dialer.pass({ code, enhanced, text });
    session.end({ code: 0, enhanced, text });
    this.#session = null;
  }

  /** All places are tried again. */
  #startAnew(): void {
    this.#dialer = null;
    this.#verdict = null;
  }

  #beginNext(session: Session, job: Job): void {
    const next = this.#callbacks.waiting()[0];
    if (next === undefined || !session.extensions.pipelining || !isAlongWith(next, job) || !this.#maySend(next)) return;
    const content = this.#contents.ready(next);
    if (content === null || !fits(session, content)) return;
    const transaction = this.#transaction(session, next, content);
    this.#begun = { job: next, session, transaction };
    transaction.begin();
  }

  async #sessionFor(job: Job): Promise<Session | Verdict> {
    const leg: Leg = {
      route: job.route,
      source: job.source,
      report: reportKindOf(job),
      tlsDemand: tlsDemandOf(job),
      way: this.#callbacks.way(),
    };
    const dialer = this.#dialer?.dialer;
    const isOutdated = dialer?.isPolicyDue === true && !(await dialer.hasSamePolicy());
    if (this.#dialer === null || isOutdated || !isSameLeg(leg, this.#dialer.leg)) {
      this.#leave();
      const way: Way = job.route === null ? leg.way : { ...wayThrough(job.route, leg.way), isRerouted: true };
      this.#dialer = { leg, dialer: new Dialer(this.#domain, way, job.source, this.#dialerContext(leg)) };
      this.#verdict = null;
    }
    if (this.#session !== null && this.#session.endedBy === null) return this.#session;
    if (this.#verdict !== null) return this.#verdict;
    // The server may have refused the pipelined envelope of this message before its turn.
    const closing = this.#begun?.job === job ? this.#begun.session.closingReply : null;
    if (closing !== null && throttlingScopeOf(closing) === 'sender') this.#dialer.dialer.pass(closing);
    this.mailsOfConnection = 0;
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

  #dialerContext({ report, tlsDemand }: Leg): DialerContext {
    const { dialer, clock, hostname, isLoopback, onlyTo } = this.#context;
    const limits = stepLimits(this.#context.limits, this.#callbacks.attemptMsMax(), 0);
    const holds = (cut: (() => void) | null): void => {
      this.#cutOpen = cut;
    };
    const policies = policiesFor(report, dialer.policies);
    return {
      ...dialer,
      policies,
      tlsDemand,
      open: { hostname, clock, limits, isLoopback, holds, runsInRehearsal: onlyTo !== undefined },
      isOver: () => this.#over !== null,
    };
  }

  #placeSince(startMs: number): Place {
    return { tookMs: Math.round(this.#context.clock.monotonicMs() - startMs), ...this.#place() };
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
}

const isDeferred = ({ outcome }: RecipientResult): boolean => outcome === 'deferred';

const fits = ({ extensions }: Session, content: MailContent): boolean => extensions.smtpUtf8 || !content.hasUtf8Header;

const unreadable = noReply('4.3.0', 'the stored message could not be read');
const notListed = noReply('4.7.0', 'not attempted: a test cluster sends only to rehearsal.recipients');
const tooLate = noReply('4.4.7', 'the attempt timed out');
const notBegun = noReply('4.4.7', 'not attempted: earlier messages on the connection took too long');

/** What decides on the connection that a mail goes over. */
interface Leg extends Pick<Job, 'route' | 'source'> {
  readonly report: ReportKind | null;
  readonly tlsDemand: TlsDemand | undefined;
  readonly way: Way;
}

/** The way is the same object until the settings change, and then mostly says the same. */
function isSameLeg(a: Leg, b: Leg): boolean {
  return (
    a.route === b.route &&
    a.source === b.source &&
    a.report === b.report &&
    a.tlsDemand === b.tlsDemand &&
    (a.way === b.way || isDeepStrictEqual(a.way, b.way))
  );
}

/** Over the same connection. */
function isAlongWith(next: Job, job: Job): boolean {
  return (
    next.route === job.route &&
    next.source === job.source &&
    reportKindOf(next) === reportKindOf(job) &&
    tlsDemandOf(next) === tlsDemandOf(job)
  );
}

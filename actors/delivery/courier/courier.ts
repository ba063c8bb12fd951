/**
 * The outbound side of a node: fetches jobs from the delivery domains, runs SMTP dialogues and reports the results.
 *
 *     deliveryDue --> [waiting line] --connection free--> begin --> dialogue ... finish --> end --> next in line
 *
 * Domains are served fairly from a bounded number of connections. While domains wait, unresponsive servers keep only a share of
 * them. Memory grows only with active work. The result of every attempt is reported until the queue accepts it.
 * `delivery-domain/` owns the schedule and the rate limits, and `dialogue.ts` runs one dialogue.
 */
import type { Principal } from '../../../runtime/actor/actor.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { errorData } from '../../../runtime/base/errors.ts';
import type { Random } from '../../../runtime/base/random.ts';
import { waitAtMost } from '../../../runtime/base/waiting.ts';
import type { SourceAddress } from '../../base/config/courier.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import type { Handover } from '../../../runtime/threads/control-channel.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { domainOf, poolOfQueue } from '../delivery-domain/lanes.ts';
import { type ClusterSettings, policyOf, termsOf } from '../delivery-domain/policy.ts';
import { type CourierId, deliveryDueTopic, type Job } from '../delivery-domain/protocol.ts';
import { providerOfKey } from '../delivery-domain/providers.ts';
import { dnsResolver, type Resolver } from '../../base/dns/resolver.ts';
import { localDomains } from '../../directory/local-domain/protocol.ts';
import { Dialogue } from './dialogue.ts';
import { type CourierLimits, courierLimits } from './limits.ts';
import type { DialogueContext } from './message-sender.ts';
import type { OwnNames } from './next-hops.ts';
import { isLoopback } from './open-session.ts';
import { type PolicyOptions, startPolicies } from './policy/start-policies.ts';
import { PoolRouter, type PoolTicket } from './pools/pool-router.ts';
import { ProviderFinder } from './provider-finder.ts';
import { type Begun, QueueClient } from './queue-client.ts';
import { noReply } from './reply.ts';
import { ReportClient, type SubmitReport } from './report-client.ts';
import { ReturnPathSigner } from './return-path-signer.ts';
import { SenderRewriter } from './sender-rewriter.ts';
import { followSettings } from './settings-feed.ts';
import { Sources } from './sources.ts';
import { CourierCounts, type CourierStats } from './stats.ts';
import { opportunisticTls, type TlsPolicy } from './tls-policy.ts';
import { stopping } from './verdicts.ts';
import { DomainScheduler } from './domain-scheduler.ts';

export interface CourierOptions extends PolicyOptions, Pick<DialogueContext, 'onlyTo'> {
  readonly core: CoreApi;
  readonly courier: CourierId;
  readonly hostname: string;
  /** `address` or `address:port`; none: as the system has them. */
  readonly dnsServers: readonly string[];
  readonly connectionsMax: number;
  /** Addresses of this node by name; none: mail goes from its usual one. */
  readonly sources?: readonly SourceAddress[];
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly submit: SubmitReport;
  /** Where this node takes mail: an MX that leads there leads nowhere. */
  readonly listening?: OwnNames['listening'];
  /** Returns true once every node supports shaping and IP pools. Default: never. */
  readonly isShaped?: () => Promise<boolean>;
  /** As in `DeliveryPolicy`. */
  readonly keepsUndeliverable?: () => Promise<boolean>;
  readonly limits?: CourierLimits;
  readonly resolver?: Resolver;
  readonly tlsPolicy?: TlsPolicy;
  /** Where the servers of other domains listen; 25 but for tests. */
  readonly smtpPort?: number;
  /** Which addresses nobody can listen in on; for tests, whose servers are all on loopback. */
  readonly isLoopback?: (ip: string) => boolean;
}

export interface CourierHandle {
  /** Hands back the messages whose final dot was not sent, and waits up to `graceMs` for the results of the others. */
  stop(graceMs: number): Promise<void>;
  stats(): CourierStats;
  /** Names the work in hand. Mail that waits for a retry, or for the end of a drain, is none. */
  busy(): readonly string[];
  handover(): Handover;
}

export function startCourier(options: CourierOptions): CourierHandle {
  const courier = new Courier(options);
  courier.start();
  return courier;
}

/** A dialogue that keeps its place for longer gives it to whoever waits. */
const turnMsMax = 10_000;
/** The core publishes true while the node is drained or about to stop. */
const closedTopic = 'closed';

/** A dialogue that has begun, with its right to send from an IP pool if it needs one. */
type Admitted = Begun & { readonly ticket: PoolTicket | null };

class Courier implements CourierHandle {
  readonly #o: CourierOptions;
  readonly #limits: CourierLimits;
  readonly #principal: Principal;
  readonly #line: DomainScheduler;
  readonly #reports: ReportClient;
  readonly #desk: QueueClient;
  readonly #rewriter: SenderRewriter;
  readonly #signer: ReturnPathSigner;
  readonly #pools: PoolRouter;
  readonly #context: DialogueContext;
  readonly #dialogues = new Map<Dialogue, { readonly domain: string; readonly sinceMs: number }>();
  readonly #counts = new CourierCounts();
  readonly #policies: ReturnType<typeof startPolicies>;
  #settings: ClusterSettings | null = null;
  #connections = 0;
  #isStopping = false;
  #hasGivenUp = false;
  #isDrained = false;
  readonly #waiters = new Set<() => void>();
  #cancelLook: (() => void) | null = null;
  #unfollow: (() => void)[] = [];

  constructor(options: CourierOptions) {
    const { core, clock, random, hostname, dnsServers, listening = [], tlsPolicy = opportunisticTls } = options;
    const limits = options.limits ?? courierLimits;
    this.#o = options;
    this.#limits = limits;
    this.#principal = { kind: 'node', id: options.courier.node };
    this.#line = new DomainScheduler(limits.domainsWaitingMax);
    this.#rewriter = new SenderRewriter(options);
    this.#signer = new ReturnPathSigner(options);
    const isShaped = options.isShaped ?? (() => Promise.resolve(false));
    this.#pools = new PoolRouter({
      ...options,
      node: options.courier.node,
      sources: options.sources ?? [],
      isOn: isShaped,
      isClosed: () => this.#isClosed,
      due: (queue) => this.#due(queue),
    });
    this.#reports = new ReportClient({
      core,
      clock,
      limits,
      hostname,
      log: options.log,
      submit: options.submit,
      principal: this.#principal,
      settled: (domain) => this.#due(domain),
      count: (fate) => void this.#counts.reports[fate]++,
    });
    this.#desk = new QueueClient({
      core,
      clock,
      limits,
      principal: this.#principal,
      courier: { ...options.courier, recordsDots: true },
      log: options.log,
      settings: () => this.#settings!,
      isStopping: () => this.#isClosed,
      hasGivenUp: () => this.#hasGivenUp,
      takeReports: (queue, reports) => this.#reports.take(queue, reports),
      isShaped,
      keepsUndeliverable: options.keepsUndeliverable,
      findProvider: (queue) => providers.find(queue),
      countShaping: (event, provider, by) => this.#counts.countShaping(event, provider, by),
      askAgainLater: (queue) => void clock.after(limits.repeatMsMax, () => this.#due(queue)),
    });
    const resolver = options.resolver ?? dnsResolver({ servers: dnsServers, clock, limits });
    const policies = startPolicies(options, resolver, limits);
    this.#policies = policies;
    const own = { hostname, listening };
    const sources = new Sources(options.sources ?? []);
    const localDomain = (domain: string) =>
      core.query(localDomains.ref(domain), { kind: 'policy' } as const, { principal: this.#principal });
    const isOurs = async (domain: string): Promise<boolean> => (await localDomain(domain)).exists;
    const relayHostOf = async (domain: string): Promise<string | null> => {
      const { exists, policy } = await localDomain(domain);
      return exists ? (policy.relay?.to ?? null) : null;
    };
    const providers = new ProviderFinder({
      resolver,
      clock,
      isOurs,
      settings: () => this.#settings!,
      waitMs: limits.silentMs,
      askAgain: (queue) => this.#due(queue),
    });
    const dialer = {
      resolver,
      random,
      own,
      limits,
      tlsPolicy,
      policies,
      sources,
      isOurs,
      relayHostOf,
      smtpPort: options.smtpPort ?? 25,
    };
    this.#context = {
      core,
      clock,
      limits,
      dialer,
      hostname,
      onlyTo: options.onlyTo,
      isLoopback: options.isLoopback ?? isLoopback,
    };
  }

  start(): void {
    const { core, clock, log } = this.#o;
    this.#unfollow = [
      followSettings({ core, clock, log, limits: this.#limits, principal: this.#principal }, (settings) => {
        this.#settings = settings;
        this.#pump();
      }),
      core.subscribe(closedTopic, (isClosed) => this.#setDrained(isClosed === true)),
      core.subscribe(deliveryDueTopic, (domain) => {
        if (typeof domain === 'string') this.#due(domain);
      }),
    ];
  }

  stats(): CourierStats {
    return {
      connections: this.#connections,
      domainsServed: this.#line.servedCount,
      domainsWaiting: this.#line.waitingCount,
      reportsInHand: this.#reports.inHand,
      openDots: this.#openDots(),
      counts: this.#counts,
    };
  }

  busy(): readonly string[] {
    const isSending = this.#line.servedCount > 0 || (this.#line.waitingCount > 0 && !this.#isClosed);
    return [...(isSending ? ['outgoing mail'] : []), ...(this.#reports.inHand > 0 ? ['delivery reports'] : [])];
  }

  handover(): Handover {
    return this.#policies.handover();
  }

  async stop(graceMs: number): Promise<void> {
    const { lastReportMsMax } = this.#limits;
    this.#isStopping = true;
    this.#line.clear();
    this.#cancelLook?.();
    this.#reports.stop();
    this.#policies.stop();
    const poolsStopped = this.#pools.stop();
    for (const end of this.#unfollow.splice(0)) end();
    for (const dialogue of this.#dialogues.keys()) dialogue.handBack();
    const messages = this.#openDots();
    if (messages > 0) this.#o.log.info({ messages, graceMs }, 'waiting for remote servers to confirm sent messages');
    await this.#until(() => this.#openDots() === 0, graceMs);
    for (const dialogue of this.#dialogues.keys()) dialogue.cut(stopping);
    const unconfirmed = this.#openDots();
    if (unconfirmed > 0) {
      this.#o.log.warn({ messages: unconfirmed }, 'shutdown.graceMs has passed; unconfirmed messages will be in doubt');
    }
    await this.#until(() => this.#connections === 0, lastReportMsMax);
    this.#hasGivenUp = true;
    await poolsStopped;
  }

  /** Waits until the condition holds after a report or the end of a dialogue, or until the timeout. */
  async #until(isMet: () => boolean, timeoutMs: number): Promise<void> {
    if (isMet()) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const check = (): void => {
      if (isMet()) resolve();
    };
    this.#waiters.add(check);
    await waitAtMost(this.#o.clock, timeoutMs, promise);
    this.#waiters.delete(check);
  }

  #progressed(): void {
    for (const check of this.#waiters) check();
  }

  #openDots(): number {
    let count = 0;
    for (const dialogue of this.#dialogues.keys()) count += dialogue.openDots;
    return count;
  }

  /** True while no attempt may start. Domains that become due during a drain stay in line for its end. */
  get #isClosed(): boolean {
    return this.#isStopping || this.#isDrained;
  }

  #setDrained(isDrained: boolean): void {
    this.#isDrained = isDrained;
    if (isDrained) for (const dialogue of this.#dialogues.keys()) dialogue.handBack();
    else this.#pump();
  }

  #due(domain: string): void {
    if (this.#isStopping) return;
    if (!this.#line.add(domain))
      this.#o.log.warn({ domain }, 'too many domains are waiting for a connection; this one will be retried later');
    this.#pump();
  }

  #pump(): void {
    while (this.#settings !== null && !this.#isClosed && this.#connections < this.#o.connectionsMax) {
      const domain = this.#line.next();
      if (domain === null) return;
      this.#connections++;
      void this.#serve(domain);
    }
    if (this.#line.hasFirst) this.#lookForSilent();
  }

  async #serve(domain: string): Promise<void> {
    const { clock } = this.#o;
    const isOpening = { value: true };
    const begun = await this.#begin(domain);
    const hasTalk = begun !== null;
    if (hasTalk) await this.#converse(begun, isOpening);
    this.#connections--;
    this.#progressed();
    // Its other dialogues bring what comes in: asking for one more at each mail would only cost.
    if (!hasTalk && this.#line.hasSeveral(domain))
      clock.after(this.#limits.askAgainMs, () => this.#leave(domain, true, 0));
    // Of a server that did not let us in, the next mails wait a little.
    else this.#leave(domain, isOpening.value, hasTalk ? this.#limits.repeatMsMax : 0);
    this.#pump();
  }

  #leave(domain: string, wasOpening: boolean, waitMs: number): void {
    if (!this.#line.ended(domain, wasOpening)) return;
    if (waitMs === 0) this.#due(domain);
    else this.#o.clock.after(waitMs, () => this.#due(domain));
  }

  async #begin(queue: string): Promise<Admitted | null> {
    const pool = providerOfKey(queue) === null ? (poolOfQueue(queue) ?? policyOf(queue, this.#settings!).source) : null;
    const admission = pool === null ? 'unrestricted' : await this.#pools.admit(queue, pool, this.#limits.firstMailsMax);
    if (admission === 'parked') return null;
    const ticket = admission === 'unrestricted' ? null : admission;
    const begun = await this.#fetchWork(queue, ticket);
    if (begun === null) await ticket?.close();
    return begun === null ? null : { ticket, ...begun };
  }

  async #fetchWork(queue: string, ticket: PoolTicket | null): Promise<Begun | null> {
    const { clock, log } = this.#o;
    try {
      return await this.#desk.begin(queue, ticket?.firstMailsMax, ticket?.isWaiting);
    } catch (error) {
      const { transient, text } = errorData(error);
      if (transient) clock.after(this.#limits.repeatMsMax, () => this.#due(queue));
      log.warn({ domain: queue, err: error }, `could not fetch work from a queue: ${text}`);
      return null;
    }
  }

  async #converse(begun: Admitted, isOpening: { value: boolean }): Promise<void> {
    const { queue: domain, permits, ticket } = begun;
    const rewritten = async (jobs: readonly Job[]): Promise<readonly Job[]> => {
      const signed = await this.#signer.sign(ticket?.assign(jobs) ?? jobs, this.#settings!);
      return await this.#rewriter.rewrite(domainOf(domain), signed, this.#settings!);
    };
    const jobs = await rewritten(begun.jobs);
    const sinceMs = this.#o.clock.monotonicMs();
    const terms = termsOf(domain, () => this.#settings!, permits.provider);
    let isQueueEmpty = false;
    const dialogue: Dialogue = new Dialogue(domainOf(domain), this.#context, {
      requestDot: (job) => this.#desk.requestDot(begun, job),
      keepAlive: () => {
        permits.noteHost(dialogue.host);
        return this.#desk.keepAlive(begun);
      },
      hasLoans: () => permits.loans.length > 0,
      reported: () => this.#progressed(),
      renew: (held, leaseMs) => this.#desk.renew(begun, held, leaseMs),
      settle: async (job, result) => {
        const go = await this.#desk.settle(begun, result);
        const finished = result.recipients.filter(({ outcome }) => outcome !== 'deferred');
        if (go) this.#counts.countRecipients(job, finished, this.#o.clock.nowMs());
        return go;
      },
      finish: async (results, wanted) => {
        const mailsMax = ticket === null ? wanted : await ticket.take(wanted);
        const work = await this.#desk.finish(begun, results, mailsMax);
        isQueueEmpty = mailsMax > 0 && work?.dialogue == null;
        return work === null ? null : { ...work, jobs: await rewritten(work.jobs) };
      },
      way: () => terms().way,
      mayGoOn: () => this.#mayGoOn(domain, sinceMs),
      mailsPerConnection: () => terms().mailsPerConnection,
      attemptMsMax: () => terms().policy.attemptTimeoutMs,
      reached: () => {
        if (!isOpening.value) return;
        isOpening.value = false;
        this.#line.opened(domain);
        this.#pump();
      },
      ended: (job, result) => {
        ticket?.ended(result);
        this.#counts.countAttempt(job, result, this.#o.clock.nowMs());
      },
      unreadable: ({ mailId, itemId }, err) =>
        this.#o.log.error(
          { domain, messageId: mailId, item: itemId, err },
          'could not read a stored message; it stays queued and will be retried',
        ),
    });
    this.#line.more(domain);
    this.#dialogues.set(dialogue, { domain, sinceMs });
    // The drain or the shutdown began while `begin` was on its way.
    if (this.#isClosed) dialogue.handBack();
    try {
      await dialogue.run(jobs);
    } finally {
      this.#dialogues.delete(dialogue);
      await Promise.all([permits.end(), ticket?.close()]);
    }
    // It ended for reasons of ours: there may be more.
    if (!isQueueEmpty && !isOpening.value) this.#due(domain);
  }

  #mayGoOn(domain: string, sinceMs: number): boolean {
    if (this.#isClosed) return false;
    if (this.#connections < this.#o.connectionsMax || !this.#line.hasFirst) return true;
    return !this.#line.hasSeveral(domain) && this.#o.clock.monotonicMs() - sinceMs < turnMsMax;
  }

  /** While others wait, servers that say nothing may keep a share of the connections, and no more. */
  #lookForSilent(): void {
    if (this.#cancelLook !== null || this.#isClosed) return;
    const { clock, connectionsMax } = this.#o;
    this.#cancelLook = clock.after(this.#limits.silentMs / 2, () => {
      this.#cancelLook = null;
      const nowMs = clock.monotonicMs();
      const silent = [...this.#dialogues.keys()].filter((dialogue) => dialogue.isSilent(nowMs));
      const tooMany = silent.length - Math.floor(connectionsMax * this.#limits.silentShare);
      const isFull = this.#connections >= connectionsMax;
      // The map is in the order in which they began.
      if (isFull && tooMany > 0) for (const dialogue of silent.slice(0, tooMany)) dialogue.cut(tooSilent);
      this.#pump();
    });
  }
}

const tooSilent = noReply('4.4.1', 'the server is not responding, and other domains are waiting for a connection');

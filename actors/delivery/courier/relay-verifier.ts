/**
 * Decides whether a recipient of a relay domain exists, for the SMTP thread that received it.
 *
 *     recipient list -> recent confirmation -> callout -> if the host gives no answer: any remembered confirmation
 *
 * Confirmations are stored in the local-domain actor, so every node has them, also after a restart. Rejections and the state
 * of a host are cached in this thread only. Connections, waiting callouts and memory are bounded.
 */
import { OperationError } from '../../../runtime/base/errors.ts';
import { LruCache } from '../../../runtime/base/lru-cache.ts';
import { localDomains } from '../../directory/local-domain/protocol.ts';
import type { InboundClient, RelayRecipient, RelayVerdict, RelayVerifier } from '../routing/relay.ts';
import { CalloutClient, type CalloutContext, calloutMsMax, type CalloutResult } from './callout.ts';

export interface VerifierContext extends CalloutContext {
  readonly log: { warn(fields: Readonly<Record<string, unknown>>, text: string): void };
}

type Outcome = CalloutResult['outcome'];

/** The state of the relay host of one domain. */
interface Host {
  /** The name in its EHLO reply; null before the first session. */
  name: string | null;
  /** Resolved once `name` is set. */
  readonly named: PromiseWithResolvers<void>;
  /** Until then it is not asked, so that recipients do not each wait for a timeout. */
  downUntilMs: number;
  /** Whether it accepts an invented address; null if it did not say. */
  acceptsAll: { readonly answer: Promise<boolean | null>; untilMs: number } | null;
  connections: number;
  readonly waiting: (() => void)[];
  /** Callouts that have not ended, by address. */
  readonly running: Map<string, Promise<Outcome>>;
  warnedMs: number;
}

const minute = 60_000;
const acceptedMs = 60 * minute;
/** Short, because a user who was just created at the relay host is rejected for this long. */
const rejectedMs = minute;
const downMs = 30_000;
const cachedMax = 10_000;
/** For each host. Postfix allows one client 50 connections, and every SMTP thread has this many. */
const connectionsMax = 4;
const waitingMax = 200;
const principal = { kind: 'node', id: 'callout' } as const;

export class CalloutVerifier implements RelayVerifier {
  readonly #context: VerifierContext;
  readonly #client: CalloutClient;
  readonly #hosts = new LruCache<string, Host>(cachedMax);
  readonly #answers = new LruCache<string, { readonly outcome: Outcome; readonly untilMs: number }>(cachedMax);

  constructor(context: VerifierContext) {
    this.#context = context;
    this.#client = new CalloutClient(context);
  }

  async verify(recipient: RelayRecipient, client: InboundClient | null): Promise<RelayVerdict> {
    const { address, base, relay } = recipient;
    const hasDetail = base !== address.local;
    // All details of a user share one row, which ends with the separator. Otherwise any client could fill the table.
    const verifiedAs = hasDetail ? address.local.slice(0, base.length + 1) : base;
    const question = { kind: 'relayRecipient', listedAs: [address.local, base], verifiedAs } as const;
    const known = await this.#context.core.query(localDomains.ref(address.domain), question, { principal });
    if (known.isListed) return 'exists';
    // Without a list every recipient would bounce, and the operator may only not have loaded it yet.
    if (relay.verify === 'list') return known.hasList ? 'unknown' : 'unverified';
    const isRemembered = known.verifiedAgoMs !== null;
    const isFresh = known.verifiedAgoMs !== null && known.verifiedAgoMs < acceptedMs;
    if (isFresh && !hasDetail) return 'exists';

    const host = this.#hostOf(recipient);
    const mayAskBack = client !== null && (host.running.has(address.normalised) || isProbeSender(client));
    if (mayAskBack && isHost(client, host)) return 'loop';
    const asking = this.#outcomeOf(host, recipient);
    if (mayAskBack && host.name === null) {
      // The host may be answering a callout of another thread or node, and would wait for us while we wait for it.
      await Promise.race([asking, host.named.promise]);
      if (isHost(client, host)) return 'loop';
    }
    const outcome = await asking;
    if (outcome === 'accepted') {
      if (!isFresh && !(await this.#acceptsAll(host, recipient))) await this.#note(recipient, verifiedAs, true);
      return 'exists';
    }
    if (outcome !== 'rejected') return isRemembered ? 'exists' : 'unverified';
    if (isRemembered) await this.#note(recipient, verifiedAs, false);
    return 'unknown';
  }

  #hostOf({ address, relay }: RelayRecipient): Host {
    const key = `${relay.to} ${address.domain}`;
    const host = this.#hosts.get(key) ?? {
      name: null,
      named: Promise.withResolvers<void>(),
      downUntilMs: Number.NEGATIVE_INFINITY,
      acceptsAll: null,
      connections: 0,
      waiting: [],
      running: new Map(),
      warnedMs: Number.NEGATIVE_INFINITY,
    };
    this.#hosts.set(key, host);
    return host;
  }

  async #outcomeOf(host: Host, recipient: RelayRecipient): Promise<Outcome> {
    const { clock } = this.#context;
    const key = `${recipient.relay.to} ${recipient.address.normalised}`;
    const cached = this.#answers.get(key);
    if (cached !== undefined && clock.monotonicMs() < cached.untilMs) return cached.outcome;
    const outcome = await this.#callOut(host, recipient, recipient.address.normalised);
    if (outcome === 'accepted' || outcome === 'rejected') {
      this.#answers.set(key, {
        outcome,
        untilMs: clock.monotonicMs() + (outcome === 'accepted' ? acceptedMs : rejectedMs),
      });
    }
    return outcome;
  }

  /** A host that accepts an invented address confirms nothing, so its answers are not remembered. */
  async #acceptsAll(host: Host, recipient: RelayRecipient): Promise<boolean> {
    const { clock, log } = this.#context;
    if (host.acceptsAll === null || host.acceptsAll.untilMs <= clock.monotonicMs()) {
      const { domain } = recipient.address;
      const answer = this.#callOut(host, recipient, this.#client.inventedAddress(domain)).then((outcome) => {
        if (outcome !== 'accepted') return outcome === 'rejected' ? false : null;
        log.warn(
          { domain, relayHost: recipient.relay.to },
          'the relay host accepts every recipient, which can cause backscatter; see "ringpost domain show"',
        );
        return true;
      });
      const probe = { answer, untilMs: clock.monotonicMs() + minute };
      host.acceptsAll = probe;
      if ((await answer) !== null) probe.untilMs += acceptedMs;
    }
    return (await host.acceptsAll.answer) === true;
  }

  /** Concurrent questions about one address share a callout. */
  #callOut(host: Host, recipient: RelayRecipient, address: string): Promise<Outcome> {
    let running = host.running.get(address);
    if (running === undefined) {
      running = this.#inTurn(host, () => this.#ask(host, recipient, address)).finally(() =>
        host.running.delete(address),
      );
      host.running.set(address, running);
    }
    return running;
  }

  /** Runs a callout when a connection is free, unless the host is down or it has waited too long. */
  async #inTurn(host: Host, ask: () => Promise<Outcome>): Promise<Outcome> {
    const { clock } = this.#context;
    const sinceMs = clock.monotonicMs();
    if (host.waiting.length >= waitingMax) return 'deferred';
    if (host.connections < connectionsMax) host.connections++;
    else await new Promise<void>((resolve) => host.waiting.push(resolve));
    try {
      const nowMs = clock.monotonicMs();
      return nowMs < host.downUntilMs || nowMs - sinceMs > calloutMsMax ? 'deferred' : await ask();
    } finally {
      const next = host.waiting.shift();
      if (next === undefined) host.connections--;
      else next();
    }
  }

  async #ask(host: Host, { address: { domain }, relay }: RelayRecipient, address: string): Promise<Outcome> {
    const { clock, log } = this.#context;
    const onServerName = (name: string): void => {
      host.name = name;
      host.named.resolve();
    };
    const { outcome, text } = await this.#client.ask({ domain, relayHost: relay.to, address, onServerName });
    const nowMs = clock.monotonicMs();
    if (outcome === 'unreachable') host.downUntilMs = nowMs + downMs;
    if ((outcome === 'unreachable' || outcome === 'deferred') && nowMs - host.warnedMs >= minute) {
      host.warnedMs = nowMs;
      log.warn({ domain, relayHost: relay.to, address, reply: text }, 'could not verify a recipient at the relay host');
    }
    return outcome;
  }

  async #note({ address }: RelayRecipient, local: string, exists: boolean): Promise<void> {
    const { core, log } = this.#context;
    try {
      await core.ask(localDomains.ref(address.domain), { kind: 'noteVerified', local, exists }, { principal });
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      // The relay host's answer is still valid, and the next message for this recipient repeats the write.
      log.warn({ address: address.normalised, err: error }, 'could not store the result of a recipient verification');
    }
  }
}

/**
 * Recognises the relay host by its name, because other clients may share its IP address. A client that forges the name only gets
 * its own recipient rejected. A program on the old machine may use the name too, so callers also require the signs of a probe.
 */
const isHost = ({ heloName }: InboundClient, { name }: Host): boolean =>
  name !== null && heloName?.toLowerCase() === name;

/** Exim and Ringpost verify recipients with the null sender, and Postfix with double-bounce. */
const isProbeSender = ({ reversePath }: InboundClient): boolean =>
  reversePath === '' || reversePath.startsWith('double-bounce@');

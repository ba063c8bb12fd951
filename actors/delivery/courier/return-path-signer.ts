/**
 * Gives tracked mail its signed return path, as it is sent. The queue keeps the original, so the bounces that this cluster writes
 * go straight to the sender.
 *
 * A sender outside the hosted domains is left as it is, because its bounces do not come here. So is one in a relay domain: its
 * bounces may go straight to the relay host, which does not know the signed address.
 */
import type { ClusterSettings } from '../delivery-domain/policy.ts';
import type { Job } from '../delivery-domain/protocol.ts';
import { localDomains } from '../../directory/local-domain/protocol.ts';
import { listOf } from '../../mail/tracking.ts';
import { signReturnPath } from '../../tracking/return-path/address.ts';
import { returnPathSecretKey } from '../../tracking/return-path/settings.ts';
import { readOrCreateSrsKeys, type SrsKeys } from '../routing/srs-keys.ts';
import type { RewriterContext } from './sender-rewriter.ts';

const options = { principal: { kind: 'node', id: 'return-path' }, timeoutMs: 2_000 } as const;
const relayKnownMsMax = 10_000;

export class ReturnPathSigner {
  readonly #context: RewriterContext;
  #keys: SrsKeys = { secrets: [], domains: [] };
  /** The read of `#keys`, and the settings for which it began. They are published again after any change of settings or domains. */
  #reading: { readonly settings: ClusterSettings; readonly done: Promise<void> } | null = null;
  /** Whether a hosted domain has a relay host. */
  readonly #relays = new Map<string, Promise<boolean>>();
  #relaysUntilMs = Number.NEGATIVE_INFINITY;

  constructor(context: RewriterContext) {
    this.#context = context;
  }

  /** Never throws. */
  async sign(jobs: readonly Job[], settings: ClusterSettings): Promise<readonly Job[]> {
    const isOff = settings['bounces.signReturnPath']?.value === 'false';
    // Without the signature, a report about list mail would be a post to the list.
    const isWanted = (job: Job): boolean => isTracked(job) && (!isOff || isListMail(job));
    if (!jobs.some(isWanted)) return jobs;
    if (this.#reading?.settings !== settings) this.#reading = { settings, done: this.#readKeys() };
    await this.#reading.done;
    const {
      secrets: [secret],
      domains,
    } = this.#keys;
    if (secret === undefined) return jobs;
    const nowMs = this.#context.clock.nowMs();
    const signed = jobs.map(async (job) => {
      const sender = job.envelope.reversePath;
      const domain = sender.slice(sender.lastIndexOf('@') + 1).toLowerCase();
      if (!isWanted(job) || !domains.includes(domain)) return job;
      if (!isListMail(job) && (await this.#mayBeRelayed(domain))) return job;
      const ref = { mailId: job.mailId, index: job.recipients[0]!.index! };
      return {
        ...job,
        envelope: { ...job.envelope, reversePath: signReturnPath(sender, ref, secret, nowMs) ?? sender },
      };
    });
    return await Promise.all(signed);
  }

  #mayBeRelayed(domain: string): Promise<boolean> {
    const nowMs = this.#context.clock.monotonicMs();
    if (nowMs >= this.#relaysUntilMs) {
      this.#relays.clear();
      this.#relaysUntilMs = nowMs + relayKnownMsMax;
    }
    const known = this.#relays.get(domain) ?? this.#readRelay(domain);
    this.#relays.set(domain, known);
    return known;
  }

  async #readRelay(domain: string): Promise<boolean> {
    const { core, log } = this.#context;
    try {
      const { policy } = await core.query(localDomains.ref(domain), { kind: 'policy' } as const, options);
      return policy.relay != null;
    } catch (error) {
      this.#relays.delete(domain);
      log.warn({ err: error, domain }, 'could not read the domain of a sender; sending without a signed return path');
      return true;
    }
  }

  async #readKeys(): Promise<void> {
    const { core, random, log } = this.#context;
    try {
      this.#keys = await readOrCreateSrsKeys(core, random, returnPathSecretKey);
    } catch (error) {
      this.#reading = null;
      log.warn({ err: error }, 'could not read the secret for return paths; using the previous one, if any');
    }
  }
}

const isListMail = ({ envelope }: Job): boolean => listOf(envelope.tracking?.sender) !== null;

/** The recipients of untracked mail have an index only if it has `reportTo`. */
const isTracked = ({ envelope, recipients }: Job): boolean =>
  (envelope.tracking !== undefined || envelope.reportTo === undefined) &&
  recipients.length === 1 &&
  recipients[0]?.index !== undefined;

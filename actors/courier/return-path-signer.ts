/**
 * Gives tracked mail its signed return path, as it is sent. The queue keeps the original, so the bounces that this cluster writes
 * go straight to the sender.
 *
 * A sender outside the hosted domains is left as it is, because its bounces do not come here.
 */
import type { ClusterSettings } from '../delivery-domain/policy.ts';
import type { Job } from '../delivery-domain/protocol.ts';
import { signReturnPath } from '../return-path/address.ts';
import { returnPathSecretKey } from '../return-path/settings.ts';
import { readOrCreateSrsKeys, type SrsKeys } from '../routing/srs-keys.ts';
import type { RewriterContext } from './sender-rewriter.ts';

export class ReturnPathSigner {
  readonly #context: RewriterContext;
  #keys: SrsKeys = { secrets: [], domains: [] };
  /** The read of `#keys`, and the settings for which it began. They are published again after any change of settings or domains. */
  #reading: { readonly settings: ClusterSettings; readonly done: Promise<void> } | null = null;

  constructor(context: RewriterContext) {
    this.#context = context;
  }

  /** Never throws. */
  async sign(jobs: readonly Job[], settings: ClusterSettings): Promise<readonly Job[]> {
    if (settings['bounces.signReturnPath']?.value === 'false' || !jobs.some(isTracked)) return jobs;
    if (this.#reading?.settings !== settings) this.#reading = { settings, done: this.#readKeys() };
    await this.#reading.done;
    const {
      secrets: [secret],
      domains,
    } = this.#keys;
    if (secret === undefined) return jobs;
    const nowMs = this.#context.clock.nowMs();
    return jobs.map((job) => {
      const sender = job.envelope.reversePath;
      if (!isTracked(job) || !domains.includes(sender.slice(sender.lastIndexOf('@') + 1).toLowerCase())) return job;
      const ref = { mailId: job.mailId, index: job.recipients[0]!.index! };
      return {
        ...job,
        envelope: { ...job.envelope, reversePath: signReturnPath(sender, ref, secret, nowMs) ?? sender },
      };
    });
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

const isTracked = ({ recipients }: Job): boolean => recipients.length === 1 && recipients[0]?.index !== undefined;

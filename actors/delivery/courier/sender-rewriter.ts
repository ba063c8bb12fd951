/**
 * Rewrites the envelope sender of forwarded mail with SRS, as it is sent. The queue keeps the original, so the bounces that this
 * cluster writes go straight to the author.
 *
 * Mail is left as it is if it originates here, has an empty or a hosted sender, or goes to the relay host of a hosted domain.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { Random } from '../../../runtime/base/random.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { ClusterSettings } from '../delivery-domain/policy.ts';
import type { Job } from '../delivery-domain/protocol.ts';
import { FeatureCheck } from '../../../runtime/node/feature-check.ts';
import { srsForward } from '../routing/srs-address.ts';
import { readOrCreateSrsKeys, type SrsKeys } from '../routing/srs-keys.ts';

export interface RewriterContext {
  readonly core: CoreApi;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** RFC 5321 §4.5.3.1.3. A longer sender would be refused, while the original might be accepted. */
const addressBytesMax = 254;

export class SenderRewriter {
  readonly #context: RewriterContext;
  readonly #feature: FeatureCheck;
  #keys: SrsKeys | null = null;
  /** The settings for which `#keys` was read. They are published again after any change of settings or domains. */
  #readFor: ClusterSettings | null = null;

  constructor(context: RewriterContext) {
    this.#context = context;
    this.#feature = new FeatureCheck(context.core, context.clock, 'srs');
  }

  /** Never throws. */
  async rewrite(destination: string, jobs: readonly Job[], settings: ClusterSettings): Promise<readonly Job[]> {
    if (settings['forward.srs']?.value !== 'true' || !jobs.some(isFromOutside)) return jobs;
    await this.#refresh(settings);
    const { secrets: [secret] = [], domains = [] } = this.#keys ?? {};
    if (secret === undefined || domains.includes(destination)) return jobs;
    const nowMs = this.#context.clock.nowMs();
    return jobs.map((job) => {
      const original = job.envelope.reversePath;
      if (!isFromOutside(job) || domains.includes(domainIn(original))) return job;
      const wanted = [
        settings['forward.srsDomain']?.value,
        ...job.recipients.map(({ orcpt }) => domainIn(orcpt ?? '')),
      ];
      const ownDomain = wanted.find((domain) => domain !== undefined && domains.includes(domain)) ?? domains[0];
      const reversePath = ownDomain === undefined ? original : srsForward(original, ownDomain, secret, nowMs);
      return Buffer.byteLength(reversePath) > addressBytesMax
        ? job
        : { ...job, envelope: { ...job.envelope, reversePath } };
    });
  }

  async #refresh(settings: ClusterSettings): Promise<void> {
    const { core, random, log } = this.#context;
    try {
      if (settings === this.#readFor || !(await this.#feature.isOn())) return;
      this.#keys = await readOrCreateSrsKeys(core, random);
      this.#readFor = settings;
    } catch (error) {
      log.warn({ err: error }, 'could not read the SRS secret; using the previous one, if any');
    }
  }
}

/** An address literal has no SPF record, and could not be part of a local part. */
const isFromOutside = ({ envelope: { submitter, reversePath } }: Job): boolean =>
  submitter === null && reversePath.includes('@') && !reversePath.endsWith(']');

const domainIn = (address: string): string => address.slice(address.lastIndexOf('@') + 1).toLowerCase();

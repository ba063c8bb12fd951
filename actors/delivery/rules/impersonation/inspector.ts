/**
 * Finds out for the content signals whether the author imitates a colleague or the domain of the recipients.
 *
 * All recipients share the score and can read its parts, so only what holds for each of their domains counts. An ordinary message
 * waits for nothing, and an unavailable directory gives no finding.
 */
import { waitAtMost } from '../../../../runtime/base/waiting.ts';
import type { InspectorContext } from '../../../inbound/inspect/inspector-row.ts';
import type { Inspector, Verdict } from '../../../inbound/inspect/inspector.ts';
import { authorOfMessage } from '../../../inbound/inspect/signals/impersonation.ts';
import { domainOfAddress } from '../../../mail/address.ts';
import { type Claim, confirm, isRelayed, suspicionOf } from './imitation.ts';
import { type DomainNames, NameIndex } from './name-index.ts';

const waitMsMax = 100;
const domainsMax = 10;

export function impersonationInspector({
  core,
  clock,
  log,
  setting,
}: Pick<InspectorContext, 'core' | 'clock' | 'log' | 'setting'>): Inspector {
  const index = new NameIndex(core, clock, (error) =>
    log.error({ err: error }, 'the names of accounts could not be read'),
  );

  function judge(claim: Claim, domains: readonly DomainNames[]): Promise<Verdict> | null {
    const suspicions = domains.flatMap((names) => suspicionOf(claim, names) ?? []);
    if (suspicions.length < domains.length) return null;

    return Promise.all(suspicions.map((each) => confirm(index, each))).then((found) => {
      const imitates: ('colleagueName' | 'lookAlikeDomain')[] = [];
      if (found.every((each) => each?.colleague != null) && !isRelayed(claim.author)) imitates.push('colleagueName');
      if (found.every((each) => each?.domain != null)) imitates.push('lookAlikeDomain');
      return { kind: 'accept', findings: { imitates } };
    });
  }

  /** A small domain is read in time for its first message. */
  const isJustStarted = ({ firstRead, readMs }: DomainNames): boolean =>
    firstRead !== null && clock.monotonicMs() < readMs + waitMsMax;

  return {
    name: 'impersonation',
    stop: () => index.stop(),
    open: () => ({
      data({ bytes, recipients }, { findings }) {
        const addresses = recipients.map(({ normalised }) => normalised).filter((address) => address.includes('@'));
        const domains = [...new Set(addresses.map(domainOfAddress))];
        if (findings.isAllowed === true || domains.length === 0 || domains.length > domainsMax) return null;

        const claim = {
          author: authorOfMessage(bytes),
          isProven: findings.authenticatedAuthor != null,
          comparesNames: setting('webmail.directory') !== 'false',
        };
        const known = domains.map((domain) => index.of(domain));
        const verdict = known.some(isJustStarted)
          ? Promise.all(domains.map((domain) => index.whenRead(domain))).then((read) => judge(claim, read))
          : judge(claim, known);
        return verdict && waitAtMost(clock, waitMsMax, verdict);
      },
    }),
  };
}

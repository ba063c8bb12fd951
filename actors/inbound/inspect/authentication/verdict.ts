/** Turns the results of sender authentication into a verdict, with reasons for the trace and findings for later inspectors. */
import type { DmarcFinding } from '../findings.ts';
import type { Objection, Reason, Verdict } from '../inspector.ts';
import type { Author } from './author.ts';
import { type Disposition, overrideOf, strictness } from './disposition.ts';
import { isAuthenticated } from './dmarc.ts';
import type { Results } from './results-field.ts';

type Decision = Objection | { readonly kind: 'accept' | 'junk' };

/** Below the default `spam.junkScore`, because plain forwarding also fails SPF. `../spam-rules.ts` can add to it. */
const spfScores: Readonly<Record<string, number>> = { fail: 3, softfail: 1 };

const defectDecisions: Readonly<Record<NonNullable<Author['defect']>, Decision>> = {
  nameOnly: { kind: 'junk' },
  unreadable: { kind: 'junk' },
  severalFields: { kind: 'refuse', enhanced: '5.7.1', text: 'The message has more than one From field (RFC 5322)' },
  tooManyDomains: { kind: 'refuse', enhanced: '5.7.1', text: 'The From field names too many domains to authenticate' },
};

export function verdictOf(results: Results, author: Author, isAllowed: boolean): Verdict {
  const { dispositions } = results;
  const [strictest] = dispositions.toSorted((a, b) => strictness[b.action] - strictness[a.action]);
  // Some servers write their bounces without a domain in From. SPF checks the HELO name only for the null path.
  const isPlainBounce = author.defect === 'nameOnly' && results.spf.identity === 'helo';
  const byDefect = author.defect === null || isAllowed || isPlainBounce ? null : defectDecisions[author.defect];
  const decision = strictest === undefined || strictest.action === 'none' ? byDefect : decisionOf(strictest);
  const isAuthorAuthenticated = dispositions.length === 1 && dispositions.every(({ check }) => isAuthenticated(check));
  const isUnproven = dispositions.every(
    ({ action, basis, check }) => action === 'none' && basis === 'dmarc' && !check.isUncertain,
  );
  return {
    ...(decision ?? { kind: 'accept' }),
    reasons: reasonsOf(results, author),
    findings: {
      authenticatedAuthor: isAuthorAuthenticated ? author.address : null,
      ...(!isAuthorAuthenticated && dispositions.some(({ check }) => check.isUncertain) && { isAuthorUncertain: true }),
      ...(isUnproven && { unprovenSender: { domain: results.spf.domain, spf: results.spf.result } }),
      dmarc: dispositions.flatMap((disposition) => reportRowOf(disposition, results)),
    },
  };
}

/** The enhanced status codes are those of RFC 7372 §3.3. */
function decisionOf({ action, basis, check: { domain } }: Disposition): Decision {
  if (action === 'quarantine') return { kind: 'junk' };
  if (action === 'defer') {
    const text = `A DNS lookup failed while authenticating mail from ${domain}, try again later`;
    return { kind: 'tryLater', enhanced: '4.7.26', text };
  }
  const text =
    basis === 'ownDomain'
      ? `Mail from ${domain} must pass SPF or DKIM, or be submitted with a login`
      : `Rejected by the DMARC policy of ${domain}: neither SPF nor DKIM passed for that domain`;
  return { kind: 'refuse', enhanced: '5.7.26', text };
}

function reasonsOf({ spf, dkim, arc, dispositions }: Results, { defect }: Author): Reason[] {
  // SPF counts only where neither authentication, an exemption nor a policy has settled the matter.
  const isUnsettled = dispositions.every(({ action, basis }) => action === 'none' && basis === 'dmarc');
  const score = isUnsettled ? (spfScores[spf.result] ?? 0) : 0;
  return [
    { check: 'spf', result: spf.result, detail: spf.domain, ...(score > 0 && { score }) },
    ...dkim.map(({ result, domain }) => ({ check: 'dkim', result, detail: domain })),
    ...(dkim.length === 0 ? [{ check: 'dkim', result: 'none' }] : []),
    ...(arc.result === 'none' ? [] : [{ check: 'arc', result: arc.result, detail: arc.sealer ?? '' }]),
    ...(defect === null ? [] : [{ check: 'from', result: defect }]),
    ...dispositions.flatMap(({ check: { result, domain: detail }, basis }) => [
      { check: 'dmarc', result, detail },
      ...(basis === 'authenticated' || basis === 'dmarc' ? [] : [{ check: 'from', result: basis, detail }]),
    ]),
  ];
}

function reportRowOf(disposition: Disposition, { clientAddress, spf, dkim }: Results): DmarcFinding[] {
  const { check, action } = disposition;
  if (check.published === null || check.result === 'temperror' || action === 'defer') return [];
  const row: DmarcFinding = {
    sourceIp: clientAddress,
    headerFrom: check.domain,
    envelopeFrom: spf.identity === 'mailfrom' ? spf.domain : '',
    published: check.published,
    evaluated: { dkim: check.isDkimAligned ? 'pass' : 'fail', spf: check.isSpfAligned ? 'pass' : 'fail' },
    disposition: action,
    override: overrideOf(disposition),
    dkim: dkim
      .filter(({ domain }) => domain !== '')
      .map(({ domain, selector, result }) => ({ domain, selector, result })),
    spf: { domain: spf.domain, result: spf.result },
  };
  return [row];
}

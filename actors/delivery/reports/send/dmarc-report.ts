/** Turns DMARC findings into rows, and rows into the XML of an aggregate report (RFC 9990). */
import { xmlDocument, type XmlTree } from '../../../../runtime/xml/writer.ts';
import type { DmarcFinding, DmarcPolicy, PublishedDmarcPolicy } from '../../../inbound/inspect/findings.ts';
import type { CountedRow, DueReport } from '../../report-outbox/protocol.ts';
import { contactOf, reportIdOf, secondsOf } from './identity.ts';
import type { Result } from './tally.ts';

type Row = Omit<DmarcFinding, 'published' | 'disposition'> & { readonly disposition: DmarcPolicy | 'pass' };

const signaturesMax = 8;
const urisMax = 10;
const notEnforced = { type: 'local_policy', comment: 'DMARC policies are not enforced here' } as const;

export function dmarcResultOf({ published, ...finding }: DmarcFinding, isEnforced: boolean): Result {
  const passes = finding.evaluated.dkim === 'pass' || finding.evaluated.spf === 'pass';
  const requested = finding.headerFrom === published.domain ? published.p : published.sp;
  const isWaived = !isEnforced && finding.disposition !== 'none';
  const rank = ({ result, domain }: Row['dkim'][number]): number =>
    result !== 'pass' ? 3 : domain === finding.headerFrom ? 0 : `.${domain}`.endsWith(`.${published.domain}`) ? 1 : 2;
  const row: Row = {
    ...finding,
    // "pass" is for a message that passed under a policy other than none.
    disposition: passes && requested !== 'none' ? 'pass' : isWaived ? 'none' : finding.disposition,
    override: isWaived ? notEnforced : finding.override,
    dkim: finding.dkim
      .toSorted((a, b) => rank(a) - rank(b))
      .slice(0, signaturesMax)
      // The sender chooses these names. Long ones must not push the message out of the report.
      .map(({ domain, selector, result }) => ({
        domain: domain.slice(0, 253),
        selector: selector.slice(0, 253),
        result,
      })),
  };
  const policy = JSON.stringify({ ...published, rua: published.rua.slice(0, urisMax) });
  return { type: 'dmarc', domain: published.domain, policy, row: JSON.stringify(row) };
}

export const publishedPolicyOf = ({ policy }: DueReport): PublishedDmarcPolicy =>
  JSON.parse(policy) as PublishedDmarcPolicy;

export function dmarcXml(report: DueReport, rows: readonly CountedRow[]): string {
  const { p, sp, np, adkim, aspf, fo, isTesting } = publishedPolicyOf(report);
  const { begin, end } = secondsOf(report);
  const metadata = {
    org_name: report.submitter,
    email: contactOf(report),
    report_id: reportIdOf(report),
    date_range: { begin, end },
    error:
      report.omitted === 0 ? null : `${report.omitted} messages are omitted because the report reached its size limit`,
    generator: 'Ringpost',
  };
  const testing = isTesting ? 'y' : 'n';
  const policy = { domain: report.domain, discovery_method: 'treewalk', p, sp, np, fo, adkim, aspf, testing };
  const record = rows.map(({ row, count }) => recordOf(JSON.parse(row) as Row, count));
  const content = { version: '1.0', report_metadata: metadata, policy_published: policy, record };
  return xmlDocument({ feedback: { '@xmlns': 'urn:ietf:params:xml:ns:dmarc-2.0', ...content } });
}

function recordOf(row: Row, count: number): XmlTree {
  const { disposition, evaluated, override, spf } = row;
  const result = { disposition, dkim: evaluated.dkim, spf: evaluated.spf, reason: override };
  return {
    row: { source_ip: row.sourceIp, count, policy_evaluated: result },
    identifiers: { header_from: row.headerFrom, envelope_from: row.envelopeFrom },
    auth_results: { dkim: row.dkim, spf: { domain: spf.domain, scope: 'mfrom', result: spf.result } },
  };
}

/** Turns the results of outbound sessions into rows, and rows into the JSON of a TLS report (RFC 8460 §4.4). */
import type { TlsResult } from '../../../mail/tls-result.ts';
import type { CountedRow, DueReport } from '../../report-outbox/protocol.ts';
import { contactOf, reportIdOf, secondsOf } from './identity.ts';
import type { Result } from './tally.ts';

/** In the field names of the report. */
interface Row {
  readonly policy: object;
  readonly failure: object | null;
}

export function tlsResultOf({ domain, policy, failure, mxHost, receivingIp, sendingIp }: TlsResult): Result {
  const row: Row = {
    policy: {
      'policy-type': policy.type,
      'policy-string': nonEmpty(policy.lines),
      'policy-domain': domain,
      'mx-host': nonEmpty(policy.mxPatterns),
    },
    failure: failure && {
      'result-type': failure.type,
      'sending-mta-ip': sendingIp ?? undefined,
      'receiving-mx-hostname': mxHost || undefined,
      'receiving-ip': receivingIp || undefined,
      'failure-reason-code': failure.reason.slice(0, 200).toWellFormed(),
    },
  };
  return { type: 'tls', domain, policy: '', row: JSON.stringify(row) };
}

/** A TLSA record can hold a whole certificate, which would not fit into a row. */
const nonEmpty = (lines: readonly string[]): string[] | undefined =>
  lines.length === 0 ? undefined : lines.slice(0, 20).map((line) => line.slice(0, 160));

export function tlsJson(report: DueReport, counted: readonly CountedRow[]): string {
  const rows = counted.map(({ row, count }) => ({ ...(JSON.parse(row) as Row), count }));
  const total = (some: typeof rows): number => some.reduce((sum, { count }) => sum + count, 0);
  const policies = [...Map.groupBy(rows, ({ policy }) => JSON.stringify(policy)).values()].map((group) => {
    const failures = group.filter(({ failure }) => failure !== null);
    return {
      policy: group[0]?.policy,
      summary: {
        'total-successful-session-count': total(group) - total(failures),
        'total-failure-session-count': total(failures),
      },
      'failure-details': failures.map(({ failure, count }) => ({ ...failure, 'failed-session-count': count })),
    };
  });
  const { begin, end } = secondsOf(report);
  return JSON.stringify({
    'organization-name': report.submitter,
    'date-range': { 'start-datetime': dateTime(begin), 'end-datetime': dateTime(end) },
    'contact-info': contactOf(report),
    'report-id': reportIdOf(report),
    policies,
  });
}

const dateTime = (seconds: number): string => new Date(seconds * 1000).toISOString().replace('.000', '');

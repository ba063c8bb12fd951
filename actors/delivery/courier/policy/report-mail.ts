/** How TLS policies apply to the DMARC and TLS reports that this cluster sends (RFC 8460 §3). */
import type { Job } from '../../delivery-domain/protocol.ts';
import type { RecipientPolicies } from './host-policy.ts';

export type ReportKind = 'tls-report' | 'dmarc-report';

/** Returns null for all other mail. A user cannot send a message that counts as a report. */
export function reportKindOf({ envelope: { submitter, reversePath, stream } }: Job): ReportKind | null {
  const isOwn = submitter === null && reversePath === '';
  return isOwn && (stream === 'tls-report' || stream === 'dmarc-report') ? stream : null;
}

/** A TLS report must reach a domain whose TLS is broken, and no report may cause another one. */
export function policiesFor(
  kind: ReportKind | null,
  policies: RecipientPolicies | undefined,
): RecipientPolicies | undefined {
  if (kind === null || policies === undefined) return policies;
  return kind === 'tls-report' ? undefined : { ...policies, report: () => {} };
}

/**
 * Decides what the recipient domain requires of one of its MX hosts.
 *
 * Usable TLSA records outrank MTA-STS (RFC 8461 §2). The result does not depend on anything that the host says.
 */
import type { Clock } from '../../../../runtime/base/clock.ts';
import type { ValidatingResolver } from '../../../base/dns/validating-resolver.ts';
import type { AppliedTlsPolicy, TlsFailure, TlsResult } from '../../../mail/tls-result.ts';
import { policyLines, type StsPolicy } from '../../sts-cache/protocol.ts';
import { type DaneLookup, type DaneTarget, lookUpDane } from './dane-lookup.ts';
import { checkDane, formatTlsa, isUsable } from './dane-match.ts';
import { checkPublicCertificate, type Peer } from './peer.ts';
import type { StsLookup } from './sts-policies.ts';
import { allowsHost } from './sts-syntax.ts';

/** What the dialer needs to apply the policies of recipient domains. */
export interface RecipientPolicies {
  /** Null without a trusted resolver. */
  readonly dnssec: ValidatingResolver | null;
  readonly sts: (domain: string) => Promise<StsLookup>;
  readonly report: (result: TlsResult) => void;
}

export interface HostPolicy {
  /** For messages. Null if the domain has no policy for this host. */
  readonly name: 'DANE' | 'MTA-STS' | null;
  readonly applied: AppliedTlsPolicy;
  /** True if a failure defers the mail. Otherwise it is only reported. */
  readonly isEnforced: boolean;
  /** A failure that is known before connecting. */
  readonly failure: TlsFailure | null;
  /** For SNI, where it differs from the host name. */
  readonly serverName?: string;
  /** Absent if any certificate will do. */
  readonly check?: (peer: Peer) => TlsFailure | null;
}

const noPolicy: HostPolicy = {
  name: null,
  applied: { type: 'no-policy-found', lines: [], mxPatterns: [] },
  isEnforced: false,
  failure: null,
};

export async function hostPolicyOf(
  target: DaneTarget,
  dnssec: ValidatingResolver | null,
  sts: Promise<StsLookup> | null,
  clock: Clock,
): Promise<HostPolicy> {
  const dane = dnssec === null ? noPolicy : danePolicy(await lookUpDane(target, dnssec), target.host, clock);
  if (sts === null || dane.check !== undefined || dane.failure !== null) return dane;
  const other = stsPolicy(await sts, target.host);
  // Unusable TLSA records require only encryption, so an enforced MTA-STS policy is stricter.
  return dane.isEnforced && !other.isEnforced ? dane : other;
}

function danePolicy(found: DaneLookup, host: string, clock: Clock): HostPolicy {
  if (found.status === 'none') return noPolicy;
  const enforced = { name: 'DANE', isEnforced: true } as const;
  if (found.status === 'failed') {
    const applied = { type: 'tlsa', lines: [], mxPatterns: [host] } as const;
    return { ...enforced, applied, failure: { type: 'dnssec-invalid', reason: found.text } };
  }
  const { baseDomain, records, names } = found;
  const applied = { type: 'tlsa', lines: records.map(formatTlsa).sort(), mxPatterns: [baseDomain] } as const;
  const usable = records.filter(isUsable);
  // RFC 7672 §2.2: TLS is still required, but the server cannot be authenticated.
  if (usable.length === 0) return { ...enforced, applied, failure: null };
  const check = ({ chain }: Peer): TlsFailure | null => checkDane(chain, usable, names, clock.nowMs());
  return { ...enforced, applied, failure: null, serverName: baseDomain, check };
}

function stsPolicy(found: StsLookup, host: string): HostPolicy {
  if (found.status === 'found') return found.policy.mode === 'none' ? noPolicy : activeStsPolicy(found.policy, host);
  if (found.status === 'none') return noPolicy;
  const { failure, mayBeCached } = found;
  const reason = mayBeCached
    ? `the policy cache is unavailable, and the fetch failed: ${failure.reason}`
    : failure.reason;
  // RFC 8461 §3.3: without a cached policy, deliver as if the domain had none.
  const applied = { type: 'sts', lines: [], mxPatterns: [] } as const;
  return { name: 'MTA-STS', applied, isEnforced: mayBeCached, failure: { ...failure, reason } };
}

/** RFC 8460 has no result type for this case. */
export const unlistedHost: TlsFailure = { type: 'validation-failure', reason: 'the policy does not list this MX host' };

function activeStsPolicy(policy: StsPolicy, host: string): HostPolicy {
  return {
    name: 'MTA-STS',
    applied: { type: 'sts', lines: policyLines(policy), mxPatterns: policy.mx },
    isEnforced: policy.mode === 'enforce',
    failure: allowsHost(policy, host) ? null : unlistedHost,
    check: (peer) => checkPublicCertificate(peer, host),
  };
}

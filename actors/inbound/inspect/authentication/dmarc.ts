/** Evaluates DMARC (RFC 9989) for one author domain. `disposition.ts` decides what follows from the result. */
import { evaluateDmarc } from 'mailauth/lib/dmarc/index.js';
import type { DmarcPolicy, PublishedDmarcPolicy } from '../findings.ts';
import type { SpfCheck } from './client-checks.ts';
import { isAligned } from './domains.ts';
import { type DnsContext, withLookups } from './lookups.ts';
import type { DkimCheck } from './signatures.ts';

export interface DmarcCheck {
  readonly domain: string;
  readonly result: 'none' | 'pass' | 'fail' | 'temperror';
  /** Whether each method passed for an aligned domain. This is also known for a domain without a record. */
  readonly isSpfAligned: boolean;
  readonly isDkimAligned: boolean;
  /** True if a lookup failed that might have authenticated the message. */
  readonly isUncertain: boolean;
  /** The policy for this domain after `sp`, `np` and `t`. Null if a DNS failure hides it. */
  readonly policy: DmarcPolicy | null;
  readonly published: PublishedDmarcPolicy | null;
}

/** mailauth's result, with the record that its own type omits. */
interface Evaluation {
  readonly status: { readonly result: DmarcCheck['result'] };
  readonly policyDomain: string;
  readonly policy: DmarcPolicy;
  readonly p: DmarcPolicy;
  readonly sp: DmarcPolicy;
  readonly np?: DmarcPolicy;
  readonly testMode: boolean;
  readonly alignment?: Readonly<Record<'spf' | 'dkim', { readonly result?: string; readonly strict: boolean }>>;
  readonly record?: { readonly rua?: unknown; readonly fo?: unknown };
}

/** A tree walk takes up to eight lookups. Walks for subdomains of the author's domain share most of theirs. */
const limits = { lookupsMax: 32, msMax: 15_000 };

export async function checkDmarc(
  context: DnsContext,
  domain: string,
  spf: SpfCheck,
  dkim: readonly DkimCheck[],
): Promise<DmarcCheck> {
  const spfDomains = domainsWith('pass', [spf]);
  const dkimDomains = domainsWith('pass', dkim);
  const { response } = await withLookups(context, limits, ({ resolve }) => {
    const signers = dkimDomains.map((signer) => ({ domain: signer }));
    return evaluateDmarc({
      headerFrom: domain,
      spfDomains,
      dkimDomains: signers,
      resolver: resolve as never,
      strict: true,
    });
  });
  if (response === false) throw new Error(`mailauth did not accept the author domain ${domain}`);
  const evaluation = response as unknown as Evaluation;
  const { alignment, status } = evaluation;
  const hasAligned = (domains: readonly string[], isStrict: boolean): boolean =>
    domains.some((each) => isAligned(domain, each, isStrict));
  const mightPass =
    hasAligned(domainsWith('temperror', [spf]), alignment?.spf.strict === true) ||
    hasAligned(domainsWith('temperror', dkim), alignment?.dkim.strict === true);
  const isUncertain = mightPass || status.result === 'temperror';
  if (alignment === undefined) {
    // If the record could not be read, only the domain itself is aligned whatever the record says.
    const isUnknown = status.result === 'temperror';
    const aligned = {
      isSpfAligned: hasAligned(spfDomains, isUnknown),
      isDkimAligned: hasAligned(dkimDomains, isUnknown),
    };
    return {
      domain,
      result: status.result,
      ...aligned,
      isUncertain,
      policy: isUnknown ? null : 'none',
      published: null,
    };
  }
  // mailauth assumes the weaker of `sp` and `np` if it cannot find out whether a subdomain exists.
  const isPolicyUnknown =
    status.result === 'temperror' && evaluation.np !== undefined && evaluation.np !== evaluation.sp;
  return {
    domain,
    result: status.result === 'fail' && mightPass ? 'temperror' : status.result,
    isSpfAligned: alignment.spf.result !== undefined,
    isDkimAligned: alignment.dkim.result !== undefined,
    isUncertain,
    policy: isPolicyUnknown ? null : evaluation.policy,
    published: publishedPolicy(evaluation),
  };
}

function domainsWith(wanted: string, checks: readonly (SpfCheck | DkimCheck)[]): string[] {
  return checks.filter(({ result, domain }) => result === wanted && domain !== '').map(({ domain }) => domain);
}

function publishedPolicy({ policyDomain, p, sp, np, testMode, alignment, record }: Evaluation): PublishedDmarcPolicy {
  return {
    domain: policyDomain,
    p,
    sp,
    np: np ?? null,
    adkim: alignment?.dkim.strict === true ? 's' : 'r',
    aspf: alignment?.spf.strict === true ? 's' : 'r',
    isTesting: testMode,
    fo: typeof record?.fo === 'string' ? record.fo : null,
    rua: typeof record?.rua === 'string' ? record.rua.split(',').map((uri) => uri.trim()) : [],
  };
}

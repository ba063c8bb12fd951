/** Finds the TLSA records of an MX host (RFC 7672 §2.2). A domain without DNSSEC causes no additional query. */
import type { Answer } from '../../../base/dns/resolver.ts';
import type { TlsaRecord, ValidatingResolver } from '../../../base/dns/validating-resolver.ts';

export interface DaneTarget {
  readonly domain: string;
  readonly host: string;
  readonly port: number;
  readonly ipVersions: readonly (4 | 6)[];
}

export type DaneLookup =
  | { readonly status: 'none' }
  /** An answer is bogus or missing, so the host may have records. */
  | { readonly status: 'failed'; readonly text: string }
  | {
      readonly status: 'found';
      /** The name under which the records are published. */
      readonly baseDomain: string;
      readonly records: readonly TlsaRecord[];
      /** The reference identifiers of RFC 7672 §3.2.2. */
      readonly names: readonly string[];
    };

const none: DaneLookup = { status: 'none' };

const failed = (what: string, { text }: { readonly text: string }): DaneLookup => ({
  status: 'failed',
  text: `the lookup of ${what} failed or has an invalid DNSSEC signature (${text})`,
});

/** The MX and address answers are normally in the cache, because the dialer has just used them. */
export async function lookUpDane(target: DaneTarget, dns: ValidatingResolver): Promise<DaneLookup> {
  const { domain, host, port } = target;
  const mx = await dns.mx(domain);
  if (mx.status === 'failed') return failed(domain, mx);
  if (!mx.authenticated) return none;
  const candidates = await baseDomainsOf(target, dns);
  if (!Array.isArray(candidates)) return failed(host, candidates);
  for (const baseDomain of candidates) {
    const name = `_${port}._tcp.${baseDomain}`;
    const tlsa = await dns.tlsa(name);
    if (tlsa.status === 'failed') return failed(name, tlsa);
    if (tlsa.status !== 'found' || !tlsa.authenticated) continue;
    const names = [...new Set([baseDomain, domain, canonicalNameOf(mx) ?? domain])];
    return { status: 'found', baseDomain, records: tlsa.records, names };
  }
  return none;
}

const canonicalNameOf = (answer: Answer<unknown>): string | undefined =>
  answer.status === 'found' ? answer.canonicalName : undefined;

/** RFC 7672 §2.2.2. Name servers of unsigned zones often mishandle TLSA queries, so they get none. */
async function baseDomainsOf(
  { host, ipVersions }: DaneTarget,
  dns: ValidatingResolver,
): Promise<string[] | { readonly text: string }> {
  let text = 'no address';
  for (const version of ipVersions) {
    const answer = await dns.addresses(host, version);
    if (answer.status === 'failed') text = answer.text;
    if (answer.status !== 'found') continue;
    const expanded = answer.canonicalName ?? host;
    if (answer.authenticated) return [...new Set([expanded, host])];
    if (expanded === host) return [];
    // A signed alias may lead to an unsigned zone.
    const alias = await dns.cname(host);
    if (alias.status === 'failed') return alias;
    return alias.authenticated ? [host] : [];
  }
  return { text };
}

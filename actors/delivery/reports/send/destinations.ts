/** Finds the addresses that have asked for a report. Only `mailto:` URIs are used. */
import type { Resolver } from '../../../base/dns/resolver.ts';
import { domainOrNull, organizationOf } from '../domains.ts';

export interface Destination {
  readonly address: string;
  readonly host: string;
  /** The size limit of RFC 7489 §6.2, which RFC 9989 made obsolete but which records still have. */
  readonly bytesMax: number;
}

export interface Destinations {
  readonly found: readonly Destination[];
  /** False if a DNS failure may have hidden a destination. */
  readonly isComplete: boolean;
}

const destinationsMax = 5;
const nameLengthMax = 253;

/** Applies RFC 9990 "Verifying External Destinations", so that a domain cannot direct reports at a third party. */
export async function dmarcDestinations(dns: Resolver, domain: string, uris: readonly string[]): Promise<Destinations> {
  const checked = await Promise.all(parseUris(uris).map((each) => authorised(dns, domain, each)));
  return { found: limited(checked.flatMap((each) => each ?? [])), isComplete: !checked.includes(null) };
}

/** RFC 8460 §3: a domain with several records has asked for no reports. */
export async function tlsDestinations(dns: Resolver, domain: string): Promise<Destinations> {
  const records = await recordsAt(dns, `_smtp._tls.${domain}`, /^v=TLSRPTv1\s*;/);
  return { found: records?.length === 1 ? parseUris(records.flatMap(ruaOf)) : [], isComplete: records !== null };
}

/** Returns null after a DNS failure. */
async function authorised(dns: Resolver, domain: string, wanted: Destination): Promise<readonly Destination[] | null> {
  if (organizationOf(wanted.host) === organizationOf(domain)) return [wanted];
  const records = await recordsAt(dns, `${domain}._report._dmarc.${wanted.host}`, /^[vV]\s*=\s*DMARC1\s*(?:;|$)/);
  if (records === null) return null;
  if (records.length === 0) return [];
  const uris = records.flatMap(ruaOf);
  if (uris.length === 0) return [wanted];
  const overrides = parseUris(uris);
  return overrides.every(({ host }) => host === wanted.host) ? overrides : [];
}

/** Returns null after a DNS failure. */
async function recordsAt(dns: Resolver, name: string, version: RegExp): Promise<string[] | null> {
  if (name.length > nameLengthMax) return [];
  const answer = await dns.txt(name);
  if (answer.status === 'failed') return null;
  const records = answer.status === 'found' ? answer.records : [];
  return records.map((strings) => strings.join('')).filter((record) => version.test(record));
}

const ruaOf = (record: string): string[] =>
  record.split(';').flatMap((tag) => /^rua\s*=(.+)$/is.exec(tag.trim())?.[1]?.split(',') ?? []);

const parseUris = (uris: readonly string[]): Destination[] => limited(uris.flatMap((uri) => parseUri(uri) ?? []));

const limited = (all: readonly Destination[]): Destination[] =>
  [...new Map(all.map((each) => [each.address.toLowerCase(), each])).values()].slice(0, destinationsMax);

function parseUri(uri: string): Destination | null {
  const [, encoded = '', size, unit = ''] = /^mailto:([^?!]+)(?:\?[^!]*)?(?:!(\d+)([kmgt])?)?$/i.exec(uri.trim()) ?? [];
  const address = encoded.replace(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  // The address goes into a header field and an SMTP command, so only unquoted ASCII without a route is accepted.
  const [, local, name = ''] = /^([\w#$&'*+/=?^`{|}~.-]{1,64})@([\w.-]+)$/.exec(address) ?? [];
  const host = domainOrNull(name);
  if (local === undefined || host === null) return null;
  const factor = 1024 ** ['', 'k', 'm', 'g', 't'].indexOf(unit.toLowerCase());
  return { address: `${local}@${host}`, host, bytesMax: size === undefined ? Infinity : Number(size) * factor };
}

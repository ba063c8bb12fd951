/** Matches the certificates of a server against TLSA records (RFC 7672 §3). Pure. */
import { createPublicKey, hash, type KeyObject, type X509Certificate } from 'node:crypto';
import type { TlsaRecord } from '../../../base/dns/validating-resolver.ts';
import type { TlsFailure } from '../../../mail/tls-result.ts';
import { allowsName, type CaConstraints, constraintsOf } from './certificate-constraints.ts';

const usages = { trustAnchor: 2, endEntity: 3 };
const selectors = { certificate: 0, publicKey: 1 };
/** By matching type. Type 0 is the complete value. */
const digests = new Map([
  [1, { name: 'sha256', bytes: 32 }],
  [2, { name: 'sha512', bytes: 64 }],
]);

/** The PKIX usages 0 and 1 do not apply to SMTP (RFC 7672 §3.1.3). */
export function isUsable({ usage, selector, matchingType, certificate }: TlsaRecord): boolean {
  const hasValue =
    matchingType === 0 ? certificate.length > 0 : digests.get(matchingType)?.bytes === certificate.length;
  return Object.values(usages).includes(usage) && Object.values(selectors).includes(selector) && hasValue;
}

export const formatTlsa = ({ usage, selector, matchingType, certificate }: TlsaRecord): string =>
  `${usage} ${selector} ${matchingType} ${certificate.toString('hex')}`;

const noMatch: TlsFailure = { type: 'validation-failure', reason: 'the certificate matches no TLSA record' };

/**
 * @param records usable records
 * @param names the names of which a certificate under a trust anchor must have one
 */
export function checkDane(
  chain: readonly X509Certificate[],
  records: readonly TlsaRecord[],
  names: readonly string[],
  nowMs: number,
): TlsFailure | null {
  const [leaf] = chain;
  if (leaf === undefined) return noMatch;
  try {
    // RFC 7672 §3.1.1: the names and dates of the certificate do not matter.
    if (records.some((record) => record.usage === usages.endEntity && matches(record, leaf))) return null;
    const anchors = records.filter(({ usage }) => usage === usages.trustAnchor);
    const path = pathToAnchor(chain, anchors);
    return path === null ? noMatch : checkPath(path, names, nowMs);
  } catch (error) {
    // The server chooses these bytes, including key types that cannot be read.
    return { type: 'validation-failure', reason: `the certificate cannot be read (${String(error)})` };
  }
}

function matches({ selector, matchingType, certificate: expected }: TlsaRecord, certificate: X509Certificate): boolean {
  const selected =
    selector === selectors.certificate
      ? certificate.raw
      : certificate.publicKey.export({ type: 'spki', format: 'der' });
  const digest = digests.get(matchingType);
  return expected.equals(digest === undefined ? selected : hash(digest.name, selected, 'buffer'));
}

interface Path {
  /** From the server's certificate up to the one that the anchor signed. */
  readonly certificates: readonly X509Certificate[];
  /** Null if the anchor is a bare key. */
  readonly anchor: X509Certificate | null;
}

/** Returns null unless every signature up to an anchor is valid. */
function pathToAnchor(chain: readonly X509Certificate[], anchors: readonly TlsaRecord[]): Path | null {
  // RFC 7671 §5.2.3: the server need not send an anchor whose complete key is in the record.
  const keys = anchors.flatMap(bareKeyOf);
  for (const [index, certificate] of chain.entries()) {
    const certificates = chain.slice(0, index + 1);
    if (keys.some((key) => certificate.verify(key))) return { certificates, anchor: null };
    const issuer = chain[index + 1];
    if (issuer?.ca !== true || !certificate.checkIssued(issuer) || !certificate.verify(issuer.publicKey)) return null;
    if (anchors.some((record) => matches(record, issuer))) return { certificates, anchor: issuer };
  }
  return null;
}

function bareKeyOf({ selector, matchingType, certificate }: TlsaRecord): KeyObject[] {
  if (selector !== selectors.publicKey || matchingType !== 0) return [];
  try {
    return [createPublicKey({ key: certificate, format: 'der', type: 'spki' })];
  } catch {
    // A malformed key matches nothing, and the other records still count.
    return [];
  }
}

function checkPath({ certificates, anchor }: Path, names: readonly string[], nowMs: number): TlsFailure | null {
  const isCurrent = ({ validFromDate, validToDate }: X509Certificate): boolean =>
    validFromDate.getTime() <= nowMs && nowMs <= validToDate.getTime();
  if (!certificates.every(isCurrent)) {
    return { type: 'certificate-expired', reason: 'a certificate has expired or is not valid yet' };
  }
  const [leaf, ...issuers] = anchor === null ? certificates : [...certificates, anchor];
  // RFC 7672 §3.2.3: the common name counts only without subject alternative names.
  const own = names.filter((name) => leaf!.checkHost(name, { partialWildcards: false }) !== undefined);
  if (own.length === 0) return { type: 'certificate-host-mismatch', reason: 'the certificate is for another name' };
  const constraints = issuers.map(({ raw }) => constraintsOf(raw));
  const allows = (name: string) => (each: CaConstraints, casBelow: number) =>
    casBelow <= each.pathLengthMax && allowsName(each, name);
  return own.some((name) => constraints.every(allows(name)))
    ? null
    : { type: 'certificate-not-trusted', reason: 'the certificate violates the constraints of its CA' };
}

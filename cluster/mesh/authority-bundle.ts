/**
 * The CA certificates that a node trusts (`cluster-ca.pem`), and checks of certificates against them. The bundle holds one CA,
 * or two during a rotation. The first is the issuer of the node's own certificate, and join tokens pin it.
 */
import { createPublicKey, hash, type KeyObject, X509Certificate } from 'node:crypto';

/** One certificate a text. */
export const splitBundle = (pem: string): readonly string[] =>
  pem.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----\n?/g) ?? [];

/** Null: none of them signed it. */
export function issuerIn(authorities: readonly string[], certificate: string): string | null {
  const leaf = new X509Certificate(certificate);
  return authorities.find((each) => isIssuedBy(leaf, new X509Certificate(each))) ?? null;
}

/** @param authorities PEM of each */
export function bundleFor(authorities: readonly string[], certificate: string): string {
  const first = issuerIn(authorities, certificate);
  return [first, ...authorities.filter((each) => each !== first)]
    .map((each) => (each === null ? '' : lined(each)))
    .join('');
}

const lined = (pem: string): string => (pem.endsWith('\n') ? pem : `${pem}\n`);

/** SHA-256 of the public key (SPKI), base64url. Of a text: PEM of a public key or of a certificate. */
export function keyHashOf(of: string | KeyObject | X509Certificate): string {
  const key = of instanceof X509Certificate ? of.publicKey : typeof of === 'string' ? createPublicKey(of) : of;
  return hash('sha256', key.export({ type: 'spki', format: 'der' }), 'base64url');
}

/** Whether the CA signed it. Says nothing of times. */
export function isIssuedBy(certificate: X509Certificate, ca: X509Certificate): boolean {
  return ca.ca && certificate.checkIssued(ca) && certificate.verify(ca.publicKey);
}

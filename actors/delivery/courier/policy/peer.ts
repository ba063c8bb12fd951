/** The certificates that a server presented, and their check against the system's certificate authorities. */
import { X509Certificate } from 'node:crypto';
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';
import type { TlsFailure } from '../../../mail/tls-result.ts';

export interface Peer {
  /** The server's certificate, then each issuer. Signatures are not checked yet. */
  readonly chain: readonly X509Certificate[];
  /** The reason that the system's authorities do not vouch for it, as an OpenSSL or Node code. Null if they do. */
  readonly distrust: string | null;
}

const chainLengthMax = 10;

export function peerOf(socket: TLSSocket): Peer {
  const chain: X509Certificate[] = [];
  let next: Partial<DetailedPeerCertificate> | null | undefined = socket.getPeerCertificate(true);
  while (next?.raw !== undefined && chain.length < chainLengthMax) {
    chain.push(new X509Certificate(next.raw));
    // A root is its own issuer.
    next = next.issuerCertificate === next ? null : next.issuerCertificate;
  }
  return { chain, distrust: socket.authorized ? null : String(socket.authorizationError) };
}

/** RFC 8461 §4.2: a public CA, and the host name as a subject alternative name. */
export function checkPublicCertificate({ chain: [leaf], distrust }: Peer, host: string): TlsFailure | null {
  if (distrust === 'CERT_HAS_EXPIRED') return { type: 'certificate-expired', reason: 'the certificate has expired' };
  if (distrust !== null && distrust !== 'ERR_TLS_CERT_ALTNAME_INVALID') {
    return { type: 'certificate-not-trusted', reason: `the certificate is not trusted (${distrust})` };
  }
  const hasName = leaf?.checkHost(host, { subject: 'never', partialWildcards: false }) !== undefined;
  return hasName && distrust === null
    ? null
    : { type: 'certificate-host-mismatch', reason: 'the certificate is for another name' };
}

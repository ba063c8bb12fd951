/**
 * TLS between nodes: version 1.3 only, mutual authentication, and only the cluster's CA.
 *
 * The presented chain includes the CA certificate, because a joining node knows only its hash.
 *
 * A member with an expired certificate is still accepted if the cluster map has its key, because it can renew only through its
 * peers.
 */
import { X509Certificate } from 'node:crypto';
import {
  connect,
  type ConnectionOptions,
  createSecureContext,
  type PeerCertificate,
  type SecureContext,
  type SecureContextOptions,
  type TLSSocket,
} from 'node:tls';
import { issuerIn, splitBundle, keyHashOf } from './authority-bundle.ts';

export interface MeshIdentity {
  readonly certificatePem: string;
  readonly keyPem: string;
  /** Of the cluster's authority; two, one behind the other, while it is changed. */
  readonly caPem: string;
}

export function serverTls({ certificatePem, keyPem, caPem }: MeshIdentity): SecureContextOptions {
  return { minVersion: 'TLSv1.3', ca: caPem, cert: `${certificatePem.trimEnd()}\n${caPem}`, key: keyPem };
}

/** Stands for the cluster id in the throwaway CA of a node that waits for its peers. */
export const noClusterId = 'none';

const timeCodes: ReadonlySet<unknown> = new Set(['CERT_HAS_EXPIRED', 'CERT_NOT_YET_VALID']);

/**
 * Whether the other end is a node of the cluster. Says nothing of which.
 * @param keyHash of the node that it says it is, by the map; null: not there
 */
export function isOfCluster(socket: TLSSocket, caPem: string, keyHash: (name: string) => string | null): boolean {
  if (socket.authorized) return true;
  if (!timeCodes.has(socket.authorizationError)) return false;
  // TLS tells one fault only, so the others are looked for here. `getPeerX509Certificate` would take the certificate out of the socket.
  const certificate = new X509Certificate(socket.getPeerCertificate().raw);
  const known = keyHash(nameIn(socket) ?? '');
  return keyHashOf(certificate) === known && issuerIn(splitBundle(caPem), certificate.toString()) !== null;
}

/** @param faultOf why there is no speaking with whoever answered; asked before a byte is sent */
export function connectJudged(to: ConnectionOptions, faultOf: (socket: TLSSocket) => Error | null): TLSSocket {
  const socket = connect({ ...to, path: undefined, rejectUnauthorized: false, checkServerIdentity: () => undefined });
  socket.once('secureConnect', () => {
    const fault = faultOf(socket);
    if (fault !== null) socket.destroy(fault);
  });
  return socket;
}

export function nameIn(socket: TLSSocket): string | null {
  const name: unknown = socket.getPeerCertificate().subject?.CN;
  return typeof name === 'string' && name.length > 0 ? name : null;
}

/** Returns who the other end claims to be, if that is a node of another cluster. The claim is not verified. */
export function otherClusterOf(socket: TLSSocket): { readonly node: string; readonly clusterId: string } | null {
  const { CN: authority, O: clusterId } = socket.getPeerCertificate().issuer ?? {};
  const own = (socket.getCertificate() as PeerCertificate | null)?.issuer?.O;
  const node = nameIn(socket);
  if (authority !== 'Ringpost CA' || clusterId === own || !isPlainName(clusterId) || !isPlainName(node)) return null;
  return { node, clusterId };
}

const isPlainName = (value: unknown): value is string => typeof value === 'string' && /^[\w-]{1,64}$/.test(value);

/** A value that only the two ends of this connection share (RFC 9266 §2). */
export const channelBindingOf = (socket: TLSSocket): Uint8Array =>
  socket.exportKeyingMaterial(32, 'EXPORTER-Channel-Binding', Buffer.alloc(0));

export function clientContext(identity: MeshIdentity): SecureContext {
  return createSecureContext(serverTls(identity));
}

/**
 * Renews a node's certificate for the same key, long before it expires or when the CA has changed.
 *
 * Guarantees: no operator is needed, even if the certificate expired while the node was down. After an interruption the old
 * certificate still works.
 * Leaves to others: scheduling (`authority-keeper.ts`), using the new certificate (`../mesh/`).
 */
import { X509Certificate } from 'node:crypto';
import { type Clock, timeRangeOf } from '../../runtime/base/clock.ts';
import type { NodeId } from '../../runtime/base/ids.ts';
import { type ClusterMap, theCluster } from '../membership/metadata/protocol.ts';
import type { MetadataClient } from '../membership/metadata-client.ts';
import { issuerIn, keyHashOf } from '../mesh/authority-bundle.ts';
import { openCa } from './ca-key.ts';
import { publicKeyOf, issueNodeCertificate } from './certificates.ts';
import { type Identity, writeCertificate } from './identity-files.ts';

export interface RenewalOptions {
  readonly identity: Identity;
  readonly node: NodeId;
  readonly dataDirectory: string;
  /** As that node. */
  readonly commands: Pick<MetadataClient, 'ask' | 'query'>;
  readonly clock: Clock;
  /** Who signs now. */
  readonly map: Pick<ClusterMap, 'caCertificate'>;
}

/** Less than a third of its life is left; or it has not begun, since the clock was ahead when it was made. */
export function isRenewalDue(certificate: string, nowMs: number): boolean {
  const { validFromDate, validToDate } = new X509Certificate(certificate);
  const endMs = validToDate.getTime();
  const beginMs = validFromDate.getTime();
  return nowMs < beginMs || endMs - nowMs < (endMs - beginMs) / 3;
}

/**
 * Null: it is not due.
 * @throws {OperationError} `nodeUnknown`, `nodeRemoved`, or what is transient: try again later, there is time
 */
export async function renewIfDue(options: RenewalOptions): Promise<Identity | null> {
  const { identity, node, dataDirectory, commands, clock, map } = options;
  const { nowMs, earliestMs, latestMs } = timeRangeOf(clock);
  // Peers would reject a certificate with wrong dates, and the node needs them to get another.
  if (earliestMs !== latestMs) return null;
  const isOfNow = issuerIn([map.caCertificate], identity.certificate) !== null;
  if (isOfNow && !isRenewalDue(identity.certificate, nowMs)) return null;
  const ca = await openCa(commands, identity.key);
  const publicKeyPem = publicKeyOf(identity.key);
  const certificate = await issueNodeCertificate({ ca: ca.certificate, caKey: ca.key, node, publicKeyPem, nowMs });
  const keyHash = keyHashOf(publicKeyPem);
  // Committed first: who comes for this name and key is given what the cluster knows.
  await commands.ask(theCluster, { kind: 'renew', node, keyHash, certificate });
  await writeCertificate(dataDirectory, certificate);
  return { ...identity, certificate };
}

/**
 * Reads the cluster's CA key on a node, and encrypts it for other nodes.
 *
 * Guarantees: the key is in memory only while it is used. Once all nodes support encryption, no row or frame holds it in clear.
 */
import type { ClusterAnswers, NodeRecord, SealedKeys } from '../membership/metadata/protocol.ts';
import { theCluster } from '../membership/metadata/protocol.ts';
import type { MetadataClient } from '../membership/metadata-client.ts';
import { publicKeyOfCertificate } from './certificates.ts';
import type { CaPem } from './certificate-making.ts';
import { seal, unseal } from './sealing.ts';

export interface OpenedCa extends CaPem {
  readonly sealed: ClusterAnswers['ca'];
}

/** @param key the node's own @throws {OperationError} `caKeyNotHere`, `sealBroken`, or what is transient */
export async function openCa(commands: Pick<MetadataClient, 'query'>, key: string): Promise<OpenedCa> {
  const sealed = await commands.query(theCluster, { kind: 'ca' });
  return { certificate: sealed.certificate, key: sealed.isClear ? sealed.key : unseal(sealed.key, key), sealed };
}

export function sealForNodes(caKey: string, nodes: readonly Pick<NodeRecord, 'id' | 'certificate'>[]): SealedKeys {
  return Object.fromEntries(nodes.map(({ id, certificate }) => [id, seal(caKey, publicKeyOfCertificate(certificate))]));
}

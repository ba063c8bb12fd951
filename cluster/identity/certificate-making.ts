/**
 * Makes the certificates of the cluster CA and of its nodes. Both forms are fixed.
 *
 * Leaves to others: checking certificates and keys (`certificates.ts`).
 */
import { createPublicKey, hash, type KeyObject, X509Certificate } from 'node:crypto';
import type { NodeId } from '../../runtime/base/ids.ts';
import {
  attribute,
  booleanTrue,
  criticalExtension,
  element,
  extension,
  hostExtensions,
  keyUsages,
  sequence,
  signed,
  tag,
} from '../../runtime/codec/x509.ts';

const caYears = 20;
const dayMs = 24 * 3_600_000;
const yearMs = 365.25 * dayMs;

/** PEM, both. */
export interface CaPem {
  readonly certificate: string;
  readonly key: string;
}

export interface IssueOptions {
  /** PEM of the CA's certificate and key. */
  readonly ca: string;
  readonly caKey: string;
  readonly node: NodeId;
  readonly publicKeyPem: string;
  readonly nowMs: number;
  /** Default 825. */
  readonly days?: number;
}

export function makeCa(key: string, clusterId: string, nowMs: number): CaPem {
  const publicKey = createPublicKey(key);
  const name = sequence(attribute('commonName', 'Ringpost CA'), attribute('organization', clusterId));
  const certificate = signed(key, {
    issuer: name,
    subject: name,
    publicKey,
    nowMs,
    lifeMs: caYears * yearMs,
    extensions: [
      // Signs nodes, and nothing that could sign again.
      criticalExtension('basicConstraints', sequence(booleanTrue, element(tag.integer, Buffer.of(0)))),
      criticalExtension('keyUsage', element(tag.bits, keyUsages.certificatesAndCrls)),
      extension('subjectKeyIdentifier', element(tag.octets, keyIdentifierOf(publicKey))),
    ],
  });
  return { certificate, key };
}

interface MakeOptions extends Omit<IssueOptions, 'publicKeyPem'> {
  readonly publicKey: KeyObject;
  readonly days: number;
}

export function makeNodeCertificate({ ca, caKey, node, publicKey, nowMs, days }: MakeOptions): string {
  const authority = new X509Certificate(ca);
  // The subject follows the version, the serial number, the algorithm, the issuer and the validity.
  const caSubject = contentAt(contentAt(contentAt(authority.raw, 0), 0), 5);
  return signed(caKey, {
    issuer: sequence(caSubject),
    subject: sequence(attribute('commonName', node)),
    publicKey,
    nowMs,
    lifeMs: days * dayMs,
    extensions: [
      ...hostExtensions(node),
      extension('subjectKeyIdentifier', element(tag.octets, keyIdentifierOf(publicKey))),
      extension('authorityKeyIdentifier', sequence(element(tag.keyIdentifier, keyIdentifierOf(authority.publicKey)))),
    ],
  });
}

/** RFC 5280 §4.2.1.2, method 1. */
function keyIdentifierOf(publicKey: KeyObject): Buffer {
  const bits = contentAt(contentAt(publicKey.export({ type: 'spki', format: 'der' }), 0), 1);
  return hash('sha1', bits.subarray(1), 'buffer');
}

/** Returns the content of one of several consecutive elements. OpenSSL has encoded them, so they need no checks. */
function contentAt(elements: Buffer, index: number): Buffer {
  const lengthBytes = Math.max(0, elements[1]! - 0x80);
  const start = 2 + lengthBytes;
  const end = start + (lengthBytes === 0 ? elements[1]! : elements.readUIntBE(2, lengthBytes));
  return index === 0 ? elements.subarray(start, end) : contentAt(elements.subarray(end), index - 1);
}

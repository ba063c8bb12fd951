/**
 * Encodes the certificates of the cluster CA and of its nodes (RFC 5280 §4.1, in DER). Keys and signatures come from node:crypto.
 *
 * Both forms are fixed. @peculiar/x509 gives the same bytes, but loads 200 modules and changes the global `Reflect` of the process.
 * Leaves to others: checking certificates and keys (`certificates.ts`).
 */
import { createPublicKey, hash, type KeyObject, sign, X509Certificate } from 'node:crypto';
import type { NodeId } from '../../runtime/base/ids.ts';
import { systemRandom } from '../../runtime/base/random.ts';

const caYears = 20;
const dayMs = 24 * 3_600_000;
const yearMs = 365.25 * dayMs;
/** Clocks of nodes may be behind that of the one which signs. */
const backdatedMs = dayMs;

const tag = {
  integer: 0x02,
  bits: 0x03,
  octets: 0x04,
  oid: 0x06,
  utf8: 0x0c,
  printable: 0x13,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
  keyIdentifier: 0x80,
  dnsName: 0x82,
  version: 0xa0,
  extensions: 0xa3,
} as const;

/** Object identifiers, already encoded. */
const oids = {
  ecdsaWithSha256: '2a8648ce3d040302',
  commonName: '550403',
  organization: '55040a',
  subjectKeyIdentifier: '551d0e',
  keyUsage: '551d0f',
  subjectAltName: '551d11',
  basicConstraints: '551d13',
  authorityKeyIdentifier: '551d23',
  extendedKeyUsage: '551d25',
  serverAuth: '2b06010505070301',
  clientAuth: '2b06010505070302',
} as const;

/** Each is the number of unused bits, then the bits. */
const keyUsages = { digitalSignature: Buffer.of(7, 0x80), certificatesAndCrls: Buffer.of(1, 0x06) } as const;
const booleanTrue = Buffer.of(0x01, 1, 0xff);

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
      criticalExtension('basicConstraints', sequence()),
      criticalExtension('keyUsage', element(tag.bits, keyUsages.digitalSignature)),
      extension('extendedKeyUsage', sequence(oid('serverAuth'), oid('clientAuth'))),
      extension('subjectAltName', sequence(element(tag.dnsName, Buffer.from(node)))),
      extension('subjectKeyIdentifier', element(tag.octets, keyIdentifierOf(publicKey))),
      extension('authorityKeyIdentifier', sequence(element(tag.keyIdentifier, keyIdentifierOf(authority.publicKey)))),
    ],
  });
}

interface CertificateFields {
  readonly issuer: Buffer;
  readonly subject: Buffer;
  readonly publicKey: KeyObject;
  readonly nowMs: number;
  readonly lifeMs: number;
  readonly extensions: readonly Buffer[];
}

/** Returns PEM. No simulation depends on a serial number, so its randomness is not injected. */
function signed(
  signingKey: string,
  { issuer, subject, publicKey, nowMs, lifeMs, extensions }: CertificateFields,
): string {
  const algorithm = sequence(oid('ecdsaWithSha256'));
  const body = sequence(
    element(tag.version, element(tag.integer, Buffer.of(2))),
    // The first byte makes the serial number positive, and its encoding minimal.
    element(tag.integer, Buffer.of(1), systemRandom.bytes(15)),
    algorithm,
    issuer,
    sequence(time(nowMs - backdatedMs), time(nowMs + lifeMs)),
    subject,
    publicKey.export({ type: 'spki', format: 'der' }),
    element(tag.extensions, sequence(...extensions)),
  );
  const signature = element(tag.bits, Buffer.of(0), sign('sha256', body, signingKey));
  return new X509Certificate(sequence(body, algorithm, signature)).toString();
}

/** RFC 5280 §4.2.1.2, method 1. */
function keyIdentifierOf(publicKey: KeyObject): Buffer {
  const bits = contentAt(contentAt(publicKey.export({ type: 'spki', format: 'der' }), 0), 1);
  return hash('sha1', bits.subarray(1), 'buffer');
}

/** RFC 5280 §4.1.2.5: the years until 2049 have two digits. */
function time(atMs: number): Buffer {
  const text = new Date(atMs).toISOString().replace(/[-:T]|\.\d+/g, '');
  return text < '2050'
    ? element(tag.utcTime, Buffer.from(text.slice(2)))
    : element(tag.generalizedTime, Buffer.from(text));
}

type OidName = keyof typeof oids;

function attribute(name: OidName, value: string): Buffer {
  const type = /^[a-z\d '()+,./:=?-]*$/i.test(value) ? tag.printable : tag.utf8;
  return element(tag.set, sequence(oid(name), element(type, Buffer.from(value))));
}

const oid = (name: OidName): Buffer => element(tag.oid, Buffer.from(oids[name], 'hex'));
const sequence = (...parts: Uint8Array[]): Buffer => element(tag.sequence, ...parts);
const extension = (name: OidName, value: Buffer): Buffer => sequence(oid(name), element(tag.octets, value));
const criticalExtension = (name: OidName, value: Buffer): Buffer =>
  sequence(oid(name), booleanTrue, element(tag.octets, value));

/** The content must be below 64 KiB. */
function element(type: number, ...parts: Uint8Array[]): Buffer {
  const size = parts.reduce((sum, { length }) => sum + length, 0);
  const length = size < 0x80 ? [size] : size < 0x100 ? [0x81, size] : [0x82, size >> 8, size & 0xff];
  return Buffer.concat([Buffer.of(type, ...length), ...parts]);
}

/** Returns the content of one of several consecutive elements. OpenSSL has encoded them, so they need no checks. */
function contentAt(elements: Buffer, index: number): Buffer {
  const lengthBytes = Math.max(0, elements[1]! - 0x80);
  const start = 2 + lengthBytes;
  const end = start + (lengthBytes === 0 ? elements[1]! : elements.readUIntBE(2, lengthBytes));
  return index === 0 ? elements.subarray(start, end) : contentAt(elements.subarray(end), index - 1);
}

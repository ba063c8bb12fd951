/**
 * Encodes X.509 certificates (RFC 5280 §4.1, in DER). Keys and signatures come from node:crypto.
 *
 * @peculiar/x509 gives the same bytes, but loads 200 modules and changes the global `Reflect` of the process.
 */
import { type KeyObject, sign, X509Certificate } from 'node:crypto';
import { dayMs } from '../base/durations.ts';
import { type Random, systemRandom } from '../base/random.ts';

/** Clocks of nodes may be behind that of the one which signs. */
const backdatedMs = dayMs;

export const tag = {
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
export const keyUsages = { digitalSignature: Buffer.of(7, 0x80), certificatesAndCrls: Buffer.of(1, 0x06) } as const;
export const booleanTrue: Buffer = Buffer.of(0x01, 1, 0xff);

/** The extensions of a host that acts as a TLS server and client. */
export const hostExtensions = (name: string): Buffer[] => [
  criticalExtension('basicConstraints', sequence()),
  criticalExtension('keyUsage', element(tag.bits, keyUsages.digitalSignature)),
  extension('extendedKeyUsage', sequence(oid('serverAuth'), oid('clientAuth'))),
  extension('subjectAltName', sequence(element(tag.dnsName, Buffer.from(name)))),
];

interface CertificateFields {
  readonly issuer: Buffer;
  readonly subject: Buffer;
  readonly publicKey: KeyObject;
  readonly nowMs: number;
  readonly lifeMs: number;
  readonly extensions: readonly Buffer[];
}

/** Returns PEM. */
export function signed(
  signingKey: string,
  { issuer, subject, publicKey, nowMs, lifeMs, extensions }: CertificateFields,
  random: Random = systemRandom,
): string {
  const algorithm = sequence(oid('ecdsaWithSha256'));
  const body = sequence(
    element(tag.version, element(tag.integer, Buffer.of(2))),
    // The first byte makes the serial number positive, and its encoding minimal.
    element(tag.integer, Buffer.of(1), random.bytes(15)),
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

/** RFC 5280 §4.1.2.5: the years until 2049 have two digits. */
function time(atMs: number): Buffer {
  const text = new Date(atMs).toISOString().replace(/[-:T]|\.\d+/g, '');
  return text < '2050'
    ? element(tag.utcTime, Buffer.from(text.slice(2)))
    : element(tag.generalizedTime, Buffer.from(text));
}

type OidName = keyof typeof oids;

export function attribute(name: OidName, value: string): Buffer {
  const type = /^[a-z\d '()+,./:=?-]*$/i.test(value) ? tag.printable : tag.utf8;
  return element(tag.set, sequence(oid(name), element(type, Buffer.from(value))));
}

const oid = (name: OidName): Buffer => element(tag.oid, Buffer.from(oids[name], 'hex'));
export const sequence = (...parts: Uint8Array[]): Buffer => element(tag.sequence, ...parts);
export const extension = (name: OidName, value: Buffer): Buffer => sequence(oid(name), element(tag.octets, value));
export const criticalExtension = (name: OidName, value: Buffer): Buffer =>
  sequence(oid(name), booleanTrue, element(tag.octets, value));

/** The content must be below 64 KiB. */
export function element(type: number, ...parts: Uint8Array[]): Buffer {
  const size = parts.reduce((sum, { length }) => sum + length, 0);
  const length = size < 0x80 ? [size] : size < 0x100 ? [0x81, size] : [0x82, size >> 8, size & 0xff];
  return Buffer.concat([Buffer.of(type, ...length), ...parts]);
}

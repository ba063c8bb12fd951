/** Checks what the CA returned, before it may replace a working certificate. Whether clients trust the root is not checked. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { minuteMs } from '../../../../runtime/base/durations.ts';
import { acmeBadCertificate } from '../codes.ts';
import type { IssuedCertificate } from '../protocol.ts';
import { renewalMs } from '../timetable.ts';
import { printable } from './problem.ts';

const chainCharactersMax = 10_000;
const clockSkewMs = 5 * minuteMs;
const serverAuth = '1.3.6.1.5.5.7.3.1';
const pemBlock = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** @throws {OperationError} `acmeBadCertificate` */
export function checkCertificate(
  text: string,
  { name, keyPem, directory }: Pick<IssuedCertificate, 'name' | 'keyPem' | 'directory'>,
  nowMs: number,
): IssuedCertificate {
  const chain = parseChain(text);
  const leaf = chain[0]!;
  if (!leaf.checkPrivateKey(createPrivateKey(keyPem))) throw acmeBadCertificate('it is for another key');
  if (leaf.checkHost(name, { subject: 'never' }) === undefined) throw acmeBadCertificate(`it does not cover ${name}`);
  if ((leaf.keyUsage as string[] | undefined)?.includes(serverAuth) === false)
    throw acmeBadCertificate('it is not for TLS servers');
  for (const [index, certificate] of chain.entries()) {
    const issuer = chain[index + 1];
    if (issuer !== undefined && !(certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey)))
      throw acmeBadCertificate('the signatures in its chain do not match');
    if (certificate.validToDate.getTime() <= nowMs) throw acmeBadCertificate('it or its issuer has expired');
    if (certificate.validFromDate.getTime() > nowMs + clockSkewMs)
      throw acmeBadCertificate('it or its issuer is not valid yet');
  }
  const facts = {
    directory,
    issuer: printable(/^CN=(.*)$/m.exec(leaf.issuer)?.[1] ?? leaf.issuer),
    serial: leaf.serialNumber.toLowerCase(),
    notBeforeMs: leaf.validFromDate.getTime(),
    notAfterMs: leaf.validToDate.getTime(),
  };
  // It would be ordered again and again without a pause.
  if (renewalMs(facts) <= nowMs) throw acmeBadCertificate('two thirds of its lifetime have already passed');
  return { ...facts, name, keyPem, chainPem: chain.map((certificate) => certificate.toString()).join('') };
}

function parseChain(text: string): X509Certificate[] {
  if (text.length > chainCharactersMax) throw acmeBadCertificate('its chain is too long');
  const blocks = text.match(pemBlock) ?? [];
  // RFC 8555 §11.4: anything but certificates, such as a private key, is rejected. So is a truncated block.
  if (blocks.length === 0 || text.replaceAll(pemBlock, '').includes('-----'))
    throw acmeBadCertificate('it is not a PEM certificate chain');
  try {
    return blocks.map((block) => new X509Certificate(block));
  } catch {
    throw acmeBadCertificate('it cannot be parsed');
  }
}

/**
 * A load message with a DKIM signature. Signing each message would take the cores from the server under test, so the signature
 * is made once: it covers the body, which stays the same, and none of the header fields that change.
 */
import { hash, sign } from 'node:crypto';
import { relaxedField, relaxedMessage } from '../../actors/directory/dkim/relaxed.ts';
import type { LoadMessage } from './session.ts';

export interface LoadKey {
  readonly domain: string;
  readonly selector: string;
  /** An RSA key in PEM form. */
  readonly privateKey: string;
}

const signedNames = ['date', 'from', 'subject', 'mime-version', 'content-type'];

/** @param message ends with CRLF */
export function signatureField(message: Buffer, { domain, selector, privateKey }: LoadKey): Buffer {
  const { fields, body } = relaxedMessage(message);
  // RFC 6376 §3.4.4
  const canonicalBody = Buffer.from(body)
    .toString('latin1')
    .replace(/[ \t]+/g, ' ')
    .replaceAll(' \r\n', '\r\n')
    .replace(/(?:\r\n)+$/, '\r\n');
  const bodyHash = hash('sha256', Buffer.from(canonicalBody, 'latin1'), 'base64');
  const tags = `v=1; a=rsa-sha256; c=relaxed/relaxed; d=${domain}; s=${selector}; h=${signedNames.join(':')}; bh=${bodyHash}; b=`;
  const lines = signedNames.map((name) => fields.findLast((field) => field.name === name)?.line ?? '');
  const signature = sign(
    'sha256',
    Buffer.from(lines.join('') + relaxedField('dkim-signature', tags), 'latin1'),
    privateKey,
  );
  return Buffer.from(`DKIM-Signature: ${tags}${signature.toString('base64')}\r\n`);
}

export function signedMessage(template: LoadMessage, key: LoadKey): LoadMessage {
  const field = signatureField(template.bytes.subarray(0, -'.\r\n'.length), key);
  const bytes = Buffer.concat([field, template.bytes]);
  const headerBytes = template.bytes.length - relaxedMessage(template.bytes).body.length;
  return {
    bytes,
    next(recipient) {
      template.next(recipient);
      template.bytes.copy(bytes, field.length, 0, headerBytes);
    },
  };
}

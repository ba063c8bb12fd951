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

export function signedMessage(template: LoadMessage, { domain, selector, privateKey }: LoadKey): LoadMessage {
  const { fields, body } = relaxedMessage(template.bytes);
  // Without the final dot and empty lines. The body has no blanks, so this is its relaxed form.
  const canonicalBody = Buffer.from(body)
    .toString('latin1')
    .replace(/(?:\r\n)+\.\r\n$/, '\r\n');
  const bodyHash = hash('sha256', canonicalBody, 'base64');
  const tags = `v=1; a=rsa-sha256; c=relaxed/relaxed; d=${domain}; s=${selector}; h=${signedNames.join(':')}; bh=${bodyHash}; b=`;
  const lines = signedNames.map((name) => fields.find((field) => field.name === name)?.line ?? '');
  const signature = sign('sha256', Buffer.from(lines.join('') + relaxedField('dkim-signature', tags)), privateKey);
  const field = Buffer.from(`DKIM-Signature: ${tags}${signature.toString('base64')}\r\n`);
  const bytes = Buffer.concat([field, template.bytes]);
  const headerBytes = template.bytes.length - body.length;
  return {
    bytes,
    next(recipient) {
      template.next(recipient);
      template.bytes.copy(bytes, field.length, 0, headerBytes);
    },
  };
}

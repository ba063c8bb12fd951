/**
 * Builds the DKIM-Signature fields of one message: relaxed/relaxed, one per key.
 *
 * The same input gives the same RSA and Ed25519 signatures. The body is hashed once for all keys. A message without From is not
 * signed, because no verifier would accept the signature (RFC 6376 §5.4).
 *
 * Only mailauth's body hash is used. Its `dkimSign` cannot oversign, so a second From could be added in transit unnoticed. It
 * also parses the private keys again for each message, which makes it over four times slower, and loading it costs each thread
 * about ten times the memory. The tests verify our signatures with mailauth and opendkim.
 */
import { createHash, type KeyObject, sign } from 'node:crypto';
import { RelaxedHash } from 'mailauth/lib/dkim/body/relaxed.js';
import { updateBodyHash } from '../../mail/body-hash.ts';
import type { DkimAlgorithm } from '../local-domain/protocol.ts';
import { relaxedField, relaxedMessage, type RelaxedMessage } from './relaxed.ts';

export interface SignatureKey {
  readonly selector: string;
  readonly algorithm: DkimAlgorithm;
  readonly key: KeyObject;
}

/** Named once more than they are there, so that nobody can put another one on top unnoticed (RFC 6376 §8.15). */
const sealedNames = [
  ...['from', 'to', 'cc', 'subject', 'date', 'message-id', 'reply-to'],
  ...['mime-version', 'content-type', 'content-transfer-encoding'],
];
/** Signed where they are there. Not what servers on the way add or change: Received, Return-Path, Authentication-Results. */
const signedNames = [
  ...['sender', 'in-reply-to', 'references', 'content-id', 'content-description', 'content-disposition'],
  ...['list-id', 'list-help', 'list-unsubscribe', 'list-unsubscribe-post', 'list-subscribe', 'list-post'],
  ...['list-owner', 'list-archive', 'resent-from', 'resent-sender', 'resent-to', 'resent-cc', 'resent-date'],
  ...['resent-message-id', 'feedback-id'],
];
/** RFC 5322 §2.1.1 */
const lineCharactersMax = 78;
const continuation = '\r\n\t';

/** Whole lines with CRLF; '' when there is nothing that can be signed. */
export function signatures(
  domain: string,
  bytes: Uint8Array,
  keys: readonly SignatureKey[],
  nowMs: number,
  knownBodyHash?: string,
): string {
  if (keys.length === 0) return '';
  const { fields, body } = relaxedMessage(bytes);
  if (!fields.some(({ name }) => name === 'from')) return '';
  const bodyHash = knownBodyHash ?? hashOfBody(body);
  const { names, signed } = selectFields(fields);
  return keys.map((key) => signature({ domain, key, names, signed, bodyHash, nowMs })).join('');
}

function hashOfBody(body: Uint8Array): string {
  const hash = new RelaxedHash('sha256');
  updateBodyHash(hash, Buffer.from(body.buffer, body.byteOffset, body.byteLength));
  return hash.digest('base64');
}

/** `names`: for `h=`; `signed`: their fields in this order. RFC 6376 §5.4.2: of equal ones, the lowest first. */
function selectFields(fields: RelaxedMessage['fields']): {
  readonly names: readonly string[];
  readonly signed: string;
} {
  const byName = Map.groupBy(fields, ({ name }) => name);
  const names: string[] = [];
  let signed = '';
  for (const name of [...sealedNames, ...signedNames]) {
    for (const { line } of byName.get(name)?.toReversed() ?? []) {
      names.push(name);
      signed += line;
    }
    if (sealedNames.includes(name)) names.push(name);
  }
  return { names, signed };
}

interface SignatureFacts {
  readonly domain: string;
  readonly key: SignatureKey;
  readonly names: readonly string[];
  readonly signed: string;
  readonly bodyHash: string;
  readonly nowMs: number;
}

function signature({ domain, key, names, signed, bodyHash, nowMs }: SignatureFacts): string {
  const tags = [
    `v=1; a=${key.algorithm}; c=relaxed/relaxed; t=${Math.floor(nowMs / 1000)};`,
    `d=${domain};`,
    `s=${key.selector};`,
    `${folded(`h=${names[0]}`, names.slice(1), ':')};`,
    `bh=${bodyHash};`,
    'b=',
  ];
  const unsigned = tags.join(continuation);
  // RFC 6376 §3.7: the signature's own field comes last, with an empty b= and without a line end.
  const input = Buffer.from(signed + relaxedField('dkim-signature', unsigned), 'latin1');
  const value = signBytes(key, input).toString('base64');
  return `DKIM-Signature: ${unsigned}${folded('', value.match(/.{1,72}/g) ?? [], '')}\r\n`;
}

function signBytes({ algorithm, key }: SignatureKey, input: Buffer): Buffer {
  if (algorithm === 'rsa-sha256') return sign('sha256', input, key);
  // RFC 8463 §3: what Ed25519 signs is the hash.
  return sign(null, createHash('sha256').update(input).digest(), key);
}

/** Joins parts, going on in a new line where the line would grow too long. */
function folded(first: string, parts: readonly string[], between: string): string {
  let text = first;
  let width = first.length;
  for (const part of parts) {
    text += between;
    if (width + between.length + part.length >= lineCharactersMax - 2) {
      text += continuation;
      width = 0;
    }
    text += part;
    width += part.length + between.length;
  }
  return text;
}

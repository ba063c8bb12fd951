/**
 * The join token: `rp1.` and the base64url of [CA certificate hash, secret, checksum].
 *
 * The hash lets the joining node verify the member before it sends anything. The secret is 160 random bits, and the cluster
 * stores only its SHA-256.
 *
 * Leaves to others: expiry and single use (`../membership/metadata/`).
 */
import { hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import type { Random } from '../../runtime/base/random.ts';
import { badToken } from './codes.ts';

export interface JoinToken {
  /** `caHash` of the CA's certificate. */
  readonly caHash: string;
  /** base64url. */
  readonly secret: string;
}

const form = 'rp1.';
const caHashBytes = 32;
const secretBytes = 20;
const checksumBytes = 4;
const packedBytes = caHashBytes + secretBytes + checksumBytes;
/** 4 characters for 3 bytes. */
const textCharacters = form.length + Math.ceil((packedBytes * 4) / 3);

export const newSecret = (random: Random): string => Buffer.from(random.bytes(secretBytes)).toString('base64url');

/** What the cluster keeps. */
export const secretHashOf = (secret: string): string => hash('sha256', secret, 'base64url');

/** Whether it has the form of a secret: what comes from outside is looked at no further otherwise. */
export const isSecret = (text: unknown): text is string => typeof text === 'string' && /^[\w-]{27}$/.test(text);

export function formatToken({ caHash, secret }: JoinToken): string {
  const told = Buffer.concat([Buffer.from(caHash, 'base64url'), Buffer.from(secret, 'base64url')]);
  return form + Buffer.concat([told, checksumOf(told)]).toString('base64url');
}

/** White space in it, from a terminal that broke the line, does no harm. @throws {OperationError} `badToken` */
export function parseToken(text: string): JoinToken {
  const token = text.replaceAll(/\s/g, '');
  if (token.startsWith('rp_')) throw badToken('This is an HTTP API token, not a join token');
  if (!token.startsWith(form)) throw badToken(`The join token does not start with "${form}"`);
  if (token.length !== textCharacters) {
    const what = token.length < textCharacters ? 'short' : 'long';
    throw badToken(`The join token is too ${what}: it has ${token.length} characters instead of ${textCharacters}`);
  }
  const packed = Buffer.from(token.slice(form.length), 'base64url');
  const told = packed.subarray(0, caHashBytes + secretBytes);
  // Not of one who wants to come in: of one who copied by hand, or half of the line.
  // The last character has two bits that say nothing: it has one right spelling too.
  const isCanonical = packed.length === packedBytes && packed.toString('base64url') === token.slice(form.length);
  if (!isCanonical || !checksumOf(told).equals(packed.subarray(told.length))) {
    throw badToken('The join token contains a wrong character');
  }
  return {
    caHash: told.subarray(0, caHashBytes).toString('base64url'),
    secret: told.subarray(caHashBytes).toString('base64url'),
  };
}

function checksumOf(bytes: Uint8Array): Buffer {
  const sum = Buffer.alloc(checksumBytes);
  sum.writeUInt32BE(crc32(bytes));
  return sum;
}

/** The operator's key, which wraps the data keys of a node, and the forms in which it is accepted. */
import { createHmac, createSecretKey, type KeyObject } from 'node:crypto';
import { formatKeyText, keyBytes, keyTextOf, parseKeyText } from '../../base/key-text.ts';
import type { Random } from '../../base/random.ts';
import { storeKeyInvalid } from './errors.ts';

export interface StoreKey {
  readonly secret: KeyObject;
  /** Identifies the key in messages. It reveals nothing about the key. */
  readonly fingerprint: string;
  /** Where the key came from, for messages: a path, a credential or a command. */
  readonly source: string;
  /** The absolute path, if the source is a key file. */
  readonly file?: string;
}

/** The most that is read from a file or a command. */
export const keySourceBytesMax = 64 * 1024;
const fingerprintDigits = 16;
const prefix = 'ringpost-store-key-1-';

export function storeKeyOf(bytes: Uint8Array, source: string): StoreKey {
  const secret = createSecretKey(bytes);
  const digest = createHmac('sha256', secret).update('ringpost fingerprint').digest('hex');
  return { secret, fingerprint: digest.slice(0, fingerprintDigits), source };
}

export const generateStoreKey = (random: Random, source: string): StoreKey =>
  storeKeyOf(random.bytes(keyBytes), source);

export function formatStoreKey({ secret, fingerprint }: StoreKey): string {
  return [
    `# Ringpost store key ${fingerprint}. Keep a copy on another machine: the data cannot be read without it.`,
    formatKeyText(prefix, secret.export()),
    '',
  ].join('\n');
}

/**
 * Accepts the text of `formatStoreKey`, and the forms in which a key management service returns 32 bytes: hex, base64 or raw.
 * @throws {OperationError} `storeKeyInvalid`
 */
export function parseStoreKey(bytes: Uint8Array, source: string): StoreKey {
  const key = keyIn(bytes);
  if (typeof key === 'string') throw storeKeyInvalid(source, key);
  return storeKeyOf(key, source);
}

const isText = (bytes: Uint8Array): boolean => !/[\0-\x08\x0e-\x1f\ufffd]/.test(Buffer.from(bytes).toString());

function keyIn(bytes: Uint8Array): Uint8Array | string {
  if (bytes.length > keySourceBytesMax) return 'is too large to be a key';
  // Text of 32 bytes is a password or a shorter key. Random bytes pass for text less than once in a billion times.
  if (bytes.length === keyBytes && !isText(bytes)) return bytes;
  const text = keyTextOf(bytes);
  if (text === '') return 'contains no key';
  if (text.toLowerCase().startsWith(prefix)) return parseKeyText(prefix, text);
  if (/^[\da-f]{64}$/i.test(text)) return Buffer.from(text, 'hex');
  if (/^[\w+/-]{43}=?$/.test(text)) return Buffer.from(text, 'base64');
  if (/^ringpost-backup-key/i.test(text)) return 'contains a backup key, not a store key';
  return `contains neither a key that starts with "${prefix}" nor 32 bytes in hex, base64 or binary`;
}

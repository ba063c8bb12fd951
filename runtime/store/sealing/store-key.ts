/** The operator's key, which wraps the data keys of a node. */
import { createHmac, createSecretKey, type KeyObject } from 'node:crypto';

export interface StoreKey {
  readonly secret: KeyObject;
  /** Identifies the key in messages. It reveals nothing about the key. */
  readonly fingerprint: string;
  /** Where the key came from, for messages: a path, a credential or a command. */
  readonly source: string;
}

const fingerprintDigits = 16;

export function storeKeyOf(bytes: Uint8Array, source: string): StoreKey {
  const secret = createSecretKey(bytes);
  const digest = createHmac('sha256', secret).update('ringpost fingerprint').digest('hex');
  return { secret, fingerprint: digest.slice(0, fingerprintDigits), source };
}

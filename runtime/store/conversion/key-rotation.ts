/**
 * Replaces the operator's key, which wraps the data keys. No row changes.
 *
 *     begin: both keys open the ring -> the operator replaces the key -> finish: only the new key opens it
 *
 * The operator's key and the ring are in different places and cannot change atomically. Between the two steps the node therefore
 * starts with either key, and a wrapping is removed only after the configured source has returned the key that stays.
 */
import type { KeyRing } from '../sealing/key-ring.ts';
import { flushKeyFile } from '../sealing/key-source.ts';
import type { StoreKey } from '../sealing/store-key.ts';
import {
  keyRotationUnfinished,
  noKeyRotation,
  storeKeyNotInPlace,
  storeKeyUnchanged,
  storeNotEncrypted,
} from './errors.ts';

export interface KeyRotation {
  readonly oldFingerprint: string;
  readonly newFingerprint: string;
}

export function pendingRotation(ring: KeyRing): KeyRotation | null {
  const [oldFingerprint, newFingerprint] = ring.fingerprints;
  return oldFingerprint === undefined || newFingerprint === undefined ? null : { oldFingerprint, newFingerprint };
}

/** Repeating it with the same key changes nothing. @throws {OperationError} */
export function beginRotation(ring: KeyRing, newKey: StoreKey): void {
  const oldKey = keyInUse(ring);
  const pending = pendingRotation(ring);
  if (pending?.newFingerprint === newKey.fingerprint) return;
  if (pending !== null) throw keyRotationUnfinished(pending.newFingerprint);
  if (oldKey.fingerprint === newKey.fingerprint) throw storeKeyUnchanged(newKey.fingerprint);
  ring.wrapWith([oldKey, newKey]);
}

/**
 * Ends a rotation, so that only one of its keys opens the ring.
 * @param readConfiguredKey reads the key that the next start would get
 * @throws {OperationError}
 */
export async function endRotation(
  ring: KeyRing,
  which: 'old' | 'new',
  readConfiguredKey: () => Promise<StoreKey>,
): Promise<void> {
  keyInUse(ring);
  const configured = await readConfiguredKey();
  const pending = pendingRotation(ring);
  if (pending === null) throw noKeyRotation(keyInUse(ring).fingerprint);
  const fingerprint = which === 'new' ? pending.newFingerprint : pending.oldFingerprint;
  if (configured.fingerprint !== fingerprint) throw storeKeyNotInPlace(configured, { which, fingerprint });
  // Otherwise a power loss could bring back the file of a key that no longer opens the ring.
  if (configured.file !== undefined) flushKeyFile(configured.file);
  ring.wrapWith([configured]);
}

/** @throws {OperationError} `storeNotEncrypted` */
export function keyInUse({ storeKey, keyIds }: KeyRing): StoreKey {
  if (storeKey === undefined || keyIds.length === 0) throw storeNotEncrypted(storeKey !== undefined);
  return storeKey;
}

/** The operating errors of the conversion and of key rotation. They name keys only by their fingerprints. */
import { type OperationError, refused, tryLater } from '../../base/errors.ts';

export function conversionFailed(cause: unknown): OperationError {
  const reason = cause instanceof Error ? cause.message : String(cause);
  const problem = `The conversion of the store failed: ${reason}. No data was lost.`;
  const fix = 'check the disk and the permissions of the data directory. The node tries again by itself.';
  return tryLater('conversionFailed', { problem, fix }, cause);
}

export function conversionRunning(): OperationError {
  return tryLater('conversionRunning', {
    problem: 'The store is still being converted.',
    fix: 'run "ringpost store status --wait", then try again.',
  });
}

export function storeNotEncrypted(hasKey: boolean): OperationError {
  return refused('storeNotEncrypted', {
    problem: 'The store of this node is not encrypted, so it has no key to rotate.',
    fix: hasKey
      ? 'encryption has not begun, so you can still configure another key and restart the node.'
      : 'create a key with "ringpost store keygen FILE", set store.keyFile to it, and restart the node.',
  });
}

export function storeKeyUnchanged(fingerprint: string): OperationError {
  return refused('storeKeyUnchanged', {
    problem: `The store already uses this key (fingerprint ${fingerprint}).`,
    fix: 'create a new key with "ringpost store keygen FILE", and name that file.',
  });
}

export const finishRotation =
  'put the new key in place of the old one, and run "ringpost store rotate-key --finish". To keep the old key, use --cancel.';

export function keyRotationUnfinished(newFingerprint: string): OperationError {
  return refused('keyRotationUnfinished', {
    problem: `The rotation to the key with fingerprint ${newFingerprint} is not finished.`,
    fix: finishRotation,
  });
}

export function noKeyRotation(fingerprint: string): OperationError {
  return refused('noKeyRotation', {
    problem: `No key rotation is in progress. Only the key with fingerprint ${fingerprint} opens the store.`,
    fix: 'start one with "ringpost store rotate-key NEW_KEY_FILE".',
  });
}

export function storeKeyNotInPlace(
  found: { readonly source: string; readonly fingerprint: string },
  wanted: { readonly which: 'old' | 'new'; readonly fingerprint: string },
): OperationError {
  return refused('storeKeyNotInPlace', {
    problem:
      `The key from ${found.source} has fingerprint ${found.fingerprint}, but the ${wanted.which} key has ` +
      `${wanted.fingerprint}. Nothing was changed.`,
    fix: `put the ${wanted.which} key there. If that changes the configuration or a systemd credential, restart the node. Then try again.`,
  });
}

/** The operating errors of encryption at rest. No message contains any part of a key. */
import { type OperationError, refused } from '../../base/errors.ts';

const ifLost =
  'If the key is lost, move the data directory aside, and join the cluster with a new node name or restore a backup.';

export function storeKeyMissing(dataPath: string, fingerprints: readonly string[]): OperationError {
  return refused('storeKeyMissing', {
    problem: `The data in ${dataPath} is encrypted, but no key is configured. Nothing was changed.`,
    fix: `set store.keyFile to the key with fingerprint ${fingerprints.join(' or ')}. ${ifLost}`,
  });
}

export function storeKeyWrong(
  dataPath: string,
  given: { readonly source: string; readonly fingerprint: string },
  fingerprints: readonly string[],
): OperationError {
  return refused('storeKeyWrong', {
    problem: `The key from ${given.source} (fingerprint ${given.fingerprint}) does not open the data in ${dataPath}. Nothing was changed.`,
    fix: `supply the key with fingerprint ${fingerprints.join(' or ')}. ${ifLost}`,
  });
}

/** The operating errors of encryption at rest. No message contains any part of a key. */
import { type OperationError, refused, tryLater } from '../../base/errors.ts';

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

export function storeKeyUnreadable(path: string, cause: NodeJS.ErrnoException): OperationError {
  const reason = cause.code === 'ENOENT' ? 'it does not exist' : cause.message;
  return refused(
    'storeKeyUnreadable',
    {
      problem: `Cannot read the store key ${path}: ${reason}. Nothing was changed.`,
      fix: 'put the key there, readable by the user that runs Ringpost, or correct store.keyFile. If the data is not encrypted yet, create a key with "ringpost store keygen FILE".',
    },
    cause,
  );
}

export function storeKeyInvalid(source: string, problem: string): OperationError {
  return refused('storeKeyInvalid', {
    problem: `Cannot use ${source} as the store key: it ${problem}. Nothing was changed.`,
    fix: 'supply an unchanged copy of the key, such as the file that "ringpost store keygen" wrote.',
  });
}

export function storeCredentialMissing(name: string, reason: string): OperationError {
  return refused('storeCredentialMissing', {
    problem: `Cannot read the systemd credential ${name} (store.keyCredential): ${reason}. Nothing was changed.`,
    fix: `add LoadCredential=${name}:FILE or LoadCredentialEncrypted=${name}:FILE to the unit. Outside the unit, set CREDENTIALS_DIRECTORY to a directory that contains the file ${name}.`,
  });
}

export function storeKeyCommandFailed(reason: string): OperationError {
  return tryLater('storeKeyCommandFailed', {
    problem: `Cannot get the store key from store.keyCommand: ${reason}. Nothing was changed.`,
    fix: 'run the command as the user that runs Ringpost, and check that it prints the key. If it is slow, raise store.keyCommandTimeoutMs.',
  });
}

export function storeKeyExists(path: string): OperationError {
  return refused('storeKeyExists', {
    problem: `${path} already exists. Replacing a key would make the data that it encrypts unreadable.`,
    fix: 'keep using this key, or choose another file name.',
  });
}

/** The key that encrypts a target, and the text file in which an operator keeps it. */
import { type OperationError, refused } from '../../base/errors.ts';
import type { Branded } from '../../base/ids.ts';
import { formatKeyText, keyBytes, keyTextOf, parseKeyText } from '../../base/key-text.ts';
import type { Random } from '../../base/random.ts';

export type BackupKey = Branded<Uint8Array, 'BackupKey'>;

const prefix = 'ringpost-backup-key-1-';

export const generateKey = (random: Random): BackupKey => Uint8Array.from(random.bytes(keyBytes)) as BackupKey;

export function formatKeyFile(key: BackupKey): string {
  return [
    '# Ringpost backup key. Keep a copy away from the cluster: the backups cannot be read without it.',
    formatKeyText(prefix, key),
    '',
  ].join('\n');
}

/**
 * Ignores the encoding, comments, letter case, white space and quotes around the key. Errors never quote the content.
 * @param path names the file in errors
 */
export function parseKeyFile(bytes: Uint8Array, path: string): BackupKey {
  const text = keyTextOf(bytes).toLowerCase();
  if (text === '') throw invalidKey(path, 'contains no key');
  if (!text.startsWith(prefix)) throw invalidKey(path, `is not a backup key, which starts with "${prefix}"`);
  const key = parseKeyText(prefix, text);
  if (typeof key === 'string') throw invalidKey(path, key);
  return key as BackupKey;
}

function invalidKey(path: string, problem: string): OperationError {
  return refused('backupKeyInvalid', {
    problem: `The key file ${path} ${problem}.`,
    fix: 'use an unchanged copy of the file that "ringpost backup keygen" wrote.',
  });
}

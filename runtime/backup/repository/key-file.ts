/** The key that encrypts a target, and the text file in which an operator keeps it. */
import { hash } from 'node:crypto';
import { type OperationError, refused } from '../../base/errors.ts';
import type { Branded } from '../../base/ids.ts';
import type { Random } from '../../base/random.ts';
import { decodeTextFile } from '../../base/text-file.ts';

export type BackupKey = Branded<Uint8Array, 'BackupKey'>;

const keyBytes = 32;
const prefix = 'ringpost-backup-key-1-';

export const generateKey = (random: Random): BackupKey => Uint8Array.from(random.bytes(keyBytes)) as BackupKey;

/** The check digits tell a mistyped key from the key of another target. */
const checkDigits = (key: Uint8Array): string => hash('sha256', key, 'hex').slice(0, 8);

export function formatKeyFile(key: BackupKey): string {
  return [
    '# Ringpost backup key. Keep a copy away from the cluster: the backups cannot be read without it.',
    `${prefix}${Buffer.from(key).toString('hex')}${checkDigits(key)}`,
    '',
  ].join('\n');
}

/**
 * Ignores the encoding, comments, letter case, white space and quotes around the key. Errors never quote the content.
 * @param path names the file in errors
 */
export function parseKeyFile(bytes: Uint8Array, path: string): BackupKey {
  const text = decodeTextFile(bytes)
    .text.replaceAll(/#.*/g, '')
    .replaceAll(/[\s\u200b\x1a]/g, '')
    .replace(/^(["'])(.*)\1$/, '$2')
    .toLowerCase();
  if (text === '') throw invalidKey(path, 'contains no key');
  if (text.split(prefix).length > 2) throw invalidKey(path, 'contains more than one key');
  if (!text.startsWith(prefix)) throw invalidKey(path, `is not a backup key, which starts with "${prefix}"`);
  const digits = text.slice(prefix.length);
  const key = Uint8Array.from(Buffer.from(digits.slice(0, 2 * keyBytes), 'hex'));
  if (key.length !== keyBytes || digits.slice(2 * keyBytes) !== checkDigits(key)) {
    throw invalidKey(path, 'contains a key that is incomplete, mistyped or followed by other text');
  }
  return key as BackupKey;
}

function invalidKey(path: string, problem: string): OperationError {
  return refused('backupKeyInvalid', {
    problem: `The key file ${path} ${problem}.`,
    fix: 'use an unchanged copy of the file that "ringpost backup keygen" wrote.',
  });
}

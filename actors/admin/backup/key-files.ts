/** Reads and creates the key files of encrypted backups. */
import { type BackupKey, formatKeyFile, parseKeyFile } from '../../../runtime/backup/repository/key-file.ts';
import type { CliIo } from '../../../runtime/cli/io.ts';
import { readWhole } from '../../../runtime/cli/lines.ts';
import { createSecretFile } from '../../../runtime/cli/secret-file.ts';
import { keyFileExists, keyFileUnreadable } from './codes.ts';

const keyFileBytesMax = 64 * 1024;

/** @param path `-` for standard input */
export async function readKeyFile(path: string, io: CliIo): Promise<BackupKey> {
  const bytes = await readWhole(path, io, keyFileBytesMax).catch((error: unknown) => {
    throw keyFileUnreadable(path, error);
  });
  return parseKeyFile(bytes, path);
}

/** Creates a durable file that only its owner can read. Never replaces a file. */
export async function createKeyFile(path: string, key: BackupKey): Promise<void> {
  if (!(await createSecretFile(path, formatKeyFile(key)))) throw keyFileExists(path);
}

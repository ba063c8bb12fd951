/** Reads and creates the key files of encrypted backups. */
import { open, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { type BackupKey, formatKeyFile, parseKeyFile } from '../../../runtime/backup/repository/key-file.ts';
import type { CliIo } from '../../../runtime/cli/io.ts';
import { readWhole } from '../../../runtime/cli/lines.ts';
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
  const file = await open(path, 'wx', 0o600).catch((error: NodeJS.ErrnoException) => {
    throw error.code === 'EEXIST' ? keyFileExists(path) : error;
  });
  try {
    await file.writeFile(formatKeyFile(key));
    await file.sync();
  } catch (error) {
    await rm(path, { force: true });
    throw Object.assign(error as Error, { path });
  } finally {
    await file.close();
  }
  const directory = await open(dirname(path), 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}

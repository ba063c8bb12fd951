/** Creates the file for a new key. */
import { open, rm } from 'node:fs/promises';
import { dirname } from 'node:path';

/**
 * Creates a durable file that only its owner can read. Never replaces a file, and never follows a link.
 * @returns false if the name is taken
 */
export async function createSecretFile(path: string, text: string): Promise<boolean> {
  const file = await open(path, 'wx', 0o600).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EEXIST') throw error;
  });
  if (file === undefined) return false;
  try {
    await file.writeFile(text);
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
  return true;
}

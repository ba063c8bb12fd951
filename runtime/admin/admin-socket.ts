/** The place of a node's admin API: a Unix socket in its data directory, so that only the owner of the data can administer it. */
import { closeSync, constants, existsSync, openSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { socketPathBytesMax, socketPathTooLong } from '../cli/codes.ts';

export const adminSocketName = 'admin.sock';

export const adminSocketPath = (dataDirectory: string): string => join(dataDirectory, adminSocketName);

const ownDescriptors = '/proc/self/fd';

/**
 * Calls `use` with a name of the file that fits in a socket address: the path itself, the path from the working directory, or on Linux
 * the path through a descriptor of its directory. The name is valid only during the call, in which Node binds or connects.
 * @throws {OperationError} `socketPathTooLong`; also the system's error if the directory cannot be opened
 */
export function withSocketAddress<Result>(path: string, use: (address: string) => Result): Result {
  const fits = (name: string): boolean => Buffer.byteLength(name) <= socketPathBytesMax;
  const short = fits(path) ? path : relative('.', path);
  if (fits(short)) return use(short);
  if (!existsSync(ownDescriptors)) throw socketPathTooLong(path);
  const directory = openSync(dirname(path), constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    return use(`${ownDescriptors}/${directory}/${basename(path)}`);
  } finally {
    closeSync(directory);
  }
}

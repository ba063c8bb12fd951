/**
 * Chooses the directory for compiled code and for sources with their types stripped.
 *
 * Its files are executed, so it is either inside the package or private to the user, and never a shared temporary directory.
 */
import { accessSync, constants, existsSync, mkdirSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Whether this copy comes from `npm run package`, which strips the types in advance and puts Node beside the program. */
export const isPackaged = existsSync(new URL('../libexec/node', import.meta.url));

/** Returns a writable directory, or null if there is none. */
export function cacheDirectory() {
  // A package manager would not remove files that it did not install.
  for (const find of isPackaged ? [userCache] : [packageCache, userCache]) {
    try {
      const directory = find();
      accessSync(directory, constants.W_OK);
      return directory;
    } catch {
      // A missing cache only makes the start slower.
    }
  }
  return null;
}

function packageCache() {
  const directory = fileURLToPath(new URL('../node_modules/.cache/ringpost', import.meta.url));
  mkdirSync(directory, { recursive: true, mode: 0o755 });
  return directory;
}

/** systemd sets CACHE_DIRECTORY for a service with `CacheDirectory=`. */
export function userCache() {
  const base = process.env.CACHE_DIRECTORY?.split(':')[0] || process.env.XDG_CACHE_HOME || join(homedir(), '.cache');
  if (!isAbsolute(base)) throw new Error(`${base} is not an absolute path`);
  const directory = join(base, 'ringpost');
  // Under sudo, HOME may still belong to another user, who must not be able to supply code.
  for (const path of [base, directory]) {
    if (statSync(path, { throwIfNoEntry: false }) === undefined) {
      requirePrivate(dirname(path));
      mkdirSync(path, { recursive: true, mode: 0o700 });
    }
    requirePrivate(path);
  }
  return directory;
}

function requirePrivate(path) {
  const { uid, mode } = statSync(path);
  if (uid !== process.geteuid() || (mode & 0o022) !== 0) throw new Error(`other users can write to ${path}`);
}

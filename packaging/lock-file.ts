/** The packages that `package-lock.json` pins. */
import { readSource } from './tree.ts';

export interface LockEntry {
  readonly version: string;
  readonly license?: string;
  /** `sha512-` and the digest of the package's archive in base64. */
  readonly integrity?: string;
  readonly dev?: boolean;
  readonly optional?: boolean;
}

/** Returns each package with its path, such as `node_modules/lmdb`, without Ringpost itself. */
export function lockedPackages(): [string, LockEntry][] {
  const lock = JSON.parse(readSource('package-lock.json')) as { packages: Record<string, LockEntry> };
  return Object.entries(lock.packages).filter(([path]) => path !== '');
}

/** Opens the object store that a backup target names. */
import { directoryStore } from './directory-store.ts';
import type { ObjectStore } from './object-store.ts';
import type { S3Options } from './s3/options.ts';
import { s3Store } from './s3/s3-store.ts';
import { parseTarget } from './target.ts';

/**
 * Does no I/O. A directory ignores `s3Options`.
 * @throws {OperationError} `badTarget`, `s3NotConfigured`
 */
export function openObjectStore(text: string, s3Options: S3Options = {}): ObjectStore {
  const target = parseTarget(text);
  return target.kind === 'directory' ? directoryStore(target.location) : s3Store(target, s3Options);
}

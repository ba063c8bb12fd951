/** Opens the store of a stopped node for compaction. The journal is not touched, and applies to the new file as it did to the old. */
import type { Clock } from '../base/clock.ts';
import { OperationError } from '../base/errors.ts';
import { type DataDirectory, holdsNode, openDataDirectory } from './data-directory.ts';
import { openLmdbStore } from './lmdb-store.ts';
import { StoreCompactor } from './store-compactor.ts';
import { storeBusy } from './store-errors.ts';

/**
 * Runs `use` while the data directory is locked.
 * @returns false if the directory has no store yet
 * @throws {OperationError} `storeBusy`, or what keeps the directory or the store from being opened
 */
export async function withStoppedStore(
  dataPath: string,
  clock: Clock,
  use: (compactor: StoreCompactor) => Promise<void>,
): Promise<boolean> {
  if (!holdsNode(dataPath)) return false;
  const directory = lock(dataPath, clock);
  try {
    if (!directory.header.hasStore) return false;
    const path = directory.storePath;
    // Nothing is written to this store, and the compaction reports its own failures.
    const store = await openLmdbStore({ path, clock, fatal: () => undefined });
    const compactor = new StoreCompactor({ store, path, clock });
    try {
      await use(compactor);
    } finally {
      await compactor.stop();
      await store.close();
    }
    return true;
  } finally {
    directory.close();
  }
}

function lock(path: string, clock: Clock): DataDirectory {
  try {
    return openDataDirectory({ path, clock });
  } catch (error) {
    throw error instanceof OperationError && error.code === 'dataDirectoryInUse' ? storeBusy(path) : error;
  }
}

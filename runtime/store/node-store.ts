/**
 * Opens the stack of stores that a running node uses.
 *
 *     journal -> frames (compression, encryption) -> disk reserve -> LMDB
 */
import type { Clock } from '../base/clock.ts';
import type { Random } from '../base/random.ts';
import { type DataDirectory, dataFormatVersion } from './data-directory.ts';
import { fileSpace } from './file-system.ts';
import { type JournaledStore, openJournaledStore } from './journaled-store.ts';
import { type LmdbStore, openLmdbStore } from './lmdb-store.ts';
import { ReservingStore } from './reserving-store.ts';
import type { FramedStore } from './sealing/framed-store.ts';
import { KeyRing } from './sealing/key-ring.ts';
import { openFramedStore } from './sealing/open-framed-store.ts';
import type { StoreKey } from './sealing/store-key.ts';

export interface NodeStoreOptions {
  readonly storeKey?: StoreKey | undefined;
  readonly mapBytesMax?: number;
  readonly compresses?: boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly fatal: (error: unknown) => void;
}

export interface NodeStore {
  readonly lmdb: LmdbStore;
  readonly reserving: ReservingStore;
  readonly ring: KeyRing;
  readonly framed: FramedStore;
  /** The top of the stack. Closing it closes the rest. */
  readonly tree: JournaledStore;
}

/** @throws {OperationError} what keeps the store from being opened. Nothing stays open then. */
export async function openNodeStore(directory: DataDirectory, options: NodeStoreOptions): Promise<NodeStore> {
  const { clock, random, fatal, mapBytesMax, compresses } = options;
  const { storePath: path } = directory;
  const ring = new KeyRing(directory.path, options.storeKey, random);
  const lmdb = await openLmdbStore({ path, clock, fatal, ...(mapBytesMax === undefined ? {} : { mapBytesMax }) });
  const reserving = new ReservingStore({ tree: lmdb, space: fileSpace(path), clock });
  try {
    const framed = await openFramedStore({ tree: reserving, directory, ring, compresses, clock, fatal });
    const tree = await openJournaledStore({
      tree: framed,
      isTight: () => reserving.isTight,
      sealing: { keys: ring, keyId: () => framed.state.keyId },
      takesCompressed: () => compresses !== false && framed.state.isFramed && reachesLatestFormat(directory),
      path: directory.journalPath,
      clock,
      random,
      fatal,
    });
    return { lmdb, reserving, ring, framed, tree };
  } catch (error) {
    await reserving.close();
    throw error;
  }
}

/** A compressed body proves that all nodes run a version with this format, so none of them can be downgraded any more. */
function reachesLatestFormat(directory: DataDirectory): boolean {
  try {
    directory.raiseFormat(dataFormatVersion);
    return true;
  } catch {
    // The disk may be full. The body is then written as in the earlier format, and the next one tries again.
    return false;
  }
}

/** Puts the frame wrapper over the tree of a data directory. Every reader and writer of values opens the tree through it. */
import { join } from 'node:path';
import { CorruptRowError } from '../../codec/row.ts';
import { storeCompressor } from '../compression/compressor.ts';
import { type DataDirectory, unframedFormatVersion } from '../data-directory.ts';
import type { RowKey } from '../keys.ts';
import { dataFileDamaged, dataMissing } from '../store-errors.ts';
import { type FrameState, frameStateRow, readFrameState } from './frame-state.ts';
import { clearKeyId } from './frame.ts';
import { endOfKeys, FramedStore, type FramedStoreOptions } from './framed-store.ts';
import { type KeyRing, keyRingName } from './key-ring.ts';

export interface OpenFramedOptions extends Omit<FramedStoreOptions, 'state' | 'keys'> {
  readonly directory: Pick<DataDirectory, 'path' | 'storePath' | 'header'>;
  readonly ring: KeyRing;
  /** Whether new values are compressed. Default: true. */
  readonly compresses?: boolean | undefined;
}

/**
 * An empty tree in a directory whose format has frames is framed from its first row, and encrypted if a key is configured.
 * @throws {OperationError} `dataMissing`, `dataFileDamaged`, `storeFailed`
 */
export async function openFramedStore(options: OpenFramedOptions): Promise<FramedStore> {
  const { tree, directory, ring } = options;
  const { formatVersion, hasStore } = directory.header;
  const isNew = !hasStore && tree.range({ start: '\0' as RowKey, end: endOfKeys, limit: 1 }).length === 0;
  if (isNew && formatVersion > unframedFormatVersion) {
    const keyId = ring.storeKey === undefined ? clearKeyId : (ring.keyIds[0] ?? ring.addKey());
    await tree.write([frameStateRow({ isFramed: true, cursor: null, keyId, isEncrypted: keyId !== clearKeyId }, ring)]);
  }
  return new FramedStore({
    compressor: storeCompressor(options.clock, options.compresses),
    ...options,
    keys: ring,
    state: stateOf(options),
  });
}

function stateOf({ tree, directory, ring }: OpenFramedOptions): FrameState {
  try {
    const { state, hasKey } = readFrameState(tree, ring);
    if (hasKey) return state;
  } catch (error) {
    if (!(error instanceof CorruptRowError)) throw error;
    throw dataFileDamaged(directory.storePath, 'the row that describes its encoding is corrupt');
  }
  if (ring.keyIds.length === 0)
    throw dataMissing(directory.path, `the store is encrypted, but ${keyRingName} is missing`);
  throw dataFileDamaged(join(directory.path, keyRingName), 'it does not contain the data key of this store');
}

/**
 * Makes the key for the files beside the store available to all threads of a node.
 *
 * The key appears when the store is opened, or later when its conversion begins. Worker threads already run by then, so they
 * find it in shared memory and ask before each write. A command that has not opened the store has no key.
 */
import { createSecretKey, type KeyObject } from 'node:crypto';
import { resolve } from 'node:path';
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';
import { keyBytes } from '../../base/key-text.ts';
import { systemRandom } from '../../base/random.ts';
import { Sealer } from './sealer.ts';

interface SharedKey {
  readonly dataPath: string;
  /** The key, followed by a byte that becomes 1 once the key is complete. */
  readonly bytes: Uint8Array;
}

const sharedName = 'ringpost.filesKey';
/** By data directory. */
const sealers = new Map<string, Sealer>();

/** Call this before starting the threads that use the files of the directory. */
export function shareFilesKey(dataPath: string): void {
  const bytes = new Uint8Array(new SharedArrayBuffer(keyBytes + 1));
  setEnvironmentData(sharedName, { dataPath: resolve(dataPath), bytes } satisfies SharedKey);
}

/** @param key undefined if the directory is not encrypted */
export function setFilesKey(dataPath: string, key: KeyObject | undefined): void {
  const path = resolve(dataPath);
  if (key === undefined) return void sealers.delete(path);
  sealers.set(path, new Sealer(key, systemRandom));
  const shared = sharedBytesOf(path);
  if (shared === undefined) return;
  shared.set(key.export());
  Atomics.store(shared, keyBytes, 1);
}

/** Returns undefined if the directory is not encrypted, or this process has not opened its store. */
export function filesSealerOf(dataPath: string): Sealer | undefined {
  const path = resolve(dataPath);
  const shared = sealers.has(path) ? undefined : sharedBytesOf(path);
  if (shared !== undefined && Atomics.load(shared, keyBytes) === 1) {
    sealers.set(path, new Sealer(createSecretKey(shared.slice(0, keyBytes)), systemRandom));
  }
  return sealers.get(path);
}

function sharedBytesOf(path: string): Uint8Array | undefined {
  const shared = getEnvironmentData(sharedName) as SharedKey | undefined;
  return shared?.dataPath === path ? shared.bytes : undefined;
}

/** Gives a node its store key in `ringpost setup` and `ringpost join --cluster-defaults`. */
import { existsSync, statfsSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { type OperationError, refused } from '../base/errors.ts';
import type { Random } from '../base/random.ts';
import { installLayout, isInstalledData } from '../config/installation.ts';
import type { LoadedConfig } from '../config/load.ts';
import { keySourceNames } from '../node/config.ts';
import { makeDirectory } from '../store/data-directory.ts';
import { hasKeyRing } from '../store/sealing/key-ring.ts';
import { formatStoreKey, generateStoreKey } from '../store/sealing/store-key.ts';
import { createSecretFile } from './secret-file.ts';

/** The `f_type` of tmpfs, ramfs and overlayfs. Their files are lost with the machine's memory or with the container. */
const transientTypes: ReadonlySet<number> = new Set([0x01021994, 0x858458f6, 0x794c7630]);

/** Returns the path for a new key, or null if the data is already encrypted or the operator has set a source, even an empty one. */
export function defaultKeyFile({ config, sources }: LoadedConfig<{ readonly data: string }>): string | null {
  if (keySourceNames.some((name) => sources.has(name)) || hasKeyRing(config.data)) return null;
  return isInstalledData(config.data) ? `${installLayout.keyDirectory}/store.key` : `${resolve(config.data)}.key`;
}

/**
 * Creates the key file unless it exists, as it does after an interrupted command, or the data needs an earlier key.
 * @throws {OperationError} `storeKeyNotCreated`
 */
export async function provideKeyFile(path: string, dataPath: string, random: Random): Promise<void> {
  if (hasKeyRing(dataPath)) return;
  const obstacle = await tryToProvide(path, dataPath, random).catch(
    (error: Error) => (error.cause as Error | undefined)?.message ?? error.message,
  );
  if (obstacle !== null) throw storeKeyNotCreated(path, obstacle);
}

async function tryToProvide(path: string, dataPath: string, random: Random): Promise<string | null> {
  if (existsSync(path)) {
    // In a shared directory, another user could have put a known key there.
    const isTrusted = [0, process.geteuid?.()].includes(statSync(path).uid);
    return isTrusted ? null : 'the file exists and belongs to another user';
  }
  if (isTransient(path) && !isTransient(resolve(dataPath))) {
    return 'that place is in memory or inside a container, so the key would be lost while the data stays';
  }
  makeDirectory(dirname(path));
  await createSecretFile(path, formatStoreKey(generateStoreKey(random, path)));
  return null;
}

function isTransient(path: string): boolean {
  return existsSync(path) ? transientTypes.has(statfsSync(path).type) : isTransient(dirname(path));
}

export const keepKeyCopy = (path: string): string =>
  `Copy the store key ${path} to a safe place on another machine. Without it, the data of this node cannot be read.`;

function storeKeyNotCreated(path: string, reason: string): OperationError {
  return refused('storeKeyNotCreated', {
    problem: `Cannot create the store key ${path}: ${reason}. Nothing was changed.`,
    fix: 'run "ringpost store keygen FILE" for a lasting place outside the data directory, and add --set store.keyFile=FILE. To store data unencrypted, add --set store.keyFile= with no value.',
  });
}

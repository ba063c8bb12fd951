/** Opens the backups at a target. `docs/internals/backup-format.md` describes how they are stored. */
import type { Clock } from '../../base/clock.ts';
import type { Random } from '../../base/random.ts';
import type { ObjectStore } from '../../objects/object-store.ts';
import { BlockCodec } from './blocks.ts';
import { checkTarget } from './check.ts';
import { identifyTarget } from './descriptor.ts';
import type { BackupKey } from './key-file.ts';
import { type LocalProcesses, systemProcesses } from './local-processes.ts';
import { listManifestIds, loadManifests } from './manifest.ts';
import type { BackupSummary, ObjectDamage, Repository } from './protocol.ts';
import { firstUseMs, previewPrune, prune } from './prune.ts';
import { noBackups, openBackup } from './reader.ts';
import { defaultPackSizes, missing, type PackSizes, type Target } from './target.ts';
import { toleratingUnreadableObjects } from './unreadable-objects.ts';
import { startBackup } from './writer.ts';

export interface RepositoryOptions {
  /** Null for a target that is not encrypted. */
  readonly key: BackupKey | null;
  readonly clock: Clock;
  readonly random: Random;
  /** By default, the processes of this machine. */
  readonly processes?: LocalProcesses;
  /** They affect only what is written. */
  readonly sizes?: PackSizes;
}

/** Refuses a target that holds other files, has a newer format, or does not match the key. It writes nothing. */
export async function openRepository(store: ObjectStore, options: RepositoryOptions): Promise<Repository> {
  const { key, clock, random, processes = systemProcesses(), sizes = defaultPackSizes } = options;
  const codec = new BlockCodec(key, random);
  const target: Target = { store: toleratingUnreadableObjects(store), codec, clock, random, processes, sizes };
  const { application } = await identifyTarget(target);

  async function ifInitialized<T>(work: () => Promise<T>): Promise<T> {
    const { problem } = await identifyTarget(target);
    if (problem === missing && (await listManifestIds(target)).length === 0) throw noBackups(target);
    return work();
  }

  return {
    isEncrypted: key !== null,
    application,
    list: () => ifInitialized(() => listBackups(target)),
    write: (cluster) => startBackup(target, cluster),
    read: (id) => ifInitialized(() => openBackup(target, id)),
    check: (progress) => ifInitialized(() => checkTarget(target, progress)),
    firstUseMs: (policy, { isDryRun }) => ifInitialized(() => firstUseMs(target, policy, isDryRun)),
    prune: (keep, { isDryRun, progress }) =>
      ifInitialized(() => (isDryRun ? previewPrune(target, keep) : prune(target, keep, progress))),
  };
}

async function listBackups(target: Target): ReturnType<Repository['list']> {
  const backups: BackupSummary[] = [];
  const damaged: ObjectDamage[] = [];
  for await (const { manifest, damage } of loadManifests(target, await listManifestIds(target))) {
    if (manifest !== null) backups.push(manifest.summary);
    else damaged.push(...damage.slice(0, 1));
  }
  return { backups, damaged };
}

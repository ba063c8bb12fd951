/** The manifest, which makes a backup exist. It is stored twice, because the backup cannot be read without it. */
import { type OperationError, refused } from '../../base/errors.ts';
import type { Section } from '../source.ts';
import { readAhead } from '../../base/concurrency.ts';
import { formatVersion, listFolder, objectName } from './layout.ts';
import type { BackupSummary, ObjectDamage, Reading } from './protocol.ts';
import type { RowBlock } from './row-blocks.ts';
import { encodeJson, getJson, missing, putJson, type Target } from './target.ts';

export interface StoredSection {
  readonly shard: number;
  readonly section: Section;
  readonly base: readonly RowBlock[];
  /** The rows that differ from the base, and deletions. */
  readonly delta: readonly RowBlock[];
  /** The stored size of all deltas that have been written against this base. */
  readonly deltaBytesTotal: number;
  /** The size of its keys and values. Absent before version 0.3.0. */
  readonly dataBytes?: number;
}

export interface Manifest {
  readonly format: number;
  readonly summary: BackupSummary;
  readonly sections: readonly StoredSection[];
  /** The size of each row pack that the sections use, by ID. */
  readonly rowPacks: Readonly<Record<string, number>>;
  /** Bodies that rows refer to, but that the cluster did not supply. */
  readonly absentBodies: readonly string[];
  readonly reading?: Reading & {
    /** The start of the latest backup that read every row. */
    readonly readAllMs: number;
    /** Identifies the body packs and indexes that the target had at the end. */
    readonly packsDigest: string;
  };
}

/** Occupies the name of a manifest, so that a writer that lost its lock cannot commit. */
interface Cancellation {
  readonly cancelled: true;
}

export interface LoadedManifest {
  readonly id: string;
  /** Null if the backup was cancelled or removed, or if neither copy can be read. */
  readonly manifest: Manifest | null;
  /** The copies that were tried and cannot be read. Empty for a backup that was cancelled or removed. */
  readonly damage: readonly ObjectDamage[];
}

/** In the order of writing. Deleting goes the other way, so a second copy without the first is always damage. */
export const manifestNames = (id: string): [string, string] => [
  objectName('backups', id),
  objectName('backup-copies', id),
];

/** Returns the IDs in ascending order, including those of cancelled backups. */
export async function listManifestIds({ store }: Target): Promise<string[]> {
  const [first, second] = await Promise.all([listFolder(store, 'backups'), listFolder(store, 'backup-copies')]);
  return [...new Set([...first.keys(), ...second.keys()])].sort();
}

export async function loadManifest(target: Target, id: string): Promise<LoadedManifest> {
  const damage: ObjectDamage[] = [];
  for (const name of manifestNames(id)) {
    const loaded = await getJson<Manifest | Cancellation>(target, name);
    if ('problem' in loaded) damage.push({ object: name, problem: loaded.problem });
    else if ('cancelled' in loaded.value) return { id, manifest: null, damage: [] };
    else if (loaded.value.format > formatVersion) throw newerFormat(target, loaded.value.format);
    else return { id, manifest: loaded.value, damage };
  }
  return { id, manifest: null, damage: damage.every(({ problem }) => problem === missing) ? [] : damage };
}

export function loadManifests(target: Target, ids: readonly string[]): AsyncIterable<LoadedManifest> {
  return readAhead(ids, 4, (id) => loadManifest(target, id));
}

/** Writes the first copy. Returns false if the backup has been cancelled. */
export async function publishManifest(target: Target, manifest: Manifest): Promise<boolean> {
  const { id } = manifest.summary;
  const name = objectName('backups', id);
  if (await target.store.putIfAbsent(name, await encodeJson(target, name, manifest))) return true;
  // A store that repeats a request after a lost reply finds the object of its first attempt.
  return (await loadManifest(target, id)).manifest !== null;
}

/** Ensures that a backup either exists already or never will. */
export async function cancelBackup(target: Target, id: string): Promise<void> {
  const { manifest, damage } = await loadManifest(target, id);
  if (manifest !== null || damage.length > 0) return;
  const name = objectName('backups', id);
  await target.store.putIfAbsent(name, await encodeJson(target, name, { cancelled: true } satisfies Cancellation));
}

/** Replaces each missing or damaged copy from the other one. Only copies that are absent or in `suspects` are read. */
export async function repairManifests(target: Target, suspects: ReadonlySet<string>): Promise<void> {
  const first = await listFolder(target.store, 'backups');
  const second = await listFolder(target.store, 'backup-copies');
  for (const id of new Set([...first.keys(), ...second.keys()])) {
    const names = manifestNames(id);
    if (first.get(id)?.sizeBytes === second.get(id)?.sizeBytes && !names.some((name) => suspects.has(name))) continue;
    const { manifest } = await loadManifest(target, id);
    if (manifest === null) continue;
    for (const name of names) {
      if ((await getJson(target, name)).value === null) await putJson(target, name, manifest);
    }
  }
}

export async function deleteManifest({ store }: Target, id: string): Promise<void> {
  for (const name of manifestNames(id).reverse()) await store.delete(name);
}

export function newerFormat({ store }: Target, format: number): OperationError {
  return refused('backupFormatNewer', {
    problem: `The backups at ${store.location} have format ${format}, and this version of Ringpost reads format ${formatVersion}.`,
    fix: 'use the version of Ringpost that made them, or a later one.',
  });
}

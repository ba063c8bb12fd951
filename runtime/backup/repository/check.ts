/** Reads every object of a target, and notes the damage so that the next backup does not rely on it. */
import { tryLater } from '../../base/errors.ts';
import type { ObjectInfo } from '../../objects/object-store.ts';
import { BodyCatalog, type Pack } from './body-catalog.ts';
import { readCopies } from './body-reader.ts';
import { Column } from './body-table.ts';
import { readAhead } from '../../base/concurrency.ts';
import { identifyTarget } from './descriptor.ts';
import { descriptorName, listFolder, objectName, parseObjectName } from './layout.ts';
import { isExclusive, Lock } from './locks.ts';
import { listManifestIds, loadManifests, type Manifest } from './manifest.ts';
import { loadAvoided, writeNote } from './notes.ts';
import { loadIndexFromPack } from './pack-index.ts';
import type { ByteProgress, ObjectDamage } from './protocol.ts';
import { unlistedBody } from './reader.ts';
import { type VisitedSections, visitReferences } from './references.ts';
import { damagedAt, missing, type Target, tryWrite, wrongSize } from './target.ts';

export async function checkTarget(target: Target, progress: ByteProgress | undefined): Promise<ObjectDamage[]> {
  const lock = await Lock.acquire(target, 'read');
  try {
    const before = await listPrunable(target);
    const damage = await new Check(target, progress).run();
    if (damage.length > 0) await refuseIfPruned(target, before);
    return await noteDamage(target, damage);
  } finally {
    await lock.release();
  }
}

async function listPrunable({ store }: Target): Promise<Set<string>> {
  const folders = await Promise.all((['backups', 'packs', 'rows'] as const).map((folder) => listFolder(store, folder)));
  return new Set(folders.flatMap((objects) => [...objects.values()].map(({ name }) => name)));
}

/** A check of a read-only target holds no lock, and must not report the work of a prune as damage. */
async function refuseIfPruned(target: Target, before: ReadonlySet<string>): Promise<void> {
  const after = await listPrunable(target);
  if ([...before].every((name) => after.has(name))) return;
  throw tryLater('backupTargetChanged', {
    problem: `Objects were removed from ${target.store.location} during the check, probably by a prune.`,
    fix: 'run the command again.',
  });
}

class Check {
  readonly #target: Target;
  readonly #progress: ByteProgress | undefined;
  /** The first problem of each object. */
  readonly #problems = new Map<string, string>();
  readonly #objects = new Map<string, ObjectInfo>();
  readonly #visited: VisitedSections = new Map();
  /** By body: 1 if it has an intact copy. */
  readonly #intact = new Column();
  #doneBytes = 0;
  #totalBytes = 0;

  constructor(target: Target, progress: ByteProgress | undefined) {
    this.#target = target;
    this.#progress = progress;
  }

  async run(): Promise<ObjectDamage[]> {
    const target = this.#target;
    const { problem } = await identifyTarget(target);
    if (problem !== null) this.#report(descriptorName, problem);
    // Manifests are listed before the data, so a backup that finishes meanwhile does not seem to lack any.
    const ids = await listManifestIds(target);
    const hasWriter = [...(await listFolder(target.store, 'locks')).values()].some(({ name }) => isExclusive(name));
    const catalog = await BodyCatalog.load(target, new Set());
    for await (const object of target.store.list('')) {
      if (parseObjectName(object.name) === null) continue;
      this.#objects.set(object.name, object);
      this.#totalBytes += object.sizeBytes;
    }

    const packs = catalog.packs.filter(({ sizeBytes }) => sizeBytes !== null);
    await this.#checkBlocks(new Set(packs.map(({ name }) => name)));
    for (const pack of packs) await this.#checkPack(catalog, pack);
    for await (const { id, manifest, damage } of loadManifests(target, ids)) {
      for (const found of damage) this.#report(found.object, found.problem);
      if (manifest === null) continue;
      // A backup or prune that runs, or was killed, may be between the two copies.
      if (!hasWriter) this.#expect(objectName('backup-copies', id));
      await this.#checkBackup(catalog, manifest);
    }
    return [...this.#problems.keys()].sort().map((object) => ({ object, problem: this.#problems.get(object)! }));
  }

  /** Checks the tags of all objects except `skipped`. */
  async #checkBlocks(skipped: ReadonlySet<string>): Promise<void> {
    const { store, codec } = this.#target;
    const objects = [...this.#objects.values()].filter(({ name }) => !skipped.has(name));
    const reads = readAhead(objects, 4, async (object) => ({ ...object, bytes: await store.get(object.name) }));
    for await (const { name, sizeBytes, bytes } of reads) {
      // A lock can be released after the listing.
      const offset = bytes === null ? null : codec.findDamage(name, bytes);
      if (offset !== null) this.#report(name, damagedAt(offset));
      this.#advance(sizeBytes);
    }
  }

  /** Every block after the index holds part of a body, so reading all bodies covers every byte. */
  async #checkPack(catalog: BodyCatalog, pack: Pack): Promise<void> {
    const sizeBytes = pack.sizeBytes!;
    this.#expect(objectName('index', pack.id));
    this.#expect(pack.name, pack.blockOffsets.at(-1));
    if ((await loadIndexFromPack(this.#target, pack.id, sizeBytes)) === null) this.#report(pack.name, damagedAt(0));
    const copies = catalog.copiesIn(pack).map(({ number }) => number);
    for await (const read of readCopies(this.#target, catalog, copies)) {
      if (read.bytes === null) this.#report(read.damage.object, read.damage.problem);
      else this.#intact.set(read.copy.body, 1);
    }
    this.#advance(sizeBytes);
  }

  async #checkBackup(catalog: BodyCatalog, manifest: Manifest): Promise<void> {
    for (const [id, sizeBytes] of Object.entries(manifest.rowPacks)) this.#expect(objectName('rows', id), sizeBytes);
    const absent = new Set(manifest.absentBodies);
    const gaps = await visitReferences(this.#target, manifest, this.#visited, (hash) => {
      const body = catalog.find(hash);
      if (this.#intact.get(body) === 1 || absent.has(hash)) return;
      const [copy] = catalog.copiesOf(body);
      const damage = copy === undefined ? unlistedBody(catalog) : { object: copy.pack.name, problem: missing };
      this.#report(damage.object, damage.problem);
    });
    for (const { object, problem } of gaps) this.#report(object, problem);
  }

  #expect(name: string, sizeBytes?: number): void {
    const found = this.#objects.get(name);
    if (found === undefined) this.#report(name, missing);
    else if (sizeBytes !== undefined && found.sizeBytes !== sizeBytes) {
      this.#report(name, wrongSize(found.sizeBytes, sizeBytes));
    }
  }

  #report(object: string, problem: string): void {
    if (!this.#problems.has(object)) this.#problems.set(object, problem);
  }

  #advance(sizeBytes: number): void {
    this.#doneBytes += sizeBytes;
    this.#progress?.(this.#doneBytes, this.#totalBytes);
  }
}

/** A backup finds missing objects and wrong sizes by itself. It does not read these. */
const needsNote = ({ object, problem }: ObjectDamage): boolean =>
  problem !== missing &&
  ['packs', 'index', 'rows', 'backups', 'backup-copies'].includes(parseObjectName(object)?.folder ?? '');

const notNoted =
  'The target did not accept a note of this damage, so new backups may still rely on the object. ' +
  'Run "ringpost backup verify" with write access, or back up to a new target.';

async function noteDamage(target: Target, damage: ObjectDamage[]): Promise<ObjectDamage[]> {
  if (!damage.some(needsNote)) return damage;
  const avoided = await loadAvoided(target);
  const names = damage.filter((found) => needsNote(found) && !avoided.has(found.object)).map(({ object }) => object);
  if (names.length === 0 || (await tryWrite(() => writeNote(target, names)))) return damage;
  return damage.map((found) =>
    names.includes(found.object) ? { ...found, problem: `${found.problem} ${notNoted}` } : found,
  );
}

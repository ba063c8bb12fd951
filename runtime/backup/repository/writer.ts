/** Writes one backup. Nothing that it stores is part of a backup until the manifest is written. */
import { createHash, hash as hashOf, subtle } from 'node:crypto';
import type { Clock } from '../../base/clock.ts';
import { hourMs } from '../../base/durations.ts';
import { type OperationError, tryLater } from '../../base/errors.ts';
import { invariant } from '../../base/invariant.ts';
import { freeBytes } from '../../base/memory.ts';
import type { BackupRow, ClusterFacts, Section } from '../source.ts';
import { BodyCatalog } from './body-catalog.ts';
import { BodyPacker, sizeOfParts } from './body-packer.ts';
import { Column, digestOf } from './body-table.ts';
import { Uploads } from './uploads.ts';
import { claimTarget } from './descriptor.ts';
import { type Folder, formatOf, listFolder, newBackupId, objectName } from './layout.ts';
import { Lock, lockLost } from './locks.ts';
import {
  listManifestIds,
  loadManifest,
  type Manifest,
  publishManifest,
  repairManifests,
  type StoredSection,
} from './manifest.ts';
import { loadAvoided } from './notes.ts';
import type { BackupFacts, BackupSummary, BackupWriter, BodyPart, EarlierBackup, Patch, Reading } from './protocol.ts';
import { referencedHash, type RowEntry } from './row-blocks.ts';
import { RowWriter } from './row-writer.ts';
import { encodeJson, putJson, type Target, tryWrite } from './target.ts';

/** A daily backup reads every row and index, which also finds damage at the target and renews the bases. */
export const readAllEveryMs: number = 23 * hourMs;
const hashedPartsPerTurn = 4;
const copiedBytesMax = 8 * 2 ** 20;

export async function startBackup(target: Target, cluster: ClusterFacts): Promise<BackupWriter> {
  const descriptorBytes = await claimTarget(target, cluster);
  const id = newBackupId(target.clock.nowMs(), (await listManifestIds(target)).at(-1), target.random);
  const lock = await Lock.acquire(target, 'backup', id);
  try {
    const avoided = await loadAvoided(target);
    await repairManifests(target, avoided);
    const previous = await newestReadable(target);
    const rowPacks = await listFolder(target.store, 'rows');
    const uploads = new Uploads();
    const isReliable = (pack: string): boolean =>
      rowPacks.get(pack)?.sizeBytes === previous?.rowPacks[pack] && !avoided.has(objectName('rows', pack));
    const rows = new RowWriter(target, uploads, previous, isReliable);

    const patchable = previous !== null && isPatchable(previous, cluster, target.clock.nowMs()) ? previous : null;
    const packs = patchable && (await listUsable(target, ['packs', 'index'], avoided));
    const keptPacks = packs !== null && packsDigestOf(packs) === patchable?.reading?.packsDigest ? packs : null;
    const writer = new Writer(id, { target, lock, avoided, uploads, rows, descriptorBytes, patchable, keptPacks });
    if (keptPacks === null) await writer.loadCatalog();
    return writer;
  } catch (error) {
    await lock.release();
    throw error;
  }
}

async function newestReadable(target: Target): Promise<Manifest | null> {
  for (const id of (await listManifestIds(target)).reverse()) {
    const { manifest } = await loadManifest(target, id);
    if (manifest !== null) return manifest;
  }
  return null;
}

function isPatchable({ reading, summary, absentBodies }: Manifest, cluster: ClusterFacts, nowMs: number): boolean {
  if (reading === undefined || summary.omitted.length + absentBodies.length > 0) return false;
  const ageMs = nowMs - reading.readAllMs;
  return summary.cluster.generation === cluster.generation && ageMs >= 0 && ageMs < readAllEveryMs;
}

/** The sizes of objects, by name. */
type Sizes = ReadonlyMap<string, number>;

async function listUsable({ store }: Target, folders: readonly Folder[], avoided: ReadonlySet<string>): Promise<Sizes> {
  const sizes = new Map<string, number>();
  for (const folder of folders) {
    for (const { name, sizeBytes } of (await listFolder(store, folder)).values()) {
      if (!avoided.has(name)) sizes.set(name, sizeBytes);
    }
  }
  return sizes;
}

const packsDigestOf = (sizes: Sizes): string => hashOf('sha256', Array.from(sizes, String).sort().join('\n'));

const sectionBytes = (sections: readonly StoredSection[]): number =>
  sections.reduce((sum, { dataBytes = 0 }) => sum + dataBytes, 0);

interface WriterParts {
  readonly target: Target;
  readonly lock: Lock;
  readonly avoided: ReadonlySet<string>;
  readonly uploads: Uploads;
  readonly rows: RowWriter;
  readonly descriptorBytes: number;
  /** The previous backup, if its sections may be patched. */
  readonly patchable: Manifest | null;
  /** The body packs and indexes, if they are as `patchable` left them. They then hold all its bodies. */
  readonly keptPacks: Sizes | null;
}

interface BodyTotals {
  count: number;
  sizeBytes: number;
  readonly absent: string[];
  /** The size of each body pack that the backup relies on, by name. */
  readonly packs: Map<string, number>;
}

class Writer implements BackupWriter {
  readonly id: string;
  readonly replaces: string | null;
  readonly earlier: EarlierBackup | null;
  readonly #parts: WriterParts;
  readonly #packer: BodyPacker;
  /** By body: 1 if a row refers to it. */
  #referenced = new Column();
  /** By body: its size plus 1 if this writer stored it. */
  readonly #stored = new Column();
  /** While references are patched, it is not loaded, and numbers only the new bodies. */
  #catalog = new BodyCatalog();
  #loading: Promise<void> | undefined;
  #hasPatched = false;
  #manifestBytes = 0;
  #isOpen = true;

  constructor(id: string, parts: WriterParts) {
    this.id = id;
    this.replaces = parts.lock.replaces;
    this.earlier = parts.patchable && {
      ...parts.patchable.reading!,
      programVersion: parts.patchable.summary.programVersion,
    };
    this.#parts = parts;
    this.#packer = new BodyPacker(parts.target, parts.uploads);
  }

  get addedBytes(): number {
    const { descriptorBytes, rows } = this.#parts;
    return descriptorBytes + rows.writtenBytes + this.#packer.writtenBytes + this.#manifestBytes;
  }

  loadCatalog(): Promise<void> {
    const { target, avoided } = this.#parts;
    this.#loading ??= BodyCatalog.load(target, avoided).then((catalog) => {
      this.#catalog = catalog;
      this.#referenced = new Column();
      return catalog.repairIndexObjects(target);
    });
    return this.#loading;
  }

  async writeRows(shard: number, section: Section, rows: AsyncIterable<readonly BackupRow[]>): Promise<void> {
    if (section === 'references') await this.loadCatalog();
    await this.#parts.rows.write(shard, section, section === 'references' ? this.#observe(rows) : rows);
  }

  async patchRows(shard: number, section: Section, changes: readonly RowEntry[]): Promise<Patch | null> {
    if (this.earlier === null || (section === 'references' && this.#loading !== undefined)) return null;
    const patch = await this.#parts.rows.patch(shard, section, changes);
    if (patch === null) return null;

    this.#hasPatched = true;
    for (const hash of patch.newBodies) this.#noteReference(hash);
    return patch;
  }

  hasBody(hash: string): boolean {
    const catalog = this.#catalog;
    const body = catalog.find(hash);
    return this.#stored.get(body) > 0 || catalog.copiesOf(body)[0]?.pack.isReliable === true;
  }

  async writeBody(hash: string, body: Uint8Array | readonly BodyPart[]): Promise<void> {
    if (this.hasBody(hash)) return;
    const parts = body instanceof Uint8Array ? [{ bytes: body }] : body;
    const digest = await digestOfParts(parts, this.#parts.target.clock);
    // Later backups would reuse a wrong body without ever reading the right one.
    if (digest.toString('base64url') !== hash) {
      throw tryLater('backupBodyCorrupt', {
        problem: `The message body ${hash} that the cluster supplied does not match its hash.`,
        fix: 'run the backup again. If the error repeats, check the memory and the disks of the nodes.',
      });
    }
    this.#stored.set(this.#catalog.bodies.add(digest), sizeOfParts(parts) + 1);
    await this.#packer.add(digest, parts);
  }

  freeLater(bytes: Uint8Array): void {
    this.#packer.freeLater(bytes);
  }

  async commit(facts: BackupFacts, reading?: Reading): Promise<BackupSummary> {
    invariant(this.#isOpen, 'a backup is committed once, and not after it was aborted');
    this.#isOpen = false;
    const { target, lock, rows, uploads } = this.#parts;
    try {
      this.#packer.flush();
      rows.flush();
      await uploads.finish();
      const bodies = this.#totalBodies();
      const avoided = await loadAvoided(target);
      const packs = await listUsable(target, ['packs', 'index'], avoided);
      const rowPacks = await listUsable(target, ['rows'], avoided);
      const readAllMs = this.#hasPatched ? this.#parts.patchable!.reading!.readAllMs : facts.startedMs;
      const manifest = await this.#buildManifest(
        facts,
        bodies,
        reading && { ...reading, readAllMs, packsDigest: packsDigestOf(packs) },
      );
      const lostPack = findLostPack(bodies.packs, manifest.rowPacks, new Map([...packs, ...rowPacks]));
      await lock.assertHeld();
      if (lostPack !== undefined) throw packLost(target, lostPack);
      if (!(await publishManifest(target, manifest))) throw lockLost(target);
      // The backup exists now. If the second copy fails, the next backup or prune writes it.
      await tryWrite(() => putJson(target, objectName('backup-copies', this.id), manifest));
      return manifest.summary;
    } finally {
      await lock.release();
    }
  }

  async abort(): Promise<void> {
    this.#isOpen = false;
    await this.#parts.uploads.settle();
    await this.#parts.lock.release();
  }

  async *#observe(references: AsyncIterable<readonly BackupRow[]>): AsyncGenerator<readonly BackupRow[]> {
    for await (const page of references) {
      for (const { key } of page) this.#noteReference(referencedHash(key));
      yield page;
    }
  }

  #noteReference(hash: string): void {
    const digest = digestOf(hash);
    if (digest !== null) this.#referenced.set(this.#catalog.bodies.add(digest), 1);
  }

  #totalBodies(): BodyTotals {
    const catalog = this.#catalog;
    const totals: BodyTotals = { count: 0, sizeBytes: 0, absent: [], packs: new Map(this.#packer.written) };
    if (this.#loading === undefined) {
      // Only all references show which bodies are no longer needed, so those of the previous backup still count.
      const { summary, sections } = this.#parts.patchable!;
      totals.count = summary.bodies;
      totals.sizeBytes = summary.dataBytes - sectionBytes(sections);
      for (const [name, sizeBytes] of this.#parts.keptPacks!) totals.packs.set(name, sizeBytes);
    }

    for (let body = 1; body <= catalog.bodies.count; body++) {
      if (this.#referenced.get(body) === 0) continue;
      const [copy] = catalog.copiesOf(body);
      if (this.#stored.get(body) > 0) totals.sizeBytes += this.#stored.get(body) - 1;
      else if (copy?.pack.isReliable === true) {
        totals.sizeBytes += copy.sizeBytes;
        totals.packs.set(copy.pack.name, copy.pack.sizeBytes!);
      } else {
        totals.absent.push(catalog.bodies.hash(body));
        continue;
      }
      totals.count++;
    }
    return totals;
  }

  async #buildManifest(facts: BackupFacts, bodies: BodyTotals, reading: Manifest['reading']): Promise<Manifest> {
    const { target, rows } = this.#parts;
    const summary: BackupSummary = {
      ...facts,
      id: this.id,
      finishedMs: target.clock.nowMs(),
      bodies: bodies.count,
      dataBytes: sectionBytes(rows.sections) + bodies.sizeBytes,
      addedBytes: this.addedBytes,
    };
    const manifest: Manifest = {
      format: formatOf(facts.cluster.application),
      summary,
      sections: rows.sections.toSorted((a, b) => a.shard - b.shard),
      rowPacks: rows.usedPacks(),
      absentBodies: bodies.absent,
      ...(reading && { reading }),
    };
    // The manifest records its own size, which is therefore exact only to a few bytes.
    this.#manifestBytes = 2 * (await encodeJson(target, objectName('backups', this.id), manifest)).length;
    return { ...manifest, summary: { ...summary, addedBytes: this.addedBytes } };
  }
}

/** Hashing is the largest cost of a backup, so another core does it where the two copies of the body pay. */
async function digestOfParts(parts: readonly BodyPart[], clock: Clock): Promise<Buffer> {
  if (parts.length === 1 || sizeOfParts(parts) > copiedBytesMax) {
    const sum = createHash('sha256');
    for (const [at, { bytes }] of parts.entries()) {
      if (at > 0 && at % hashedPartsPerTurn === 0) await new Promise<void>((resolve) => clock.soon(resolve));
      sum.update(bytes);
    }
    return sum.digest();
  }

  const body = Buffer.concat(parts.map(({ bytes }) => bytes));
  // The call copies its input at once.
  const digest = subtle.digest('SHA-256', body);
  freeBytes(body);
  return Buffer.from(await digest);
}

function findLostPack(bodyPacks: Sizes, rowPacks: Manifest['rowPacks'], usable: Sizes): string | undefined {
  const expected = new Map(bodyPacks);
  for (const [id, sizeBytes] of Object.entries(rowPacks)) expected.set(objectName('rows', id), sizeBytes);
  return [...expected.keys()].find((name) => usable.get(name) !== expected.get(name));
}

function packLost({ store }: Target, name: string): OperationError {
  return tryLater('backupTargetChanged', {
    problem: `The object ${name} at ${store.location} was removed or damaged during the backup, so the backup was not saved.`,
    fix: 'run the backup again, which stores that data again. Check that nothing else deletes files at the target.',
  });
}

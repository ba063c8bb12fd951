/** Writes one backup. Nothing that it stores is part of a backup until the manifest is written. */
import { hash as hashOf } from 'node:crypto';
import { type OperationError, tryLater } from '../../base/errors.ts';
import { invariant } from '../../base/invariant.ts';
import type { BackupRow, ClusterFacts, Section } from '../source.ts';
import { BodyCatalog } from './body-catalog.ts';
import { BodyPacker } from './body-packer.ts';
import { Column, digestOf } from './body-table.ts';
import { Uploads } from './concurrency.ts';
import { claimTarget } from './descriptor.ts';
import { formatOf, listFolder, newBackupId, objectName } from './layout.ts';
import { Lock, lockLost } from './locks.ts';
import { listManifestIds, loadManifest, type Manifest, publishManifest, repairManifests } from './manifest.ts';
import { loadAvoided } from './notes.ts';
import type { BackupFacts, BackupSummary, BackupWriter } from './protocol.ts';
import { referencedHash } from './row-blocks.ts';
import { RowWriter } from './row-writer.ts';
import { encodeJson, putJson, type Target, tryWrite } from './target.ts';

export async function startBackup(target: Target, cluster: ClusterFacts): Promise<BackupWriter> {
  const descriptorBytes = await claimTarget(target, cluster);
  const id = newBackupId(target.clock.nowMs(), (await listManifestIds(target)).at(-1), target.random);
  const lock = await Lock.acquire(target, 'backup', id);
  try {
    const avoided = await loadAvoided(target);
    const catalog = await BodyCatalog.load(target, avoided);
    await catalog.repairIndexObjects(target);
    await repairManifests(target, avoided);
    const previous = await newestReadable(target);
    const rowPacks = await listFolder(target.store, 'rows');
    const uploads = new Uploads();
    const isReliable = (pack: string): boolean =>
      rowPacks.get(pack)?.sizeBytes === previous?.rowPacks[pack] && !avoided.has(objectName('rows', pack));
    const rows = new RowWriter(target, uploads, previous, isReliable);
    return new Writer(id, { target, lock, catalog, uploads, rows, descriptorBytes });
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

interface WriterParts {
  readonly target: Target;
  readonly lock: Lock;
  readonly catalog: BodyCatalog;
  readonly uploads: Uploads;
  readonly rows: RowWriter;
  readonly descriptorBytes: number;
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
  readonly #parts: WriterParts;
  readonly #packer: BodyPacker;
  /** By body: 1 if a row refers to it. */
  readonly #referenced = new Column();
  /** By body: its size plus 1 if this writer stored it. */
  readonly #stored = new Column();
  readonly #sectionBytes = new Map<string, number>();
  #manifestBytes = 0;
  #isOpen = true;

  constructor(id: string, parts: WriterParts) {
    this.id = id;
    this.replaces = parts.lock.replaces;
    this.#parts = parts;
    this.#packer = new BodyPacker(parts.target, parts.uploads);
  }

  get addedBytes(): number {
    const { descriptorBytes, rows } = this.#parts;
    return descriptorBytes + rows.writtenBytes + this.#packer.writtenBytes + this.#manifestBytes;
  }

  writeRows(shard: number, section: Section, rows: AsyncIterable<readonly BackupRow[]>): Promise<void> {
    return this.#parts.rows.write(shard, section, this.#observe(shard, section, rows));
  }

  hasBody(hash: string): boolean {
    const { catalog } = this.#parts;
    const body = catalog.find(hash);
    return this.#stored.get(body) > 0 || catalog.copiesOf(body)[0]?.pack.isReliable === true;
  }

  async writeBody(hash: string, bytes: Uint8Array): Promise<void> {
    if (this.hasBody(hash)) return;
    const digest = hashOf('sha256', bytes, 'buffer');
    // Later backups would reuse a wrong body without ever reading the right one.
    if (digest.toString('base64url') !== hash) {
      throw tryLater('backupBodyCorrupt', {
        problem: `The message body ${hash} that the cluster supplied does not match its hash.`,
        fix: 'run the backup again. If the error repeats, check the memory and the disks of the nodes.',
      });
    }
    this.#stored.set(this.#parts.catalog.bodies.add(digest), bytes.length + 1);
    await this.#packer.add(digest, bytes);
  }

  async commit(facts: BackupFacts): Promise<BackupSummary> {
    invariant(this.#isOpen, 'a backup is committed once, and not after it was aborted');
    this.#isOpen = false;
    const { target, lock, rows, uploads } = this.#parts;
    try {
      this.#packer.flush();
      rows.flush();
      await uploads.finish();
      const bodies = this.#totalBodies();
      const manifest = await this.#buildManifest(facts, bodies);
      const lostPack = await this.#findLostPack(bodies.packs, manifest.rowPacks);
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

  async *#observe(
    shard: number,
    section: Section,
    pages: AsyncIterable<readonly BackupRow[]>,
  ): AsyncGenerator<readonly BackupRow[]> {
    let sizeBytes = 0;
    for await (const page of pages) {
      for (const { key, value } of page) {
        sizeBytes += key.length + value.length;
        const digest = section === 'references' ? digestOf(referencedHash(key)) : null;
        if (digest !== null) this.#referenced.set(this.#parts.catalog.bodies.add(digest), 1);
      }
      yield page;
    }
    this.#sectionBytes.set(`${shard} ${section}`, sizeBytes);
  }

  #totalBodies(): BodyTotals {
    const { catalog } = this.#parts;
    const totals: BodyTotals = { count: 0, sizeBytes: 0, absent: [], packs: new Map(this.#packer.written) };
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

  async #buildManifest(facts: BackupFacts, bodies: BodyTotals): Promise<Manifest> {
    const { target, rows } = this.#parts;
    const summary: BackupSummary = {
      ...facts,
      id: this.id,
      finishedMs: target.clock.nowMs(),
      bodies: bodies.count,
      dataBytes: [...this.#sectionBytes.values()].reduce((sum, bytes) => sum + bytes, bodies.sizeBytes),
      addedBytes: this.addedBytes,
    };
    const manifest: Manifest = {
      format: formatOf(facts.cluster.application),
      summary,
      sections: rows.sections.toSorted((a, b) => a.shard - b.shard),
      rowPacks: rows.usedPacks(),
      absentBodies: bodies.absent,
    };
    // The manifest records its own size, which is therefore exact only to a few bytes.
    this.#manifestBytes = 2 * (await encodeJson(target, objectName('backups', this.id), manifest)).length;
    return { ...manifest, summary: { ...summary, addedBytes: this.addedBytes } };
  }

  async #findLostPack(
    bodyPacks: ReadonlyMap<string, number>,
    rowPacks: Manifest['rowPacks'],
  ): Promise<string | undefined> {
    const { target } = this.#parts;
    const expected = new Map(bodyPacks);
    for (const [id, sizeBytes] of Object.entries(rowPacks)) expected.set(objectName('rows', id), sizeBytes);
    const avoided = await loadAvoided(target);
    for (const folder of ['packs', 'rows'] as const) {
      for (const { name, sizeBytes } of (await listFolder(target.store, folder)).values()) {
        if (expected.get(name) === sizeBytes && !avoided.has(name)) expected.delete(name);
      }
    }
    const [lost] = expected.keys();
    return lost;
  }
}

function packLost({ store }: Target, name: string): OperationError {
  return tryLater('backupTargetChanged', {
    problem: `The object ${name} at ${store.location} was removed or damaged during the backup, so the backup was not saved.`,
    fix: 'run the backup again, which stores that data again. Check that nothing else deletes files at the target.',
  });
}

/**
 * Where the bodies of a target are. A body can have several copies, after damage or an interrupted prune.
 *
 * Bodies and copies are numbers from 1. Copies are numbered in the order in which they are stored, pack by pack.
 */
import { Column, digestOf, DigestTable } from './body-table.ts';
import { readAhead } from '../../base/concurrency.ts';
import { listFolder, objectName } from './layout.ts';
import { loadIndexFromPack, loadIndexObject, type LoadedIndex, repairIndexObject } from './pack-index.ts';
import type { Target } from './target.ts';

export interface Pack {
  readonly id: string;
  readonly name: string;
  /** Null if only the index object exists. */
  readonly sizeBytes: number | null;
  /** The offset of each block in the object, followed by the expected size of the object. */
  readonly blockOffsets: readonly number[];
  /** The offset of each block in the content, followed by the size of the content. */
  readonly contentOffsets: readonly number[];
  readonly firstCopy: number;
  readonly copyCount: number;
  /** True if it has the expected size and no note names it. */
  readonly isReliable: boolean;
}

export interface BodyCopy {
  readonly number: number;
  readonly body: number;
  readonly pack: Pack;
  /** In the content of the pack. */
  readonly offset: number;
  readonly sizeBytes: number;
}

export class BodyCatalog {
  readonly bodies = new DigestTable();
  readonly packs: Pack[] = [];
  /** The IDs of packs of which neither index can be read. */
  readonly unreadable: string[] = [];
  /** Packs whose index object is missing or damaged, although their first block is intact. */
  readonly #withoutIndexObject: Pack[] = [];
  readonly #lastCopyOfBody = new Column();
  readonly #previousCopy = new Column();
  readonly #body = new Column();
  readonly #pack = new Column();
  readonly #offset = new Column();
  readonly #size = new Column();
  #copyCount = 0;

  static async load(target: Target, avoided: ReadonlySet<string>): Promise<BodyCatalog> {
    const catalog = new BodyCatalog();
    // An index is written before its pack, so this order finds the index of every pack that is listed.
    const packs = await listFolder(target.store, 'packs');
    const indexes = await listFolder(target.store, 'index');
    const loads = readAhead([...new Set([...packs.keys(), ...indexes.keys()])].sort(), 8, async (id) => {
      const sizeBytes = packs.get(id)?.sizeBytes ?? null;
      const separate = await loadIndexObject(target, id);
      const index = separate ?? (sizeBytes === null ? null : await loadIndexFromPack(target, id, sizeBytes));
      return { id, sizeBytes, index, hasIndexObject: separate !== null };
    });
    for await (const { id, sizeBytes, index, hasIndexObject } of loads) {
      if (index === null) {
        catalog.unreadable.push(id);
        continue;
      }
      const pack = catalog.#addPack(id, sizeBytes, index, avoided);
      if (!hasIndexObject) catalog.#withoutIndexObject.push(pack);
    }
    return catalog;
  }

  /** Returns 0 for an unknown body. */
  find(hash: string): number {
    const digest = digestOf(hash);
    return digest === null ? 0 : this.bodies.find(digest);
  }

  copy(number: number): BodyCopy {
    return {
      number,
      body: this.#body.get(number),
      pack: this.packs[this.#pack.get(number)]!,
      offset: this.#offset.get(number),
      sizeBytes: this.#size.get(number),
    };
  }

  /** Returns the copies of a body, the most promising first. */
  copiesOf(body: number): BodyCopy[] {
    const copies: BodyCopy[] = [];
    for (let copy = this.#lastCopyOfBody.get(body); copy !== 0; copy = this.#previousCopy.get(copy)) {
      copies.push(this.copy(copy));
    }
    return copies.length < 2 ? copies : copies.sort((a, b) => rank(a.pack) - rank(b.pack));
  }

  copiesIn(pack: Pack): BodyCopy[] {
    return Array.from({ length: pack.copyCount }, (_, at) => this.copy(pack.firstCopy + at));
  }

  async repairIndexObjects(target: Target): Promise<void> {
    for (const { id, sizeBytes } of this.#withoutIndexObject) await repairIndexObject(target, id, sizeBytes!);
  }

  #addPack(id: string, sizeBytes: number | null, index: LoadedIndex, avoided: ReadonlySet<string>): Pack {
    const blockOffsets = [index.indexBytes];
    const contentOffsets = [0];
    for (const { storedBytes, contentBytes } of index.blocks) {
      blockOffsets.push(blockOffsets.at(-1)! + storedBytes);
      contentOffsets.push(contentOffsets.at(-1)! + contentBytes);
    }
    const name = objectName('packs', id);
    const pack: Pack = {
      id,
      name,
      sizeBytes,
      blockOffsets,
      contentOffsets,
      firstCopy: this.#copyCount + 1,
      copyCount: index.bodies.length,
      isReliable: sizeBytes === blockOffsets.at(-1) && !avoided.has(name),
    };
    let offset = 0;
    for (const entry of index.bodies) {
      const body = this.bodies.add(entry.digest);
      const copy = ++this.#copyCount;
      this.#previousCopy.set(copy, this.#lastCopyOfBody.get(body));
      this.#lastCopyOfBody.set(body, copy);
      this.#body.set(copy, body);
      this.#pack.set(copy, this.packs.length);
      this.#offset.set(copy, offset);
      this.#size.set(copy, entry.sizeBytes);
      offset += entry.sizeBytes;
    }
    this.packs.push(pack);
    return pack;
  }
}

function rank(pack: Pack): number {
  if (pack.isReliable) return 0;
  return pack.sizeBytes === null ? 2 : 1;
}

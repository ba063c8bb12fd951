/** Caches the MIME structure of messages whose row has no usable one. Memory is bounded, and results equal those from a row. */
import { LruCache } from '../../../runtime/base/lru-cache.ts';
import { scaledToMemory } from '../../../runtime/base/memory.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { isUsable, packStructure, type PackedStructure } from '../../mail/mime/packed.ts';
import { structureOf } from '../../mail/mime/read-structure.ts';
import type { MessageFacts, SelectedFolder } from './mirror/selected-folder.ts';

/** One is about 1 KB. */
const keptMax = 10_000;

export class StructureCache {
  readonly #core: Pick<CoreApi, 'readBody'>;
  /** By the hash of the body: its recipients share it. */
  readonly #kept = new LruCache<string, PackedStructure>(scaledToMemory(keptMax));

  constructor(core: Pick<CoreApi, 'readBody'>) {
    this.#core = core;
  }

  /** Null: it has to be `read`. */
  known({ structure, body }: MessageFacts): PackedStructure | null {
    if (structure !== null && isUsable(structure)) return structure;
    return this.#kept.get(body.hash) ?? null;
  }

  /**
   * Takes the structure of a body in object storage from its outline, and computes that of any other.
   * @throws {OperationError} `bodyMissing`, `bodyDamaged`, or a transient error
   */
  async read(message: MessageFacts, folder: Pick<SelectedFolder, 'outlineOf'>): Promise<PackedStructure> {
    const outline = await folder.outlineOf(message);
    const packed = outline !== null && isUsable(outline.structure) ? outline.structure : await this.#compute(message);
    this.#kept.set(message.body.hash, packed);
    return packed;
  }

  async #compute({ body }: MessageFacts): Promise<PackedStructure> {
    return packStructure(structureOf(body.sizeBytes === 0 ? new Uint8Array(0) : await this.#core.readBody(body.hash)));
  }
}

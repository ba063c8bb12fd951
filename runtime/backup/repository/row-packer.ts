/** Collects blocks of rows into row packs, and uploads each pack when it is full. */
import { compress } from './blocks.ts';
import type { Uploads } from './uploads.ts';
import { newObjectId, objectName } from './layout.ts';
import { encodeEntries, entryBytes, type RowBlock, type RowEntry } from './row-blocks.ts';
import type { Target } from './target.ts';

export class RowPacker {
  /** The size of each uploaded pack, by ID. */
  readonly written = new Map<string, number>();
  writtenBytes = 0;
  readonly #target: Target;
  readonly #uploads: Uploads;
  #open: { readonly id: string; readonly frames: Buffer[]; sizeBytes: number } | null = null;

  constructor(target: Target, uploads: Uploads) {
    this.#target = target;
    this.#uploads = uploads;
  }

  /** @param entries at least one, in ascending key order */
  async add(entries: readonly RowEntry[]): Promise<RowBlock> {
    const { codec, random, sizes } = this.#target;
    // The copy releases the output buffer of zstd, which is as large as the uncompressed rows.
    const frame = Buffer.from(await compress(encodeEntries(entries)));
    return this.#uploads.admit(() => {
      const pack = (this.#open ??= { id: newObjectId(random), frames: [], sizeBytes: 0 });
      const offset = pack.sizeBytes;
      const length = codec.sealedLength(frame);
      pack.frames.push(frame);
      pack.sizeBytes += length;
      if (pack.sizeBytes >= sizes.rowPackBytes) this.flush();
      return { pack: pack.id, offset, length, first: entries[0]!.key, last: entries.at(-1)!.key };
    });
  }

  /** Starts the upload of the open pack. */
  flush(): void {
    if (this.#open === null) return;
    const { id, frames, sizeBytes } = this.#open;
    this.#open = null;
    this.#uploads.start(sizeBytes, this.#upload(id, this.#target.codec.seal(objectName('rows', id), frames)));
  }

  async #upload(id: string, bytes: Buffer): Promise<void> {
    await this.#target.store.put(objectName('rows', id), bytes);
    this.written.set(id, bytes.length);
    this.writtenBytes += bytes.length;
  }
}

export class BlockBuilder {
  readonly blocks: RowBlock[] = [];
  readonly #packer: RowPacker;
  readonly #blockBytes: number;
  #entries: RowEntry[] = [];
  #bytes = 0;

  constructor(packer: RowPacker, { sizes }: Target) {
    this.#packer = packer;
    this.#blockBytes = sizes.rowBlockBytes;
  }

  get isFull(): boolean {
    return this.#bytes >= this.#blockBytes;
  }

  add(entry: RowEntry): void {
    this.#entries.push(entry);
    this.#bytes += entryBytes(entry);
  }

  async closeBlock(): Promise<void> {
    if (this.#entries.length === 0) return;
    this.blocks.push(await this.#packer.add(this.#entries));
    this.#entries = [];
    this.#bytes = 0;
  }
}

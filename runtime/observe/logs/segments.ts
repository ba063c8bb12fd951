/**
 * The files of the local log store: numbered segments of JSON lines, which are only appended to and deleted. All functions block.
 *
 * Nothing is synced, so a segment may end in a torn line after a crash. A new run always starts a new segment. Once the node has
 * a key, segments are encrypted (`sealed-blocks.ts`) and have another extension. Their text contains blank lines.
 */
import { closeSync, existsSync, mkdirSync, openSync, readdirSync, readSync, renameSync } from 'node:fs';
import { rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eraseFile } from '../../store/erase-file.ts';
import type { Sealer } from '../../store/sealing/sealer.ts';
import { blockBytes, openBlocks, sealLines } from './sealed-blocks.ts';

export interface Segment {
  readonly number: number;
  readonly sizeBytes: number;
  /** The time of the last write. No line in the segment is newer. */
  readonly modifiedMs: number;
}

/** Within the data directory. */
export const logDirectoryName = 'logs';

type Extension = 'jsonl' | 'sealed' | 'sealing';
const namePattern = /^(\d{10})\.(jsonl|sealed)$/;
const sealStepBytes = 256 * 1024;
const lineFeed = 0x0a;

export class Segments {
  readonly path: string;
  readonly #sealer: () => Sealer | undefined;

  /** @param sealer returns undefined while the node has no key */
  constructor(path: string, sealer: () => Sealer | undefined = () => undefined) {
    this.path = path;
    this.#sealer = sealer;
  }

  /** True if new segments are encrypted. */
  get isSealing(): boolean {
    return this.#sealer() !== undefined;
  }

  /** Oldest first. Other files in the directory are ignored. */
  list(): Segment[] {
    // After a crash during `seal`, both forms may exist. The encrypted one sorts last, and wins.
    return [...new Map(this.#files().map(({ segment }) => [segment.number, segment])).values()];
  }

  /** The segments that have a file in clear. */
  clearNumbers(): number[] {
    return this.#files().flatMap(({ segment, isClear }) => (isClear ? [segment.number] : []));
  }

  createDirectory(): void {
    mkdirSync(this.path, { recursive: true, mode: 0o700 });
  }

  /**
   * Opens the file for each batch, so that a file which an operator has deleted is created again.
   * @param isSealed the value that `isSealing` had when the segment was started
   * @returns the bytes written
   */
  append(number: number, text: Uint8Array, isSealed: boolean): number {
    return this.#append(number, isSealed ? 'sealed' : 'jsonl', text);
  }

  /** Returns fewer bytes at the end of the file, and none if it has been deleted or the node lacks its key. */
  read(number: number, offset: number, length: number): Buffer {
    const sealer = this.#sealer();
    if (sealer !== undefined) {
      const start = offset - (offset % blockBytes);
      const end = Math.ceil((offset + length) / blockBytes) * blockBytes;
      const blocks = readPart(this.#pathOf(number, 'sealed'), start, end - start);
      const text = blocks && openBlocks(sealer, { segment: number, offset: start }, blocks);
      if (text !== undefined) return text.subarray(offset - start, offset - start + length);
    }
    return readPart(this.#pathOf(number, 'jsonl'), offset, length) ?? Buffer.alloc(0);
  }

  remove(number: number): void {
    for (const extension of ['sealing', 'sealed'] as const) rmSync(this.#pathOf(number, extension), { force: true });
    if (this.isSealing) eraseFile(this.#pathOf(number, 'jsonl'));
    else rmSync(this.#pathOf(number, 'jsonl'), { force: true });
  }

  /** Replaces a clear segment, which is no longer appended to, with an encrypted one of the same age. Yields after each part. */
  *seal(number: number): Iterator<void> {
    const clear = this.#pathOf(number, 'jsonl');
    const sealed = this.#pathOf(number, 'sealed');
    const partial = this.#pathOf(number, 'sealing');
    // A crash may have come between the rename and the removal.
    if (existsSync(sealed)) return eraseFile(clear);
    try {
      writeFileSync(partial, '', { mode: 0o600 });
      for (let offset = 0; ; yield) {
        const bytes = readPart(clear, offset, sealStepBytes);
        // The segment has expired in the meantime.
        if (bytes === undefined) return;
        if (bytes.length === 0) break;
        const lines = bytes.subarray(0, bytes.lastIndexOf(lineFeed) + 1 || bytes.length);
        this.#append(number, 'sealing', lines);
        offset += lines.length;
      }
      const { atime, mtime } = statSync(clear);
      writeFileSync(partial, '', { flag: 'a', flush: true });
      utimesSync(partial, atime, mtime);
      renameSync(partial, sealed);
      eraseFile(clear);
    } finally {
      rmSync(partial, { force: true });
    }
  }

  #append(number: number, extension: Extension, text: Uint8Array): number {
    const path = this.#pathOf(number, extension);
    let bytes = text;
    if (extension !== 'jsonl') {
      const offset = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
      bytes = sealLines(this.#sealer()!, { segment: number, offset }, text);
    }
    writeFileSync(path, bytes, { flag: 'a', mode: 0o600 });
    return bytes.length;
  }

  #files(): { readonly segment: Segment; readonly isClear: boolean }[] {
    return (unlessMissing(() => readdirSync(this.path)) ?? []).sort().flatMap((name) => {
      const [, digits, extension] = namePattern.exec(name) ?? [];
      const stats = digits === undefined ? undefined : statSync(join(this.path, name), { throwIfNoEntry: false });
      if (stats?.isFile() !== true) return [];
      const segment = { number: Number(digits), sizeBytes: stats.size, modifiedMs: stats.mtimeMs };
      return [{ segment, isClear: extension === 'jsonl' }];
    });
  }

  #pathOf(number: number, extension: Extension): string {
    return join(this.path, `${String(number).padStart(10, '0')}.${extension}`);
  }
}

/** Returns undefined if the file does not exist. */
function readPart(path: string, offset: number, length: number): Buffer | undefined {
  const file = unlessMissing(() => openSync(path, 'r'));
  if (file === undefined) return undefined;
  try {
    const buffer = Buffer.allocUnsafe(length);
    return buffer.subarray(0, readSync(file, buffer, 0, length, offset));
  } finally {
    closeSync(file);
  }
}

function unlessMissing<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

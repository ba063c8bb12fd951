/**
 * Checks LMDB's data file before LMDB maps it. LMDB would crash on foreign content with a bad pointer, and on a truncated file
 * with SIGBUS.
 *
 * A file that passes has two valid meta pages and contains every page that its trees point to. `data-directory.ts` checks the
 * owner of the data, and `codec/row.ts` the content of rows.
 */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import {
  childAt,
  entryCount,
  freeRunsIn,
  hasFlag,
  type Meta,
  metaBytes,
  metaOf,
  noPage,
  overflowAt,
  pageFlag,
  pageHeaderBytes,
  type PageRun,
  valueAt,
} from './lmdb-pages.ts';
import { dataFileDamaged, dataForeign, dataTooNew } from './store-errors.ts';

const lmdbMagic = 0xbeefc0de;
const lmdbDataVersion = 2;

/**
 * @param mayBeEmpty of an empty file LMDB makes a new store: right only before the first one was ever confirmed
 * @throws {OperationError} dataFileDamaged, dataForeign, dataTooNew
 */
export function checkDataFile(path: string, mayBeEmpty: boolean): void {
  const file = openSync(path, 'r');
  try {
    const sizeBytes = fstatSync(file).size;
    if (sizeBytes === 0 && mayBeEmpty) return;
    if (sizeBytes === 0) throw dataFileDamaged(path, 'it is empty');
    const first = readMeta(file, path, 0);
    const second = readMeta(file, path, first.pageBytes);
    const meta = second.transaction > first.transaction ? second : first;
    const pages = Math.floor(sizeBytes / meta.pageBytes);
    // Pages at the end that were taken and given back within one transaction are never written, so a sound file may be
    // shorter than its last page says. Walking the main tree takes as long as reading all rows, so it is the last resort.
    if (pages > meta.lastPage) return;
    const walk = new TreeWalk(file, meta.pageBytes, pages);
    if (walk.lacksOnlyFreePages(meta)) return;
    const missing = walk.firstMissing([meta.freeRoot, meta.mainRoot]);
    if (missing === undefined) return;
    throw dataFileDamaged(path, `it is truncated (page ${missing} of ${meta.lastPage + 1n} is missing)`);
  } finally {
    closeSync(file);
  }
}

function readMeta(file: number, path: string, offset: number): Meta {
  const page = Buffer.alloc(metaBytes);
  if (readSync(file, page, 0, metaBytes, offset) !== metaBytes) throw dataFileDamaged(path, 'it is truncated');
  const magic = page.readUInt32LE(24);
  const version = page.readUInt32LE(28) & 0xffff;
  if (!hasFlag(page, pageFlag.meta) || magic !== lmdbMagic) {
    throw dataFileDamaged(path, 'it has no valid LMDB header');
  }
  if (version > lmdbDataVersion)
    throw dataTooNew(path, `it has LMDB format ${version}, and this version supports ${lmdbDataVersion}`);
  if (version < lmdbDataVersion) throw dataForeign(path, `it has LMDB format ${version}, which Ringpost never wrote`);
  const meta = metaOf(page);
  const { pageBytes } = meta;
  const isPowerOfTwo = (pageBytes & (pageBytes - 1)) === 0;
  if (!isPowerOfTwo || pageBytes < 512 || pageBytes > 65_536) {
    throw dataFileDamaged(path, `its page size of ${pageBytes} bytes is invalid`);
  }
  return meta;
}

/** Goes through the pages that roots lead to. */
class TreeWalk {
  readonly #file: number;
  readonly #pageBytes: number;
  /** Whole pages in the file. */
  readonly #pages: number;

  constructor(file: number, pageBytes: number, pages: number) {
    this.#file = file;
    this.#pageBytes = pageBytes;
    this.#pages = pages;
  }

  lacksOnlyFreePages({ freeRoot, lastPage }: Meta): boolean {
    const runs: PageRun[] = [];
    const collect = (value: Buffer): void => {
      for (const run of freeRunsIn(value)) if (run.first + run.count > this.#pages) runs.push(run);
    };
    try {
      if (this.firstMissing([freeRoot], collect) !== undefined) return false;
    } catch (error) {
      if (error instanceof RangeError) return false;
      throw error;
    }

    let freeUpTo = this.#pages;
    for (const { first, count } of runs.sort((one, other) => one.first - other.first)) {
      if (first <= freeUpTo) freeUpTo = Math.max(freeUpTo, first + count);
    }
    return freeUpTo > lastPage;
  }

  /** The first page found that the file does not hold, or undefined when it holds them all. */
  firstMissing(roots: readonly bigint[], onValue?: (value: Buffer) => void): bigint | undefined {
    const waiting = roots.filter((root) => root !== noPage);
    for (;;) {
      const number = waiting.pop();
      if (number === undefined) return undefined;
      if (number >= this.#pages) return number;
      const page = this.#read(number);
      // Any other page than a branch or a leaf points to nothing.
      const isBranch = hasFlag(page, pageFlag.branch);
      if (!isBranch && !hasFlag(page, pageFlag.leaf)) continue;
      for (let index = 0; index < entryCount(page); index++) {
        if (isBranch) {
          waiting.push(BigInt(childAt(page, index)));
          continue;
        }
        const run = overflowAt(page, index);
        if (run !== undefined && run.first + run.count > this.#pages) return BigInt(run.first + run.count - 1);
        onValue?.(
          run === undefined ? valueAt(page, index) : this.#read(run.first, run.count).subarray(pageHeaderBytes),
        );
      }
    }
  }

  #read(number: bigint | number, count = 1): Buffer {
    const page = Buffer.allocUnsafe(count * this.#pageBytes);
    readSync(this.#file, page, 0, page.length, Number(number) * this.#pageBytes);
    return page;
  }
}

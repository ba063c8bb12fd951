/**
 * LMDB's data file as the page cache has it: tells which pages are in memory, and loads others on the thread pool.
 *
 * `mincore` answers for a map of the file that is never touched. Where it is unavailable, or the file system has a cache of its
 * own (ZFS), a page counts as in memory for some seconds after it was loaded.
 */
import { closeSync, fstatSync, openSync, read, readSync } from 'node:fs';
import type { Clock } from '../../base/clock.ts';
import { cFunction } from '../file-system.ts';
import { type Meta, metaBytes, metaOf, noPage, type PageRun } from '../lmdb-pages.ts';
import type { PageSource } from './page-search.ts';

export const requestBytesMax = 512 * 1024;
/** Copies of recent branches and leaves save two system calls each. They expire, because the kernel may evict the original. */
const copies = { max: 64, ms: 250 } as const;
/** The limits of one of the two generations of loaded pages. */
const loaded = { max: 32_768, ms: 10_000 } as const;
const protectionRead = 1;
const mapShared = 1;
const adviceRandom = 1;

/** A number that grows whenever the process reads from a disk. */
export function diskReads(): number {
  const { majorPageFault, fsRead } = process.resourceUsage();
  return majorPageFault + fsRead;
}

export class PageFile implements PageSource {
  readonly pageBytes: number;
  readonly #file: number;
  readonly #clock: Clock;
  readonly #residency: Residency;
  readonly #metaPage = Buffer.alloc(metaBytes);
  readonly #copies = new Map<number, Buffer>();
  /** Buffers for reuse. A new one for each page would keep the garbage collector busy. */
  readonly #spare: Buffer[] = [];
  #meta: Meta | undefined;
  #metaAtMs = 0;
  #loaded = new Set<number>();
  #loadedBefore = new Set<number>();
  #loadedSinceMs = 0;
  /** The target of all loads. Its content is never used. */
  #scratch: Buffer | undefined;

  /** @param bind finds a function of the C library */
  constructor(path: string, pageBytes: number, clock: Clock, bind: typeof cFunction = cFunction) {
    this.pageBytes = pageBytes;
    this.#clock = clock;
    this.#file = openSync(path, 'r');
    this.#residency = new Residency(this.#file, bind);
    // Rows are scattered, so the kernel must read no more than it is asked for.
    bind('int posix_fadvise(int, int64_t, int64_t, int)')?.(this.#file, 0, 0, adviceRandom);
  }

  /** To be called after each commit, which changes the root and may reuse pages. */
  forgetTree(): void {
    this.#meta = undefined;
  }

  /** Begins a search. The pages of earlier searches become invalid. */
  root(): number | undefined {
    const nowMs = this.#clock.monotonicMs();
    if (this.#meta === undefined || this.#copies.size > copies.max || nowMs - this.#metaAtMs > copies.ms) {
      for (const page of this.#copies.values()) if (this.#spare.length < 2 * copies.max) this.#spare.push(page);
      this.#copies.clear();
      const first = this.#readMeta(0);
      const second = this.#readMeta(1);
      this.#meta = second.transaction > first.transaction ? second : first;
      this.#metaAtMs = nowMs;
      this.#ageLoaded(nowMs);
    }
    return this.#meta.mainRoot === noPage ? undefined : Number(this.#meta.mainRoot);
  }

  page(number: number): Buffer | undefined {
    const copy = this.#copies.get(number);
    if (copy !== undefined || !this.isInMemory({ first: number, count: 1 })) return copy;

    const page = this.#spare.pop() ?? Buffer.allocUnsafeSlow(this.pageBytes);
    this.#copies.set(number, page);
    return this.#readInto(page, number);
  }

  isInMemory({ first, count }: PageRun): boolean {
    if (this.#residency.has(first * this.pageBytes, count * this.pageBytes)) return true;

    for (let number = first; number < first + count; number++) {
      if (!this.#loaded.has(number) && !this.#loadedBefore.has(number)) return false;
    }
    return true;
  }

  load(run: PageRun, done: () => void): void {
    // A corrupt page may name any number.
    const offset = Math.min(run.first * this.pageBytes, 2 ** 52);
    const target = this.#scratchFor(run);
    read(this.#file, target, 0, target.length, offset, () => {
      this.#noteLoaded(run);
      done();
    });
  }

  /** Blocks. */
  loadNow(run: PageRun): void {
    this.#readInto(this.#scratchFor(run), run.first);
    this.#noteLoaded(run);
  }

  /** No load may be running. */
  close(): void {
    this.#residency.unmap();
    closeSync(this.#file);
  }

  #scratchFor({ count }: PageRun): Buffer {
    this.#scratch ??= Buffer.allocUnsafeSlow(requestBytesMax);
    return this.#scratch.subarray(0, count * this.pageBytes);
  }

  /** Pages that failed to load count as loaded, so that LMDB meets the error itself. */
  #noteLoaded({ first, count }: PageRun): void {
    if (this.#residency.has(first * this.pageBytes, count * this.pageBytes)) return;

    this.#ageLoaded(this.#clock.monotonicMs());
    for (let number = first; number < first + count; number++) this.#loaded.add(number);
  }

  #readMeta(number: number): Meta {
    return metaOf(this.#readInto(this.#metaPage, number));
  }

  /** Returns zeros for a page that cannot be read, which end a search. */
  #readInto(page: Buffer, number: number): Buffer {
    try {
      return readSync(this.#file, page, 0, page.length, number * this.pageBytes) === page.length ? page : page.fill(0);
    } catch {
      return page.fill(0);
    }
  }

  #ageLoaded(nowMs: number): void {
    const ageMs = nowMs - this.#loadedSinceMs;
    if (ageMs < loaded.ms && this.#loaded.size < loaded.max) return;

    this.#loadedBefore = ageMs < 2 * loaded.ms ? this.#loaded : new Set();
    this.#loaded = new Set();
    this.#loadedSinceMs = nowMs;
  }
}

/** Asks the kernel which parts of a file are in the page cache. */
class Residency {
  readonly #file: number;
  readonly #bind: typeof cFunction;
  readonly #mincore: ReturnType<typeof cFunction>;
  readonly #systemPageBytes: number;
  #flags = Buffer.alloc(0);
  #address = 0;
  #mappedBytes = 0;

  constructor(file: number, bind: typeof cFunction) {
    this.#file = file;
    this.#bind = bind;
    this.#mincore = bind('int mincore(intptr_t, size_t, void *)');
    this.#systemPageBytes = Number(bind('int getpagesize()')?.());
  }

  /** Returns false if it is unknown. */
  has(offset: number, length: number): boolean {
    if (this.#mincore === null) return false;

    const end = offset + length;
    if (end > this.#mappedBytes) this.#map();
    if (end > this.#mappedBytes) return false;

    const start = offset - (offset % this.#systemPageBytes);
    const count = Math.ceil((end - start) / this.#systemPageBytes);
    if (this.#flags.length < count) this.#flags = Buffer.allocUnsafeSlow(2 * count);
    if (this.#mincore(this.#address + start, end - start, this.#flags) !== 0) return false;

    for (let at = 0; at < count; at++) if ((this.#flags[at]! & 1) === 0) return false;
    return true;
  }

  unmap(): void {
    if (this.#mappedBytes > 0) this.#bind('int munmap(intptr_t, size_t)')?.(this.#address, this.#mappedBytes);
    this.#mappedBytes = 0;
  }

  #map(): void {
    this.unmap();
    const { size } = fstatSync(this.#file);
    const mmap = this.#bind('intptr_t mmap(intptr_t, size_t, int, int, int, int64_t)');
    const address = mmap?.(0, size, protectionRead, mapShared, this.#file, 0);
    if (typeof address !== 'number' || address <= 0) return;

    this.#address = address;
    this.#mappedBytes = size;
  }
}

/**
 * Finds the pages that LMDB would have to load for a read, by following its B-tree through the pages that are in memory.
 *
 * The result is only advice: no row is taken from here. A corrupt page ends the search for its read, and LMDB then reports it.
 */
import type { RowKey } from '../keys.ts';
import { childAt, compareKeyAt, entryCount, hasFlag, overflowAt, pageFlag, type PageRun } from '../lmdb-pages.ts';
import type { RangeOptions, StoreRead } from '../store.ts';

export interface PageSource {
  /** The root of the latest commit, or undefined if the tree is empty. */
  root(): number | undefined;
  /** Returns a branch or a leaf, or undefined if it is not in memory. */
  page(number: number): Buffer | undefined;
  isInMemory(run: PageRun): boolean;
}

export interface MissingPages {
  readonly runs: readonly PageRun[];
  /** The reads that may need more pages, which only the missing ones name. */
  readonly unfinished: readonly StoreRead[];
}

/** LMDB's own limit. */
const depthMax = 32;
/** The pages that are considered for one read. The caller of a range may stop long before its limit. */
const readPagesMax = 4_096;
const neighboursMax = 32;

/** @param readsAhead adds the next leaves for a key that seems to continue a sequence of reads */
export function missingPages(source: PageSource, reads: readonly StoreRead[], readsAhead = false): MissingPages {
  const root = source.root();
  const runs: PageRun[] = [];
  if (root === undefined) return { runs, unfinished: [] };

  const unfinished = reads.filter((read) => {
    const search = new PageSearch(source, runs);
    try {
      if (typeof read === 'string') search.key(root, read, readsAhead);
      else search.range(root, read);
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
    }
    return search.isUnfinished;
  });
  return { runs, unfinished };
}

class PageSearch {
  isUnfinished = false;
  readonly #source: PageSource;
  readonly #runs: PageRun[];
  #pagesLeft = readPagesMax;
  #rowsLeft = 0;
  /** The depth and the number of rows of the latest leaf. A missing leaf is assumed to have as many. */
  #leafDepth = -1;
  #leafRows = 0;

  constructor(source: PageSource, runs: PageRun[]) {
    this.#source = source;
    this.#runs = runs;
  }

  key(root: number, key: RowKey, readsAhead: boolean): void {
    let page = this.#page(root);
    for (let depth = 0; page !== undefined && hasFlag(page, pageFlag.branch) && depth < depthMax; depth++) {
      const branch = page;
      const index = childIndex(branch, key);
      page = this.#page(childAt(branch, index));
      if (page === undefined && readsAhead) for (const step of [1, -1]) this.#readAhead(branch, index, step);
    }
    if (page === undefined || !hasFlag(page, pageFlag.leaf)) return;

    const index = firstIndexFrom(page, 0, key);
    if (index < entryCount(page) && compareKeyAt(page, index, key) === 0) this.#value(page, index);
  }

  range(root: number, range: RangeOptions): void {
    if (range.start >= range.end) return;

    // A descending cursor first visits the row after the range.
    if (range.reverse === true) this.#scan(root, 0, { start: range.end, end: range.end, limit: 0 });
    this.#rowsLeft = range.limit;
    this.#scan(root, 0, range);
  }

  /** Returns true if the cursor would continue after this page. */
  #scan(number: number, depth: number, range: RangeOptions): boolean {
    if (depth >= depthMax || this.#pagesLeft <= 0) return false;

    const page = this.#page(number);
    if (page === undefined) {
      this.#rowsLeft -= this.#leafRows;
      return depth === this.#leafDepth && this.#rowsLeft > 0;
    }
    if (!hasFlag(page, pageFlag.branch)) return hasFlag(page, pageFlag.leaf) && this.#scanLeaf(page, depth, range);

    const first = childIndex(page, range.start);
    const last = childIndex(page, range.end);
    const step = range.reverse === true ? -1 : 1;
    for (let index = step > 0 ? first : last; index >= 0 && index < entryCount(page); index += step) {
      // The cursor enters a page past the range only if the previous one has no key that stops it.
      if (this.isUnfinished && (index < first || index > last)) return false;
      if (!this.#scan(childAt(page, index), depth + 1, range)) return false;
    }
    return true;
  }

  #scanLeaf(leaf: Buffer, depth: number, { start, end, reverse = false }: RangeOptions): boolean {
    this.#leafDepth = depth;
    this.#leafRows = entryCount(leaf);

    const from = firstIndexFrom(leaf, 0, start);
    const to = firstIndexFrom(leaf, from, end);
    for (let seen = 0; seen < to - from; seen++) {
      this.#value(leaf, reverse ? to - 1 - seen : from + seen);
      if (--this.#rowsLeft <= 0) return false;
    }
    return reverse ? from === 0 : to === this.#leafRows;
  }

  /** Adds as many children after the missing one as are in memory right before it. Scattered reads therefore add few. */
  #readAhead(branch: Buffer, index: number, step: number): void {
    const reach = Math.min(neighboursMax, index, entryCount(branch) - 1 - index);
    for (let distance = 1; distance <= reach; distance++) {
      if (!this.#source.isInMemory({ first: childAt(branch, index - step * distance), count: 1 })) return;
      this.#need({ first: childAt(branch, index + step * distance), count: 1 });
    }
  }

  #page(number: number): Buffer | undefined {
    this.#pagesLeft--;
    const page = this.#source.page(number);
    if (page !== undefined) return page;

    this.#runs.push({ first: number, count: 1 });
    this.isUnfinished = true;
    return undefined;
  }

  #value(leaf: Buffer, index: number): void {
    const run = overflowAt(leaf, index);
    if (run !== undefined) this.#need({ first: run.first, count: Math.min(run.count, this.#pagesLeft) });
  }

  #need(run: PageRun): void {
    if (run.count <= 0) return;

    this.#pagesLeft -= run.count;
    if (!this.#source.isInMemory(run)) this.#runs.push(run);
  }
}

/** Returns the first entry from `low` on whose key is not below `key`, or the number of entries. */
function firstIndexFrom(page: Buffer, low: number, key: RowKey): number {
  let from = low;
  let to = entryCount(page);
  while (from < to) {
    const middle = (from + to) >> 1;
    if (compareKeyAt(page, middle, key) < 0) from = middle + 1;
    else to = middle;
  }
  return from;
}

/** The first entry of a branch has no key. Each other one has the lowest key that its child may hold. */
function childIndex(branch: Buffer, key: RowKey): number {
  const index = firstIndexFrom(branch, 1, key);
  return index < entryCount(branch) && compareKeyAt(branch, index, key) === 0 ? index : index - 1;
}

/**
 * The layout of the pages in LMDB's data file.
 *
 * Offsets are those of `MDB_page_header`, `MDB_meta`, `MDB_db` and `MDB_node` in lmdb-js's `mdb.c` on 64-bit little-endian
 * machines. Tests check them against files written by LMDB. On a corrupt page, these functions may throw a `RangeError`.
 */

/** Header of every page. */
export const pageHeaderBytes = 24;
/** Header of every entry of a page, in front of its key. */
const nodeHeaderBytes = 8;
/** What a meta page must hold to be read: its header and `MDB_meta`. */
export const metaBytes = pageHeaderBytes + 144;
export const pageFlag = { branch: 0x01, leaf: 0x02, meta: 0x08 } as const;
const bigDataFlag = 0x01;
/** Root of an empty tree. */
export const noPage = 0xffff_ffff_ffff_ffffn;

export interface Meta {
  readonly pageBytes: number;
  readonly freeRoot: bigint;
  readonly mainRoot: bigint;
  readonly lastPage: bigint;
  readonly transaction: bigint;
}

/** Consecutive pages of the file. */
export interface PageRun {
  readonly first: number;
  readonly count: number;
}

export const metaOf = (page: Buffer): Meta => ({
  pageBytes: page.readUInt32LE(48),
  freeRoot: page.readBigUInt64LE(88),
  mainRoot: page.readBigUInt64LE(136),
  lastPage: page.readBigUInt64LE(144),
  transaction: page.readBigUInt64LE(152),
});

export const hasFlag = (page: Buffer, flag: number): boolean => (page.readUInt16LE(18) & flag) !== 0;

export const entryCount = (page: Buffer): number => page.readUInt16LE(20) >> 1;

const nodeAt = (page: Buffer, index: number): number =>
  pageHeaderBytes + page.readUInt16LE(pageHeaderBytes + 2 * index);

export const childAt = (branch: Buffer, index: number): number => branch.readUIntLE(nodeAt(branch, index), 6);

/** Returns the pages of a value that is too large for its leaf, and undefined for any other. */
export function overflowAt(leaf: Buffer, index: number): PageRun | undefined {
  const node = nodeAt(leaf, index);
  if ((leaf.readUInt16LE(node + 4) & bigDataFlag) === 0) return undefined;

  const data = node + nodeHeaderBytes + leaf.readUInt16LE(node + 6);
  return { first: leaf.readUIntLE(data, 6), count: leaf.readUIntLE(data + 16, 6) };
}

/** Returns a value that lies in its leaf. */
export function valueAt(leaf: Buffer, index: number): Buffer {
  const node = nodeAt(leaf, index);
  const data = node + nodeHeaderBytes + leaf.readUInt16LE(node + 6);
  return leaf.subarray(data, data + leaf.readUInt32LE(node));
}

/**
 * Reads a value of the tree of free pages. It is a count and that many 64-bit numbers: a page, 0 for none, or the negated length
 * of the run that starts at the next number.
 */
export function* freeRunsIn(value: Buffer): Iterable<PageRun> {
  const numberAt = (index: number): number => Number(value.readBigInt64LE(8 * index));
  for (let index = 1; index <= numberAt(0); index++) {
    const entry = numberAt(index);
    if (entry > 0) yield { first: entry, count: 1 };
    else if (entry < 0) yield { first: numberAt(++index), count: -entry };
  }
}

/** Returns a negative number if the key of the entry sorts before `key`, and 0 if they are equal. */
export function compareKeyAt(page: Buffer, index: number, key: string): number {
  const node = nodeAt(page, index);
  const length = page.readUInt16LE(node + 6);
  const shared = Math.min(length, key.length);
  for (let at = 0; at < shared; at++) {
    const difference = page[node + nodeHeaderBytes + at]! - String.prototype.charCodeAt.call(key, at);
    if (difference !== 0) return difference;
  }
  return length - key.length;
}

/** Walks the main tree of an LMDB file (data version 2, 64-bit little-endian). LMDB's own statistics do not say how full pages are. */
import type { RowKey } from '../../runtime/store/keys.ts';

export interface PageRow {
  readonly key: RowKey;
  readonly valueBytes: number;
  /** The size of the pages that hold the value if it does not fit into a leaf, or 0. */
  readonly overflowBytes: number;
}

export interface PageTotals {
  branchBytes: number;
  leafBytes: number;
  leafUsedBytes: number;
  overflowBytes: number;
}

const headerBytes = 24;
const nodeHeaderBytes = 8;
const inPage = { flags: 18, freeStart: 20, freeEnd: 22 };
const inMeta = { pageBytes: 48, root: 136, transaction: 152 };
const branchFlag = 1;
const overflowFlag = 1;

export function readPages(file: Buffer, onRow: (row: PageRow) => void): PageTotals {
  const pageBytes = file.readUInt32LE(inMeta.pageBytes);
  const transactionAt = (meta: number): bigint => file.readBigUInt64LE(meta + inMeta.transaction);
  const meta = transactionAt(0) > transactionAt(pageBytes) ? 0 : pageBytes;
  const totals: PageTotals = { branchBytes: 0, leafBytes: 0, leafUsedBytes: 0, overflowBytes: 0 };
  const visit = (number: number): void => {
    const page = file.subarray(number * pageBytes, (number + 1) * pageBytes);
    const indexBytes = page.readUInt16LE(inPage.freeStart);
    const nodes = Array.from(
      { length: indexBytes / 2 },
      (_, i) => headerBytes + page.readUInt16LE(headerBytes + 2 * i),
    );
    if ((page.readUInt16LE(inPage.flags) & branchFlag) !== 0) {
      totals.branchBytes += pageBytes;
      for (const node of nodes) visit(page.readUIntLE(node, 6));
      return;
    }
    totals.leafBytes += pageBytes;
    totals.leafUsedBytes += pageBytes - (page.readUInt16LE(inPage.freeEnd) - indexBytes);
    for (const node of nodes) {
      const valueBytes = page.readUInt32LE(node);
      const isOverflow = (page.readUInt16LE(node + 4) & overflowFlag) !== 0;
      const overflowBytes = isOverflow ? Math.ceil((headerBytes + valueBytes) / pageBytes) * pageBytes : 0;
      const start = node + nodeHeaderBytes;
      totals.overflowBytes += overflowBytes;
      onRow({
        key: page.toString('latin1', start, start + page.readUInt16LE(node + 6)) as RowKey,
        valueBytes,
        overflowBytes,
      });
    }
  };
  visit(Number(file.readBigUInt64LE(meta + inMeta.root)));
  return totals;
}

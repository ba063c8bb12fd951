/**
 * The row that exists from before a pass begins until its cleanup has ended. After a crash it says that the cleanup is still due.
 * Its figures only serve the progress display: the position of the pass is the cursor in `sealing/frame-state.ts`.
 */
import { CorruptRowError, decodeRow, encodeRow } from '../../codec/row.ts';
import { keyspace, rowKey } from '../keys.ts';
import type { Store } from '../store.ts';

const recordKey = rowKey([keyspace.meta, 'conversion']);
const recordVersion = 1;

export interface ConversionRecord {
  /** The size of the store when the pass began. */
  readonly totalRows: number;
  readonly totalBytes: number;
  readonly doneRows: number;
  readonly doneBytes: number;
}

export const emptyRecord: ConversionRecord = { totalRows: 0, totalBytes: 0, doneRows: 0, doneBytes: 0 };

export function readRecord(store: Store): ConversionRecord | null {
  const row = store.get(recordKey);
  if (row === undefined) return null;
  try {
    return decodeRow(row).value as ConversionRecord;
  } catch (error) {
    if (error instanceof CorruptRowError) return emptyRecord;
    throw error;
  }
}

export function writeRecord(store: Store, record: ConversionRecord | null): Promise<void> {
  return store.write([{ key: recordKey, value: record === null ? null : encodeRow(recordVersion, record) }]);
}

/** Estimates the finished share of a pass. Bodies cost time by their bytes and other rows by their number, so both count. */
export function shareOf({ totalRows, totalBytes, doneRows, doneBytes }: ConversionRecord): number {
  const part = (done: number, total: number): number => (total === 0 ? 0 : Math.min(1, done / total));
  return Math.min(0.99, (part(doneRows, totalRows) + part(doneBytes, totalBytes)) / 2);
}

/**
 * The port to the node's durable memory: one ordered keyspace, atomic durable batches, reads of committed state.
 *
 * Promises (kept by `journaled-store.ts`, which nodes use, `lmdb-store.ts` and `memory-store.ts`; one contract tests them all):
 * - a batch is applied whole or not at all, and `write` settles only after it would survive a power loss;
 * - nothing can be read before it is durable;
 * - batches become durable in the order of their `write` calls, and those of `writeApart` in the order of theirs;
 * - a failed `write` means that the node must stop: the store takes nothing more.
 *
 * Leaves to others: what rows mean (`keys.ts`), checksums (`codec/row.ts`), grouping (`cluster/replication/log/batch-writer.ts`).
 */
import type { RowKey } from './keys.ts';

export interface StoreOp {
  readonly key: RowKey;
  /** `null` deletes; deleting what is not there is fine. The bytes must not change until `write` settles. */
  readonly value: Uint8Array | null;
}

export interface RangeOptions {
  /** Inclusive. */
  readonly start: RowKey;
  /** Exclusive. */
  readonly end: RowKey;
  /** Required, since a long read keeps old pages alive and stalls the loop: read on from the last key. */
  readonly limit: number;
  /** From the end downwards. */
  readonly reverse?: boolean;
}

export interface StoredRow {
  readonly key: RowKey;
  readonly value: Uint8Array;
}

export interface StoreStats {
  /** Bytes of the store that hold data or free pages. */
  readonly sizeBytes: number;
  /** Of these, what deleted rows have left and later ones fill again: the file does not shrink. */
  readonly reusableBytes: number;
  /** What the file may grow to. */
  readonly sizeBytesMax: number;
  /** Free bytes on the file system below it. */
  readonly freeBytes: number;
}

export interface Store {
  /** The committed value, as bytes of the caller's own; undefined when there is none. */
  get(key: RowKey): Uint8Array | undefined;
  has(key: RowKey): boolean;
  /** Committed rows in key order (bytewise). The array is complete: nothing stays open. */
  range(options: RangeOptions): StoredRow[];
  /**
   * Brings rows into memory beside the loop: whoever reads them in `done` does not wait for the disk. Those that are not there are
   * no matter. `done` is called in any case, maybe at once.
   */
  warm(keys: readonly RowKey[], done: () => void): void;
  write(ops: readonly StoreOp[]): Promise<void>;
  /**
   * As `write`, in no order with it: a power loss may keep either without the other. For rows that what `write` made durable
   * can bring back. A key is written in one of the two ways only.
   */
  writeApart(ops: readonly StoreOp[]): Promise<void>;
  stats(): StoreStats;
  close(): Promise<void>;
}

/** Puts and deletes in the format of a batch row. */
import type { RowKey } from '../../../runtime/store/keys.ts';
import type { StoreOp } from '../../../runtime/store/store.ts';

/** Alternating keys and values. Nested pairs would take about 10 % longer to pack. */
export type StoredOps = readonly (string | Uint8Array | null)[];

export function storedOps(ops: readonly StoreOp[]): StoredOps {
  const stored: (string | Uint8Array | null)[] = [];
  for (const { key, value } of ops) stored.push(key, value);
  return stored;
}

export function opsOf(stored: StoredOps): StoreOp[] {
  const ops: StoreOp[] = [];
  for (let at = 0; at < stored.length; at += 2) {
    ops.push({ key: stored[at] as RowKey, value: stored[at + 1] as Uint8Array | null });
  }
  return ops;
}

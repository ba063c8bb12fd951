/** Puts and deletes in the format of a batch row. */
import { rowCodec } from '../../../runtime/store/compression/compressed-rows.ts';
import type { RowKey } from '../../../runtime/store/keys.ts';
import type { StoreOp } from '../../../runtime/store/store.ts';

/** A compressed value is wrapped in an array. Entries have such values from the level 0.4.0 on. */
type StoredValue = Uint8Array | null | readonly [compressed: Uint8Array];
/** Alternating keys and values. Nested pairs would take about 10 % longer to pack. */
export type StoredOps = readonly (string | StoredValue)[];

export const isStoredValue = (value: unknown): value is StoredValue =>
  value === null ||
  value instanceof Uint8Array ||
  (Array.isArray(value) && value.length === 1 && value[0] instanceof Uint8Array);

export function storedOps(ops: readonly StoreOp[]): StoredOps {
  const stored: (string | StoredValue)[] = [];
  for (const { key, value, codec } of ops) stored.push(key, codec === rowCodec ? [value!] : value);
  return stored;
}

export function opsOf(stored: StoredOps): StoreOp[] {
  const ops: StoreOp[] = [];
  for (let at = 0; at < stored.length; at += 2) {
    const key = stored[at] as RowKey;
    const value = stored[at + 1] as StoredValue;
    ops.push(
      value === null || value instanceof Uint8Array ? { key, value } : { key, value: value[0], codec: rowCodec },
    );
  }
  return ops;
}

/**
 * Reads and replaces some fields of a row that holds an object, without decoding and encoding the others.
 *
 * The result has the same value as if the whole row had been decoded, changed and encoded.
 */
import { pack, unpackFields } from './codec.ts';
import type { Field } from './plain-decoder.ts';
import { decodeRow, encodeRow, requireIntact, rowHeaderBytes, sealRow } from './row.ts';

export class RowFields {
  /** Has at least the named fields, as far as the row has them. */
  readonly values: Record<string, unknown> = {};
  readonly #row: Uint8Array;
  /** Undefined if the whole row had to be decoded. */
  readonly #fields: readonly Field[] | undefined;

  /** @throws {CorruptRowError} */
  constructor(row: Uint8Array, names: readonly string[]) {
    requireIntact(row);
    this.#row = row;
    const fields = unpackFields(rowHeaderBytes, row, names);
    this.#fields = fields?.length === names.length ? fields : undefined;
    if (this.#fields === undefined) this.values = decodeRow(row).value as Record<string, unknown>;
    else for (const { name, value } of this.#fields) this.values[name] = value;
  }

  /** Returns a new row. @param values of all named fields */
  with(values: Readonly<Record<string, unknown>>): Uint8Array {
    const row = this.#row;
    const version = row[rowHeaderBytes - 1]!;
    if (this.#fields === undefined) return encodeRow(version, { ...this.values, ...values });

    const changes = this.#fields
      .filter(({ name, value }) => values[name] !== value)
      .map(({ name, start, end }) => ({ start, end, packed: pack(values[name]) }));

    // One copy that is edited in place costs less than a view of each unchanged part.
    const changed = Buffer.allocUnsafe(changes.reduce((bytes, { packed }) => bytes + packed.length, row.length));
    changed.set(row);
    let { length } = row;
    for (const { start, end, packed } of changes.reverse()) {
      if (start + packed.length !== end) changed.copyWithin(start + packed.length, end, length);
      changed.set(packed, start);
      length += start + packed.length - end;
    }
    return sealRow(version, changed.subarray(0, length));
  }
}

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

    const pieces: Uint8Array[] = [];
    let keptFrom = 0;
    for (const { name, value, start, end } of this.#fields) {
      if (values[name] === value) continue;
      pieces.push(row.subarray(keptFrom, start), pack(values[name]));
      keptFrom = end;
    }
    pieces.push(row.subarray(keptFrom));
    return sealRow(version, Buffer.concat(pieces));
  }
}

/** Damages chosen rows in the LMDB file of a stopped node, whether or not their values are compressed or encrypted. */
import { readFileSync, writeFileSync } from 'node:fs';
import { type KeyPart, keyParts, type RowKey } from '../../runtime/store/keys.ts';
import { dataFileOf } from './process-damage.ts';

const pageBytes = 4096;
const pageHeaderBytes = 24;
const leafPage = 2;
const nodeHeaderBytes = 8;

/**
 * Flips the last bit of the value or the key of each selected row, also in stale pages. Values on overflow pages are left alone.
 * Returns the number of places.
 */
export function flipRows(
  dataDir: string,
  isSelected: (key: readonly KeyPart[]) => boolean,
  part: 'value' | 'key' = 'value',
): number {
  const file = readFileSync(dataFileOf(dataDir));
  let places = 0;
  for (let at = 0; at + pageBytes <= file.length; at += pageBytes) {
    const page = file.subarray(at, at + pageBytes);
    if (page.readBigUInt64LE(0) !== BigInt(at / pageBytes) || page.readUInt16LE(18) !== leafPage) continue;
    for (let slot = 0; slot < page.readUInt16LE(20); slot += 2) {
      const node = pageHeaderBytes + page.readUInt16LE(pageHeaderBytes + slot);
      const keyEnd = node + nodeHeaderBytes + page.readUInt16LE(node + 6);
      const key = page.toString('latin1', node + nodeHeaderBytes, keyEnd) as RowKey;
      if (page.readUInt16LE(node + 4) !== 0 || !isSelected(keyParts(key))) continue;
      page[(part === 'key' ? keyEnd : keyEnd + page.readUInt32LE(node)) - 1]! ^= 1;
      places++;
    }
  }
  writeFileSync(dataFileOf(dataDir), file);
  return places;
}

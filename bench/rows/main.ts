/**
 * Shows where the bytes of a store go: `node bench/rows/main.ts DATA_DIRECTORY`. The node must be stopped.
 *
 * It reads the pages of `store.lmdb` as they are stored, so it needs no key, and it counts values after compression.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { keyParts, keyspace, type RowKey } from '../../runtime/store/keys.ts';
import { readPages } from './pages.ts';

interface Total {
  rows: number;
  keyBytes: number;
  valueBytes: number;
  overflowBytes: number;
}

const spaceNames = new Map<unknown, string>(Object.entries(keyspace).map(([name, letter]) => [letter, name]));

function rowTypeOf(key: RowKey): string {
  const parts = keyParts(key);
  if (parts[0] === keyspace.state) return `${parts[2]} ${parts[4]}`;
  if (parts[0] === keyspace.bodyReference && parts.length === 2) return 'bodyHead';
  return spaceNames.get(parts[0]) ?? String(parts[0]);
}

const [directory] = process.argv.slice(2);
if (directory === undefined) {
  console.error('Usage: node bench/rows/main.ts DATA_DIRECTORY');
  process.exit(2);
}
const file = readFileSync(join(directory, 'store.lmdb'));
const totals = new Map<string, Total>();
const pages = readPages(file, ({ key, valueBytes, overflowBytes }) => {
  const type = rowTypeOf(key);
  const total = totals.get(type) ?? { rows: 0, keyBytes: 0, valueBytes: 0, overflowBytes: 0 };
  totals.set(type, total);
  total.rows++;
  total.keyBytes += key.length;
  total.valueBytes += valueBytes;
  total.overflowBytes += overflowBytes;
});
const messages = Math.max(1, totals.get('mailbox m')?.rows ?? 0);
const each = (bytes: number): number => Math.round(bytes / messages);
console.log(`Bytes per message, for ${messages} messages:`);
console.table(
  [...totals]
    .map(([type, { rows, keyBytes, valueBytes, overflowBytes }]) => ({
      type,
      rows,
      keys: each(keyBytes),
      values: each(valueBytes),
      'overflow pages': each(overflowBytes),
    }))
    .filter(({ keys, values }) => keys + values > 1)
    .sort((a, b) => b.keys + b.values - a.keys - a.values),
);
const { leafBytes, leafUsedBytes, branchBytes, overflowBytes } = pages;
console.log(`leaf pages ${each(leafBytes)}, ${Math.round((100 * leafUsedBytes) / leafBytes)} % full`);
console.log(`branch pages ${each(branchBytes)}, overflow pages ${each(overflowBytes)}`);
console.log(`free pages ${each(file.length - leafBytes - branchBytes - overflowBytes)}, file ${each(file.length)}`);

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../../runtime/base/clock.ts';
import { encodeRow } from '../../../../runtime/codec/row.ts';
import { storeCompressor } from '../../../../runtime/store/compression/compressor.ts';
import { rowKey } from '../../../../runtime/store/keys.ts';

void test('compressor: state rows shrink and are restored, and log rows and deletions are left alone', async () => {
  const compressor = storeCompressor(systemClock);
  const rows = Array.from({ length: 300 }, (_, n) => ({
    key: rowKey(['s', 1, 'mailbox', 'm', n]),
    value: Buffer.from(encodeRow(1, { address: `${n}@example.org`.repeat(50) })),
  }));
  const others = [
    { key: rowKey(['l', 1]), value: rows[0]!.value },
    { key: rowKey(['s', 2]), value: null },
  ];
  const contents = await compressor.compress([...others, ...rows]);
  deepEqual(contents.splice(0, others.length), [undefined, undefined]);
  for (const [at, { key, value }] of rows.entries()) {
    ok(contents[at]!.bytes.length < value.length / 4);
    deepEqual(compressor.decompress(contents[at]!, key), value);
  }
  equal(compressor.decompress({ ...contents[0]!, codec: 7 }, rows[0]!.key), undefined);
});

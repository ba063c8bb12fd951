// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { actors } from '../../../bench/scenarios/actors.ts';
import { parseSettings } from '../../../bench/settings.ts';
import { requiresTool } from '../../../drill/harness/tools.ts';

void test('the actors scenario updates a counter in both stores', requiresTool('etcd'), async () => {
  const words = 'actors --nodes 1 --accounts 1 --sessions 4 --rounds 1 --seconds 0.2 --warmup 0'.split(' ');
  const { tables } = await actors.run(
    parseSettings(words, () => actors.defaults),
    () => undefined,
  );
  assert.deepEqual(
    tables[0]!.rows.map((row) => [...row.slice(0, 4), Number(row[4]) > 0]),
    [
      [1, 1, 4, 'ringpost', true],
      [1, 1, 4, 'etcd', true],
    ],
  );
});

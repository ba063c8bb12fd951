/** The search index and a plain scan agree. `SEED=7` runs only that seed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isLongRun } from '../../support/long-run.ts';
import { SearchRun } from './search-run.ts';

void test('searches equal a plain scan through changes, indexing, damage, failovers and a restore', async () => {
  const given = process.env['SEED'];
  if (given !== undefined) return await new SearchRun(Number(given)).run();
  const seen = new Set<string>();
  for (let seed = 1; seed <= (isLongRun ? 100 : 3); seed++) {
    const run = new SearchRun(seed);
    await run.run();
    for (const situation of run.seen) seen.add(situation);
  }
  const expected = ['failover', 'folder deletion', 'merge', 'purge', 'rebuild', 'unreadable body', 'void blocks'];
  assert.deepEqual([...seen].sort(), expected);
});

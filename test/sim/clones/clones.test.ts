/** Copies of disks start beside their cluster. `SEED=7` runs only that seed, and `SEEDS=500` that many. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isLongRun } from '../../support/long-run.ts';
import { CloneRun } from './clone-run.ts';

void test('a clone never links with, stops or writes into the cluster that it was copied from', async () => {
  const { SEED, SEEDS = isLongRun ? 500 : 40 } = process.env;
  if (SEED !== undefined) return await new CloneRun(Number(SEED)).check();
  const happened = new Set();
  for (let seed = 1; seed <= Number(SEEDS); seed++) {
    const run = new CloneRun(seed);
    await run.check().catch((error) => assert.fail(`seed ${seed}: ${error.message}`));
    for (const each of run.happened) happened.add(each);
  }
  const expected = ['clonesWrite', 'coldCopy', 'headStart', 'partition', 'refusedAtStart', 'refusedByPeer', 'restart'];
  assert.deepEqual(
    expected.filter((each) => !happened.has(each)),
    [],
  );
});

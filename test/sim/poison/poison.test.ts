/** A poisoned turn is contained. `SEED=7` runs and prints only that seed, and `SEEDS=1-500` runs a range. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isLongRun } from '../../support/long-run.ts';
import { PoisonRun } from './poison-run.ts';

void test('a poisoned turn ends as one dead letter or one error, and harms no other turn', async () => {
  const { SEED: given, SEEDS: range = isLongRun ? '1-500' : '1-30' } = process.env;
  if (given !== undefined) return await new PoisonRun(Number(given), console.log).run();

  const [first, last] = range.split('-').map(Number) as [number, number];
  const seen = new Set<string>();
  for (let seed = first; seed <= last; seed++) {
    const run = new PoisonRun(seed);
    await run.run().catch((error: Error) => assert.fail(`seed ${seed} (${run.mishap} ${run.role}): ${error.message}`));
    for (const each of [run.role, ...run.world.happened]) seen.add(each);
  }

  const expected = [
    'notice',
    'timer',
    'command',
    'query',
    'endless',
    'exit',
    'stuck',
    'fatal',
    'killed',
    'kill',
    'pause',
  ];
  assert.deepEqual(
    expected.filter((each) => !seen.has(each)),
    [],
  );
});

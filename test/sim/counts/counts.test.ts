import assert from 'node:assert/strict';
import { test } from 'node:test';
import { onlyInLongRun } from '../../support/long-run.ts';
import { guardedCounts, guardedLoads, readBounds, updateAdvice, violations } from './bounds.ts';
import { countWork } from './count-work.ts';
import { parseOptions } from './options.ts';

for (const [name, load] of guardedLoads) {
  void test(`the work per message stays within its bounds: ${name}`, load.nodes > 9 ? onlyInLongRun : {}, async () => {
    const work = await countWork(load, () => undefined);
    const found = guardedCounts(name, work).flatMap(([key, counts]) =>
      violations(counts, readBounds()[key] ?? {}).map((line) => `${key}, ${line}`),
    );
    assert.ok(found.length === 0, [...found, updateAdvice].join('\n'));
  });
}

void test('a count may rise by 5 % and fall by 15 %', () => {
  const check = (frames: number): string[] => violations(new Map([['frames', frames]]), { frames: 10 });
  assert.deepEqual([...check(10.5), ...check(8.5)], []);
  assert.deepEqual(check(10.6), ['frames: 10.6 per message is above the bound of 10.5 (recorded: 10).']);
  assert.deepEqual(check(8.4), ['frames: 8.4 per message is below the bound of 8.5 (recorded: 10).']);
});

void test('invalid options are rejected with the offending value', () => {
  assert.throws(() => parseOptions(['--nodes', '3,0']), /--nodes must be an integer of at least 1, not "0"/);
  assert.throws(() => parseOptions(['--nodes', '3,']), /--nodes must be a list such as 1,3,9, not "3,"/);
  assert.throws(() => parseOptions(['--update-bounds', '--nodes', '3']), /--update-bounds takes no other option/);
});

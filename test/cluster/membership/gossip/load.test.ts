import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openLoadMeter } from '../../../../cluster/membership/gossip/load.ts';

void test('load is that of the last while, and the little that an idle node does is no news', () => {
  let times = { active: 5_000, idle: 0 };
  const load = openLoadMeter(() => times);
  assert.equal(load(), 0);
  const loads = [100, 900, 4_700, 10_000, 200].map((busyMs) => {
    times = { active: times.active + busyMs, idle: times.idle + 10_000 - busyMs };
    return load();
  });
  assert.deepEqual(loads, [0, 0, 40, 100, 0]);
});

import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { Slabs } from '../../../runtime/store/slabs.ts';

void test('slabs: memory that is not reused is freed at once, and that of the next turn stays', () => {
  const slabs = new Slabs();
  const largeBytes = 3 * 2 ** 20;
  const small = slabs.take(100);
  const large = slabs.take(largeBytes);
  const turn = slabs.endTurn();
  const next = [slabs.take(100), slabs.take(largeBytes)];

  slabs.giveBack(turn);
  deepEqual([small.length, large.length], [100, 0]);

  slabs.release();
  equal(small.length, 0);
  deepEqual(
    next.map(({ length }) => length),
    [100, largeBytes],
  );
});

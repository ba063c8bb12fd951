/** When a node with little memory collects and trims under load. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mebibyte } from '../../../runtime/config/fields.ts';
import { watchMemoryPressure } from '../../../runtime/threads/memory-pressure.ts';
import { FakeClock } from '../../support/fake-clock.ts';

/** Returns the collections and trims in ten seconds, after live buffers have grown by `grownMib`. */
function actions(limitMib: number, usedMib: number, grownMib: number): number[] {
  const clock = new FakeClock();
  let [buffers, collections, trims] = [0, 0, 0];
  watchMemoryPressure(clock, limitMib * mebibyte, () => void trims++, {
    buffers: () => buffers,
    process: () => usedMib * mebibyte,
    collect: () => void collections++,
  });
  buffers = grownMib * mebibyte;
  clock.advance(10_000);
  return [collections, trims];
}

void test('near the limit, growth causes one collection and one trim, even if they free nothing', () => {
  assert.deepEqual(actions(512, 400, 30), [1, 1]);
  assert.deepEqual(actions(512, 400, 10), [0, 1]);
});

void test('a node with free memory, and a large node, are left to V8', () => {
  assert.deepEqual(actions(512, 300, 100), [0, 0]);
  assert.deepEqual(actions(8_192, 8_000, 1_000), [0, 0]);
});

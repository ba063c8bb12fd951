import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PassingMap } from '../../../runtime/base/passing-map.ts';

void test('passing map: a value is taken once, and a list of entries stays what it was', () => {
  const map = new PassingMap<number, string>();
  map.add(2, 'first');
  map.add(1, 'second');
  const entries = map.entries();
  assert.deepEqual(
    [map.take(2), map.take(2), map.has(2), map.get(1), map.size],
    ['first', undefined, false, 'second', 1],
  );
  assert.deepEqual(entries.flat(), [2, 'first', 1, 'second']);
});

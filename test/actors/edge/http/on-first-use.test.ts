/** Code that is loaded on first use. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { onFirstUse } from '../../../../actors/edge/http/on-first-use.ts';

void test('on first use: once, whoever asks first', async () => {
  let loads = 0;
  const loaded = onFirstUse(() => Promise.resolve(++loads));
  assert.equal(loads, 0);
  assert.deepEqual(await Promise.all([loaded(), loaded()]), [1, 1]);
});

void test('on first use: what failed is tried again by the next one who asks', async () => {
  let loads = 0;
  const load = () => (++loads === 1 ? Promise.reject(new Error('too many open files')) : Promise.resolve(loads));
  const loaded = onFirstUse(load);
  await assert.rejects(loaded(), /too many open files/);
  assert.equal(await loaded(), 2);
});

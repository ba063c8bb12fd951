import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pagesOf } from '../../../runtime/base/pages.ts';

void test('only a null cursor ends the list', async () => {
  const book = new Map<unknown, { items: number[]; next: unknown }>([
    [null, { items: [1], next: 0 }],
    [0, { items: [], next: '' }],
    ['', { items: [2], next: null }],
  ]);
  assert.deepEqual(await Array.fromAsync(pagesOf(async (after) => book.get(after)!)), [...book.values()]);
});

void test('no page is read ahead, and a failure does not pass for the end', async () => {
  let reads = 0;
  const pages = pagesOf(async () => (++reads === 1 ? { next: 'more' } : Promise.reject(new Error('no leader'))));
  await pages.next();
  assert.equal(reads, 1);
  await assert.rejects(pages.next(), /no leader/);
});

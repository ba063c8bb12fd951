import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatSize, parseSize } from '../../../runtime/base/sizes.ts';

void test('sizes: both ways, in powers of 1024', () => {
  assert.equal(formatSize(1_536), '1.5 KiB');
  assert.equal(formatSize(12), '12 bytes');
  assert.deepEqual(['500M', '2 GiB', '10', '1.5k', 'none', '-1', 'much'].map(parseSize), [
    524_288_000,
    2_147_483_648,
    10,
    1_536,
    0,
    null,
    null,
  ]);
});

void test('sizes: units in words, any letter case, stray blanks', () => {
  for (const text of ['2 gigabytes', '2gb', ' 2 GiB ', '\ufeff2G', '2048 Megabytes', '2147483648 bytes'])
    assert.equal(parseSize(text), 2 ** 31, text);
  assert.equal(parseSize('Unlimited'), 0);
  for (const text of ['', 'GB', '1,5G', '1,000', '2 gigs', '2G 1M', '2 bits'])
    assert.equal(parseSize(text), null, text);
});

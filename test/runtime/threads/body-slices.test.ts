import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bodySlices, sliceBytes } from '../../../runtime/threads/body-slices.ts';

const numbers = Array.from({ length: 10 }, (_, at) => at);

function download() {
  const reads = [];
  const readBody = async (_hash, { offset }) => {
    reads.push(offset / sliceBytes);
    return Uint8Array.of(offset / sliceBytes);
  };
  return { reads, slices: bodySlices({ readBody }, 'hash', { offset: 0, length: numbers.length * sliceBytes }) };
}

void test('stalled downloads share a limit for what they have read ahead, and still get every slice', async () => {
  const all = Array.from({ length: 100 }, download);
  for (const { reads, slices } of all) {
    await slices.next();
    assert.deepEqual(reads, [0]);
    await slices.next();
    assert.deepEqual(reads, numbers.slice(0, 6));
  }

  for (const { slices } of all) assert.deepEqual(await Array.fromAsync(slices, ([byte]) => byte), numbers.slice(2));
  assert.deepEqual(all[0].reads, [...numbers.slice(0, 6), ...numbers.slice(2)]);
  assert.deepEqual(all.at(-1).reads, numbers);
});

/** When a node with little memory collects and trims under load. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { mebibyte } from '../../../runtime/config/fields.ts';
import { forgetUploads, UploadGuard, watchMemoryPressure } from '../../../runtime/threads/memory-pressure.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { smallNodeWithUpload } from '../../support/small-node.ts';

/** Returns the collections and trims in ten seconds, after live buffers have grown by `grownMib`. */
function actions(limitMib: number, usedMib: number, grownMib: number): number[] {
  const clock = new FakeClock();
  let [buffers, collections, trims] = [0, 0, 0];
  watchMemoryPressure(clock, limitMib * mebibyte, () => void trims++, {
    thread: () => buffers,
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

void test('in a node that is nearly full, a thread that grows slowly collects twice a minute', () => {
  const collectionsIn = (usedMib: number, mibPerMinute: number) => {
    const clock = new FakeClock();
    let [collections, collectedMs] = [0, clock.monotonicMs()];
    watchMemoryPressure(clock, 512 * mebibyte, null, {
      thread: () => ((clock.monotonicMs() - collectedMs) / 60_000) * mibPerMinute * mebibyte,
      process: () => usedMib * mebibyte,
      collect() {
        collections++;
        collectedMs = clock.monotonicMs();
      },
    });
    clock.advance(120_000);
    return collections;
  };
  assert.deepEqual([collectionsIn(450, 10), collectionsIn(450, 0.5), collectionsIn(400, 10)], [4, 0, 0]);
});

void test('a node with free memory, and a large node, are left to V8', () => {
  assert.deepEqual(actions(512, 300, 100), [0, 0]);
  assert.deepEqual(actions(8_192, 8_000, 1_000), [0, 0]);
});

function fits(sizeMib: number, usedMib: number): boolean {
  const upload = new UploadGuard();
  const isTaken = upload.take(sizeMib * mebibyte, () => usedMib * mebibyte);
  upload.giveBack();
  return isTaken;
}

void test('a large upload is deferred if it would not fit beside the others', (t) => {
  const other = smallNodeWithUpload(t, 512);
  assert.deepEqual([fits(10, 300), fits(35, 300), fits(0.9, 500)], [true, false, true]);
  other.giveBack(18 * mebibyte);
  assert.ok(fits(35, 500));
});

void test('a large node defers no upload', (t) => {
  smallNodeWithUpload(t, 2_049);
  assert.ok(fits(35, 2_048));
});

void test('the uploads of another thread count until they are forgotten', async (t) => {
  smallNodeWithUpload(t, 512).giveBack();
  const url = import.meta.resolve('../../../runtime/threads/memory-pressure.ts');
  const worker = new Worker(`import(${JSON.stringify(url)}).then((m) => new m.UploadGuard().take(2 ** 25))`, {
    eval: true,
  });
  const { threadId } = worker;
  await once(worker, 'exit');
  assert.equal(fits(35, 400), false);
  forgetUploads(threadId);
  assert.ok(fits(35, 400));
});

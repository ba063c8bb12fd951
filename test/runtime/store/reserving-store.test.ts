import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FileSpace } from '../../../runtime/store/file-system.ts';
import { rowKey } from '../../../runtime/store/keys.ts';
import { MemoryStore } from '../../../runtime/store/memory-store.ts';
import { ReservingStore, reserveBytes } from '../../../runtime/store/reserving-store.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const MiB = 1024 * 1024;
const row = (name: string, bytes: number) => ({ key: rowKey(['t', name]), value: new Uint8Array(bytes) });

function storeOn(freeBytes: number, canReserve = true) {
  const disk = { freeBytes, reservedBytes: 0 };
  const space: FileSpace = {
    freeBytes: () => disk.freeBytes,
    reservedBytes: () => disk.reservedBytes,
    reserve(bytes) {
      if (!canReserve) return;
      disk.freeBytes -= bytes - disk.reservedBytes;
      disk.reservedBytes = bytes;
    },
  };
  const clock = new FakeClock();
  const tree = new MemoryStore({ fatal: assert.ifError });
  return { disk, clock, store: new ReservingStore({ tree, space, clock }) };
}

void test('writes continue from the reserve after the disk has filled up in one step', async () => {
  const { disk, store } = storeOn(1000 * MiB);
  store.refill();
  assert.deepEqual([disk.reservedBytes, store.isTight], [reserveBytes, false]);
  disk.freeBytes = 0;
  await store.write([row('a', 8 * MiB)]);
  assert.ok(store.has(row('a', 0).key));
  assert.ok(store.isTight);
});

void test('a write that may not fit waits with all later ones, and they resume when space returns', async () => {
  const { disk, clock, store } = storeOn(4 * MiB, false);
  store.refill();
  const written: string[] = [];
  const writes = [
    store.write([row('large', 8 * MiB)]).then(() => written.push('large')),
    store.writeApart([row('small', 1)]).then(() => written.push('small')),
  ];
  clock.advance(60_000);
  await new Promise(setImmediate);
  assert.deepEqual([written, store.stats().reserve?.isBlocked], [[], true]);
  disk.freeBytes = 100 * MiB;
  clock.advance(1_000);
  await Promise.all(writes);
  assert.deepEqual([written, store.stats().reserve?.isBlocked], [['large', 'small'], false]);
});

void test('the reserve never takes the last free bytes', () => {
  const { disk, store } = storeOn(10 * MiB);
  store.refill();
  assert.deepEqual(disk, { freeBytes: MiB, reservedBytes: 9 * MiB });
});

void test('closing rejects a write that waits for space', async () => {
  const { clock, store } = storeOn(0);
  const rejected = assert.rejects(store.write([row('a', 1)]), { code: 'storeClosed' });
  await store.close();
  await rejected;
  assert.equal(clock.alarms, 0);
});

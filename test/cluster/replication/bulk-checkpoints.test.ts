import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Checkpoints } from '../../../cluster/replication/log/checkpoints.ts';
import { rowKey } from '../../../runtime/store/keys.ts';
import { LayeredStore } from '../../../runtime/store/layered-store.ts';
import { MemoryStore } from '../../../runtime/store/memory-store.ts';
import { FakeClock } from '../../support/fake-clock.ts';

void test('a checkpoint gives way to a bulk change only while that runs alone and the next layer has room', () => {
  const clock = new FakeClock();
  const store = new LayeredStore(new MemoryStore());
  const checkpoints = new Checkpoints({ store, clock, rows: { layer: 100, slice: 5 }, wake: () => undefined });
  let rows = 0;
  const write = (count: number): void => {
    store.apply(Array.from({ length: count }, () => ({ key: rowKey(['s', rows++]), value: null })));
    checkpoints.batchMade(count);
  };
  const writeSlice = (): number => {
    const ops = checkpoints.slice(1) ?? [];
    checkpoints.sliceWritten();
    return ops.length;
  };
  write(100);
  checkpoints.begin(1, 1, () => assert.fail());
  write(50);

  assert.deepEqual([checkpoints.noteBulkTurn(false), writeSlice()], [false, 10]);
  assert.deepEqual([checkpoints.noteBulkTurn(true), writeSlice()], [false, 0]);
  clock.advance(100);
  assert.equal(writeSlice(), 10);

  write(50);
  assert.deepEqual([checkpoints.noteBulkTurn(true), writeSlice()], [true, 10]);
});

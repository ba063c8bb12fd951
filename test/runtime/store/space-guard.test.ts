import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '../../../runtime/base/clock.ts';
import { SpaceGuard } from '../../../runtime/store/space-guard.ts';
import type { StoreStats } from '../../../runtime/store/store.ts';

const MiB = 1024 * 1024;

/** A disk and a clock that only the test moves. */
function guardedDisk(): {
  disk: { freeBytes: number; sizeBytes: number; reusableBytes: number; looks: number; answers: boolean };
  pass(ms: number): void;
  guard: SpaceGuard;
} {
  const disk = { freeBytes: 1000 * MiB, sizeBytes: 10 * MiB, reusableBytes: 0, looks: 0, answers: true };
  let ms = 0;
  const clock: Clock = { nowMs: () => 0, monotonicMs: () => ms, after: () => () => {}, soon() {} };
  const stats = (): StoreStats => {
    disk.looks++;
    if (!disk.answers) throw new Error('EIO');
    const { freeBytes, sizeBytes, reusableBytes } = disk;
    return { freeBytes, sizeBytes, reusableBytes, sizeBytesMax: 10_000 * MiB };
  };
  const pass = (passedMs: number): void => {
    ms += passedMs;
  };
  return { disk, pass, guard: new SpaceGuard({ store: { stats }, clock }) };
}

void test('space guard: it looks at the disk at most once a second', () => {
  const { disk, pass, guard } = guardedDisk();
  for (let i = 0; i < 100; i++) guard.isLow();
  assert.equal(disk.looks, 1);
  pass(999);
  guard.isLow();
  assert.equal(disk.looks, 1);
  pass(1);
  guard.isLow();
  assert.equal(disk.looks, 2);
});

void test('space guard: a burst between two looks cannot overrun it', () => {
  const { disk, guard } = guardedDisk();
  disk.freeBytes = 300 * MiB;
  assert.equal(guard.isLow(), false);
  guard.noteWrite(10 * MiB);
  assert.equal(guard.isLow(), false);
  guard.noteWrite(13 * MiB);
  assert.equal(guard.isLow(), true);
  assert.equal(disk.looks, 1);
});

void test('space guard: what was counted is forgotten when the disk is looked at again', () => {
  const { disk, pass, guard } = guardedDisk();
  guard.noteWrite(900 * MiB);
  assert.equal(guard.isLow(), false, 'the first look is at the disk as it is');
  guard.noteWrite(900 * MiB);
  assert.equal(guard.isLow(), true);
  pass(1000);
  assert.equal(guard.isLow(), false);
  assert.equal(disk.looks, 2);
});

void test('space guard: a map that is nearly full is as bad as a disk that is', () => {
  const { disk, pass, guard } = guardedDisk();
  disk.sizeBytes = 8999 * MiB;
  assert.equal(guard.isLow(), false);
  pass(1000);
  disk.sizeBytes = 9001 * MiB;
  assert.equal(guard.isLow(), true);
});

void test('space guard: what was deleted in the store is room again, until the disk is full', () => {
  const { disk, pass, guard } = guardedDisk();
  for (const [free, size, reusable, isLow] of [
    [200, 1000, 0, true],
    [200, 1000, 100, false],
    [120, 1000, 900, false],
    [90, 1000, 900, true],
    [1000, 9500, 0, true],
    [1000, 9500, 2000, false],
  ] as const) {
    Object.assign(disk, { freeBytes: free * MiB, sizeBytes: size * MiB, reusableBytes: reusable * MiB });
    pass(1000);
    assert.equal(guard.isLow(), isLow, `${free} MiB free, ${reusable} of ${size} MiB reusable`);
  }
});

void test('space guard: it does not waver around its limit', () => {
  const { disk, pass, guard } = guardedDisk();
  disk.freeBytes = 255 * MiB;
  assert.equal(guard.isLow(), true);
  for (const [free, isLow] of [
    [260, true],
    [281, true],
    [282, false],
    [257, false],
    [255, true],
  ] as const) {
    disk.freeBytes = free * MiB;
    pass(1000);
    assert.equal(guard.isLow(), isLow, `${free} MiB`);
  }
});

void test('space guard: what is small is taken until a quarter of that room is left', () => {
  const { disk, pass, guard } = guardedDisk();
  for (const [free, size, isFull] of [
    [65, 10, false],
    [63, 10, true],
    [1000, 9700, false],
    [1000, 9800, true],
  ] as const) {
    Object.assign(disk, { freeBytes: free * MiB, sizeBytes: size * MiB });
    pass(1000);
    assert.equal(guard.isLow(), true);
    assert.equal(guard.isFull(), isFull, `${free} MiB free, ${size} MiB large`);
  }
});

void test('space guard: a file system that does not answer has no room', () => {
  const { disk, pass, guard } = guardedDisk();
  disk.answers = false;
  assert.equal(guard.isLow(), true);
  assert.equal(guard.describe(), 'disk space is low: the file system does not report free space');
  disk.answers = true;
  pass(1000);
  assert.equal(guard.isLow(), false);
});

void test('space guard: it describes itself in one line', () => {
  const { disk, guard } = guardedDisk();
  disk.freeBytes = 120.5 * MiB;
  assert.equal(
    guard.describe(),
    'disk space is low: 120 MiB free (minimum 256 MiB), store map 1 % full (maximum 90 %)',
  );
  guard.noteWrite(10_000 * MiB);
  assert.match(guard.describe(), /store map 100 % full \(maximum 90 %\), including the log's second copy/);
});

void test('space guard: free pages keep a disk from being full only while the reserve is intact', () => {
  const levels = (freeMiB: number, reusableMiB: number, leftMiB: number, isBlocked = false): boolean[] => {
    const reserve = { leftBytes: leftMiB * MiB, targetBytes: 32 * MiB, isBlocked };
    const sizes = { sizeBytes: 500 * MiB, sizeBytesMax: 10_000 * MiB };
    const stats = (): StoreStats => ({ ...sizes, freeBytes: freeMiB * MiB, reusableBytes: reusableMiB * MiB, reserve });
    const clock: Clock = { nowMs: () => 0, monotonicMs: () => 0, after: () => () => {}, soon() {} };
    const guard = new SpaceGuard({ store: { stats }, clock });
    return [guard.isLow(), guard.isFull(), guard.isExhausted()];
  };
  assert.deepEqual(levels(61, 0, 32), [true, true, false]);
  assert.deepEqual(levels(0, 200, 32), [true, false, false]);
  assert.deepEqual(levels(0, 200, 20), [true, true, false]);
  assert.deepEqual(levels(0, 200, 15), [true, true, true]);
  assert.deepEqual(levels(1000, 0, 32, true), [true, true, true]);
});

void test('space guard: it names the limit that is reached, and the disk if both are', () => {
  const { disk, pass, guard } = guardedDisk();
  const stateAt = (sizeMiB: number, freeMiB: number) => {
    Object.assign(disk, { sizeBytes: sizeMiB * MiB, freeBytes: freeMiB * MiB });
    pass(1_000);
    return { isFull: guard.isFull(), limit: guard.limit(), isMapExhausted: guard.isMapExhausted() };
  };

  assert.deepEqual(stateAt(9_100, 1_000), { isFull: false, limit: 'map', isMapExhausted: false });
  assert.match(guard.describe(), /^the store is near store\.mapBytesMax: 1000 MiB free/);
  assert.deepEqual(stateAt(9_800, 200), { isFull: true, limit: 'map', isMapExhausted: false });
  assert.deepEqual(stateAt(10_000, 10), { isFull: true, limit: 'disk', isMapExhausted: true });
  assert.deepEqual(stateAt(100, 200), { isFull: false, limit: 'disk', isMapExhausted: false });
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freeBytesOf } from '../../../runtime/store/file-system.ts';

const MiB = 1024 * 1024;

void test('free space is counted in fragments, not in the preferred transfer size', () => {
  const virtiofs = { bavail: 1000, bsize: MiB };
  assert.equal(freeBytesOf({ ...virtiofs, frsize: 4096 }, assert.fail), 4_096_000);
  assert.equal(
    freeBytesOf(virtiofs, () => 512),
    512_000,
  );
});

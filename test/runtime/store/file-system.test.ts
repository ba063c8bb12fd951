import assert from 'node:assert/strict';
import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fillDisk } from '../../../drill/cluster/disk-full.ts';
import { fileSpace, fragmentBytes, freeBytesOf, inMemoryWarning } from '../../../runtime/store/file-system.ts';
import { makeJournal, openJournal } from '../../../runtime/store/journal-file.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { requiresMount, smallDisk } from '../../support/process-place.ts';

const MiB = 1024 * 1024;

void test('free space is counted in fragments, not in the preferred transfer size', () => {
  const virtiofs = { bavail: 1000, bsize: MiB };
  assert.equal(freeBytesOf({ ...virtiofs, frsize: 4096 }, assert.fail), 4_096_000);
  assert.equal(
    freeBytesOf(virtiofs, () => 512),
    512_000,
  );
});

void test('reserved blocks leave the file unchanged and stay usable on a full disk', requiresMount(), (t) => {
  const disk = smallDisk(t, 16 * MiB);
  const path = join(disk, 'file');
  writeFileSync(path, '');
  const space = fileSpace(path);
  space.reserve(4 * MiB);
  assert.deepEqual([statSync(path).size, space.reservedBytes(), space.freeBytes()], [0, 4 * MiB, 12 * MiB]);
  assert.equal(fragmentBytes(path), statSync(path).blksize);
  assert.throws(() => writeFileSync(join(disk, 'ballast'), Buffer.alloc(16 * MiB)), { code: 'ENOSPC' });
  writeFileSync(path, Buffer.alloc(3 * MiB), { flag: 'a' });
  assert.equal(space.reservedBytes(), MiB);
});

void test('a journal append waits for space instead of failing', requiresMount(), async (t) => {
  const disk = smallDisk(t, 16 * MiB);
  const [path, clock] = [join(disk, 'journal'), new FakeClock()];
  makeJournal(path, MiB);
  const files = openJournal(path, clock);
  t.after(() => files.close());
  const restore = fillDisk(disk, 0);
  const appended = new Promise((resolve) => files.append(0, MiB, Buffer.alloc(8192), resolve));
  assert.equal(clock.alarms, 1);
  restore();
  clock.advance(1_000);
  assert.equal(await appended, null);
});

void test('a data directory on tmpfs gets a warning, even before it exists', requiresMount(), (t) => {
  assert.match(inMemoryWarning(join(smallDisk(t, MiB), 'new', 'node'))?.problem ?? '', /is on tmpfs/);
  assert.equal(inMemoryWarning('/proc'), null);
});

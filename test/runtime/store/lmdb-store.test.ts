// Alone: it looks at the memory of its process.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemClock } from '../../../runtime/base/clock.ts';
import { keyspace, rowKey } from '../../../runtime/store/keys.ts';
import { lmdbOptions, type LmdbStore, openLmdbStore } from '../../../runtime/store/lmdb-store.ts';
import type { StoreOp } from '../../../runtime/store/store.ts';
import { type OpenedStore, storeContract } from './store-contract.ts';
import { directoryOf, temporaryDirectory } from './temporary-directory.ts';

const openAt = (directory: string): Promise<LmdbStore> =>
  openLmdbStore({
    path: join(directory, 'store.lmdb'),
    clock: systemClock,
    fatal: (error) => assert.fail(String(error)),
  });

async function openIn(directory: { readonly path: string; remove(): void }): Promise<OpenedStore> {
  const store = await openAt(directory.path);
  return {
    store,
    async reopen() {
      await store.close();
      return openIn({ path: directory.path, remove() {} });
    },
    async close() {
      await store.close();
      directory.remove();
    },
  };
}

storeContract('lmdb store', () => openIn(temporaryDirectory()));

void test('lmdb store: it is never opened with an option that gives up durability', () => {
  const options: Record<string, unknown> = { ...lmdbOptions('x', 1) };
  const dangerous = [
    'noSync',
    'noMetaSync',
    'mapAsync',
    'useWritemap',
    'encryptionKey',
    'readOnly',
    'usePreviousSnapshot',
  ];
  for (const name of dangerous) assert.ok(!(name in options), `${name} is not set`);
  assert.equal(options['overlappingSync'], false);
  assert.equal(options['safeRestore'], true);
});

void test('lmdb store: it keeps no free list between commits, which lmdb would save only in part', () => {
  const options: Record<string, unknown> = { ...lmdbOptions('x', 1) };
  assert.equal(options['maxFreeSpaceToRetain'], 0);
});

void test('lmdb store: it tells how much of its file deleted rows have left, and fills that again', async (context) => {
  const store = await openAt(directoryOf(context));
  context.after(() => store.close());
  const rows = (from: number): StoreOp[] =>
    Array.from({ length: 100 }, (_, n) => ({ key: rowKey([keyspace.meta, from + n]), value: new Uint8Array(60_000) }));
  await store.write(rows(0));
  await store.write(rows(100));
  const full = store.stats();
  assert.ok(full.reusableBytes < 100_000, `${full.reusableBytes} bytes of a full file`);
  await store.write(rows(0).map(({ key }) => ({ key, value: null })));
  const { reusableBytes, sizeBytes } = store.stats();
  assert.ok(reusableBytes > 5_900_000 && reusableBytes < 6_500_000, `${reusableBytes} bytes`);
  // LMDB uses what a transaction has left behind when two more are over.
  await store.write([{ key: rowKey([keyspace.meta, 'one']), value: new Uint8Array(1) }]);
  await store.write(rows(200));
  const again = store.stats();
  assert.ok(again.sizeBytes - sizeBytes < 500_000, `it grew by ${again.sizeBytes - sizeBytes} bytes`);
  assert.ok(again.reusableBytes < 500_000, `${again.reusableBytes} bytes are left`);
});

void test('lmdb store: a terabyte of address space takes neither disk nor memory', async (context) => {
  const rssBefore = process.memoryUsage.rss();
  const store = await openAt(directoryOf(context));
  context.after(() => store.close());
  const { sizeBytes, sizeBytesMax } = store.stats();
  assert.equal(sizeBytesMax, 2 ** 40);
  assert.ok(sizeBytes < 100_000);
  assert.ok(process.memoryUsage.rss() - rssBefore < 64 * 1024 * 1024);
});

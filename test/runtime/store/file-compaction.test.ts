/** Compaction of a real LMDB file: under writes, without enough space, and when it is stopped. */
// Tier: heavy
import assert from 'node:assert/strict';
import { chmodSync, readdirSync, renameSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { until } from '../../../drill/harness/wait.ts';
import { systemClock as clock } from '../../../runtime/base/clock.ts';
import { keyBytesMax } from '../../../runtime/store/check-ops.ts';
import { compactFile, type FileCompactionOptions } from '../../../runtime/store/file-compaction.ts';
import { type RowKey, rowKey } from '../../../runtime/store/keys.ts';
import { type LmdbStore, openLmdbStore } from '../../../runtime/store/lmdb-store.ts';
import type { StoreOp } from '../../../runtime/store/store.ts';
import { type CompactionState, StoreCompactor } from '../../../runtime/store/store-compactor.ts';
import { temporaryDirectory } from './temporary-directory.ts';

const rowCount = 2_000;
const keyOf = (n: number): RowKey => rowKey(['s', n]);
const open = (path: string): Promise<LmdbStore> =>
  openLmdbStore({ path, clock, fatal: (error) => assert.fail(String(error)) });

/** A store and a model of its rows. */
class Fixture {
  readonly directory: string;
  readonly path: string;
  store!: LmdbStore;
  readonly #model = new Map<RowKey, Uint8Array>();

  constructor(directory: string) {
    this.directory = directory;
    this.path = join(directory, 'store.lmdb');
  }

  write(ops: readonly StoreOp[]): Promise<void> {
    for (const { key, value } of ops) {
      if (value === null) this.#model.delete(key);
      else this.#model.set(key, value);
    }
    return this.store.write(ops);
  }

  compact(changes: Partial<FileCompactionOptions> = {}): Promise<number> {
    const { store, path } = this;
    const { signal } = new AbortController();
    return compactFile({
      store,
      path,
      clock,
      signal,
      reserveBytes: 0,
      transactionBytes: 100_000,
      progress() {},
      ...changes,
    });
  }

  compactor(freeBytesMin?: number, isLow = false): StoreCompactor {
    return new StoreCompactor({ store: this.store, path: this.path, clock, freeBytesMin, isLow: () => isLow });
  }

  /** Checks that no copy is left, and that the store accepts writes and has the model's rows, also when it is opened again. */
  async expectIntact(): Promise<void> {
    assert.deepEqual(readdirSync(this.directory).toSorted(), ['store.lmdb', 'store.lmdb-lock']);
    await this.write([{ key: keyOf(-1), value: Buffer.from('later') }]);
    for (const isReopened of [false, true]) {
      if (isReopened) this.store = await this.store.close().then(() => open(this.path));
      assert.equal(this.store.rowCount, this.#model.size);
      for (const [key, value] of this.#model) assert.deepEqual(this.store.get(key), value);
    }
  }
}

/** Returns a store of which 90 % has been deleted. */
async function mostlyDeleted(t: TestContext): Promise<Fixture> {
  const { path, remove } = temporaryDirectory();
  const fixture = new Fixture(path);
  fixture.store = await open(fixture.path);
  t.after(() => fixture.store.close().then(remove));
  const numbers = Array.from({ length: rowCount }, (_, n) => n);
  await fixture.write(numbers.map((n) => ({ key: keyOf(n), value: Buffer.alloc(n % 3 === 0 ? 20_000 : 300, n) })));
  await fixture.write(numbers.filter((n) => n % 10 !== 0).map((n) => ({ key: keyOf(n), value: null })));
  return fixture;
}

async function ended(compactor: StoreCompactor): Promise<CompactionState> {
  await until('the compaction ends', () => (compactor.state!.result ?? compactor.state!.error) !== null, 60_000);
  return compactor.state!;
}

void test('compaction: the file shrinks as planned, and keeps its rows and its mode', async (t) => {
  const fixture = await mostlyDeleted(t);
  const longKeys = Array.from({ length: 200 }, (_, n) => `z${n}`.padEnd(keyBytesMax, 'k') as RowKey);
  await fixture.write(longKeys.map((key) => ({ key, value: Buffer.alloc(0) })));
  chmodSync(fixture.path, 0o640);
  const compactor = fixture.compactor();
  const plan = await compactor.plan();
  assert.ok(plan.expectedFreedBytes > plan.sizeBytes / 2);
  compactor.start();
  const { result } = await ended(compactor);
  const { size, mode } = statSync(fixture.path);
  assert.deepEqual([result?.sizeBytesAfter, mode & 0o777], [size, 0o640]);
  assert.ok(size < 1.1 * plan.liveBytes, `${size} bytes for ${plan.liveBytes} live ones`);
  await fixture.expectIntact();
});

void test('compaction: puts and deletes at any moment of the copy are kept', async (t) => {
  const fixture = await mostlyDeleted(t);
  const done = new AbortController();
  let writes = 0;
  const keepWriting = async (): Promise<void> => {
    while (!done.signal.aborted) {
      const round = ++writes;
      const ops = Array.from({ length: 20 }, (_, i) => ({
        key: keyOf(((round * 131 + i * 977) % 440) * 5),
        value: (round + i) % 3 === 0 ? null : Buffer.from(`round ${round}`),
      }));
      await fixture.write([...ops, { key: rowKey(['t', round]), value: Buffer.from('last key') }]);
    }
  };
  const writers = [keepWriting(), keepWriting()];
  try {
    for (let run = 0; run < 3; run++) await fixture.compact();
  } finally {
    done.abort();
    await Promise.all(writers);
  }
  assert.ok(writes > 3, `${writes} writes`);
  await fixture.expectIntact();
});

void test('compaction: it is abandoned when space runs out, and the store is unchanged', async (t) => {
  const fixture = await mostlyDeleted(t);
  const { store, path } = fixture;
  const [stats, { ino }] = [store.stats(), statSync(path)];
  const progress = (): void => void t.mock.method(store, 'stats', () => ({ ...stats, freeBytes: 1_000_000 }));
  await assert.rejects(fixture.compact({ reserveBytes: 900_000, progress }), { code: 'compactionOutOfSpace' });
  assert.equal(statSync(path).ino, ino);
  await fixture.expectIntact();
});

void test('compaction: it is refused without enough space, but a node that is already low may use its reserve', async (t) => {
  const fixture = await mostlyDeleted(t);
  const compactor = fixture.compactor(2 ** 50);
  assert.equal((await compactor.plan()).hasEnoughSpace, false);
  assert.throws(() => compactor.start(), { code: 'compactionNeedsSpace', fix: /free up space/ });
  assert.equal((await fixture.compactor(2 ** 50, true).plan()).hasEnoughSpace, true);
  await fixture.expectIntact();
});

void test('compaction: a second run is refused, and stopping abandons the first', async (t) => {
  const fixture = await mostlyDeleted(t);
  const compactor = fixture.compactor();
  compactor.start();
  assert.throws(() => compactor.start(), { code: 'compactionRunning' });
  await compactor.stop();
  assert.equal(compactor.state?.error?.code, 'compactionInterrupted');
  await fixture.expectIntact();
});

void test('compaction: a store that is a symbolic link is refused', async (t) => {
  const fixture = await mostlyDeleted(t);
  renameSync(fixture.path, `${fixture.path}.real`);
  symlinkSync(`${fixture.path}.real`, fixture.path);
  await assert.rejects(fixture.compactor().plan(), { code: 'storeIsLink' });
});

void test('compaction: the pause waits for the running transaction, and holds back later ones', async (t) => {
  const fixture = await mostlyDeleted(t);
  const { store } = fixture;
  const committed: RowKey[] = [];
  store.watchCommits((ops) => committed.push(...ops.map(({ key }) => key)));
  const writes = [1, 2].map((n) => fixture.write([{ key: keyOf(n), value: Buffer.from('new') }]));
  await store.withCommitsPaused(async () => {
    assert.deepEqual(committed, [keyOf(1)]);
    await new Promise<void>((resolve) => store.warm([keyOf(0)], resolve));
    assert.equal(store.has(keyOf(2)), false);
  });
  await Promise.all(writes);
  await fixture.expectIntact();
});

void test('a store that fills its pages is smaller, and keeps rows that arrive out of order', async (t) => {
  const { path, remove } = temporaryDirectory();
  t.after(remove);
  const rows = Array.from({ length: rowCount }, (_, n) => ({ key: keyOf(2 * n), value: Buffer.alloc(700, n) }));
  const late = [1, 2 * rowCount - 3, 2 * rowCount - 2].map((n) => ({ key: keyOf(n), value: Buffer.from('late') }));
  const sizes: number[] = [];
  for (const fillsPages of [false, true]) {
    const fatal = (error: unknown): void => assert.fail(String(error));
    const store = await openLmdbStore({ path: join(path, `${fillsPages}.lmdb`), fillsPages, clock, fatal });
    await store.write([...rows, ...late]);
    for (const [key, value] of new Map([...rows, ...late].map((op) => [op.key, op.value]))) {
      assert.deepEqual(store.get(key), value);
    }
    sizes.push(store.stats().sizeBytes);
    await store.close();
  }
  assert.ok(sizes[1]! < 0.9 * sizes[0]!, String(sizes));
});

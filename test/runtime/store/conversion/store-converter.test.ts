/** The conversion of a store: its gate, its waits, and a crash before and after each of its steps. */
// Tier: heavy
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { StoreConverterOptions } from '../../../../runtime/store/conversion/store-converter.ts';
import { storeProblems, storeWarnings } from '../../../../runtime/store/conversion/store-status.ts';
import { keyspace, rowKey } from '../../../../runtime/store/keys.ts';
import type { StoreKey } from '../../../../runtime/store/sealing/store-key.ts';
import { directoryOf } from '../temporary-directory.ts';
import { ConvertingStore, filesContaining, newKey, type Rows, writeFormat2 } from './converting-store.ts';

const key = newKey('store.key');
const codesOf = (found: readonly { code: string }[]): string[] => found.map(({ code }) => code);

async function format2(context: TestContext): Promise<{ path: string; rows: Rows }> {
  const path = join(directoryOf(context), 'data');
  return { path, rows: await writeFormat2(path) };
}

interface Crash {
  readonly step: string;
  readonly path: string;
  readonly rows: Rows;
}

/** Returns a view of `target` that calls `before` ahead of each named method, which may be synchronous. */
function observed<T extends object>(target: T, names: readonly (keyof T)[], before: (name: string) => void): T {
  return new Proxy(target, {
    get(_, name) {
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== 'function') return member;
      return (...args: unknown[]): unknown => {
        if (names.includes(name as keyof T)) before(String(name));
        return Reflect.apply(member, target, args);
      };
    },
  });
}

/** Opens a store whose converter leaves a copy of the files before each durable step, and changes rows between steps. */
async function openRecording(path: string, rows: Rows, storeKey: StoreKey, crashes: Crash[]): Promise<ConvertingStore> {
  return await ConvertingStore.open(path, rows, storeKey, (options, store): Partial<StoreConverterOptions> => {
    const crash = (step: string): void => {
      const copy = `${path}-${crashes.length}`;
      store.copyTo(copy);
      crashes.push({ step, path: copy, rows: new Map(store.rows) });
    };
    const framed = observed(options.framed, ['write', 'beginPass', 'stepPass'], crash);
    const stepPass: typeof framed.stepPass = async (limits) => {
      const step = await framed.stepPass(limits);
      await store.change(crashes.length);
      return step;
    };
    return {
      directory: observed(options.directory, ['raiseFormat'], crash),
      ring: observed(options.ring, ['addKey', 'keepOnly'], crash),
      framed: new Proxy(framed, {
        get: (_, name): unknown => (name === 'stepPass' ? stepPass : Reflect.get(framed, name)),
      }),
      tree: observed(options.tree, ['eraseOldRecords'], crash),
      compactor: () => Promise.resolve(observed(store.compactor, ['start'], crash)),
    };
  });
}

async function assertRecovers({ step, path, rows }: Crash, check: (store: ConvertingStore) => void): Promise<void> {
  const store = await ConvertingStore.open(path, rows, key);
  try {
    store.assertRows(`at the start after a crash before ${step}`);
    await store.run();
    store.assertRows(`after a crash before ${step}`);
    assert.equal(store.status.encryption, 'on', step);
    assert.deepEqual(filesContaining(path), [], `clear text after a crash before ${step}`);
    check(store);
  } finally {
    await store.close();
  }
}

void test('conversion: after a crash before any step it ends with all rows and no clear text', async (context) => {
  const { path, rows } = await format2(context);
  const crashes: Crash[] = [];
  const store = await openRecording(path, rows, key, crashes);
  await store.change(0);
  await store.parts.tree.checkpoint();
  await store.change(1);
  assert.deepEqual(filesContaining(path), ['journal-1', 'journal-2', 'store.lmdb']);
  await store.run();
  store.assertRows('without a crash');
  assert.deepEqual(filesContaining(path), []);
  await store.close();
  assert.match(
    crashes.map(({ step }) => step).join(' '),
    /^raiseFormat addKey write beginPass (?:stepPass ){3,}eraseOldRecords start write$/,
  );
  for (const crash of crashes) await assertRecovers(crash, ({ status }) => assert.equal(status.dataFormat, 3));
});

void test('re-encryption: after a crash at any step the old data key and its rows are gone', async (context) => {
  const { path, rows } = await format2(context);
  const first = await ConvertingStore.open(path, rows, key);
  await first.run();
  const oldFrame = Buffer.from(first.parts.lmdb.get(rowKey([keyspace.body, 0, 0]))!.subarray(100, 132));
  await first.close();
  assert.deepEqual(filesContaining(path, oldFrame), ['store.lmdb']);

  const crashes: Crash[] = [];
  const store = await openRecording(path, rows, key, crashes);
  await store.run();
  await store.change(1);
  await store.converter.reencrypt();
  const stepsBeforeAnswer = crashes.findIndex(({ step }) => step === 'beginPass') + 1;
  await assert.rejects(store.converter.reencrypt(), { code: 'conversionRunning' });
  await store.run();
  await store.close();
  assert.match(
    crashes.map(({ step }) => step).join(' '),
    /^addKey write beginPass (?:stepPass ){3,}eraseOldRecords keepOnly start write$/,
  );
  for (const [index, crash] of [...crashes, { step: 'the end', path, rows: store.rows }].entries()) {
    await assertRecovers(crash, ({ parts, status }) => {
      if (index < stepsBeforeAnswer) return assert.equal(status.dataKeyId, 1, crash.step);
      assert.deepEqual(parts.ring.keyIds, [2], crash.step);
      assert.deepEqual(filesContaining(crash.path, oldFrame), [], crash.step);
    });
  }
});

void test('conversion: rows that change all the time keep their latest values', async (context) => {
  const { path, rows } = await format2(context);
  const store = await ConvertingStore.open(path, rows, key);
  const running = store.run();
  for (let round = 0; store.status.conversion !== null; round++) {
    await store.change(round);
    store.assertRows(`round ${round}`);
  }
  await running;
  assert.deepEqual(filesContaining(path), []);
  await store.close();
  await assertRecovers({ step: 'the end', path, rows: store.rows }, () => undefined);
});

void test('conversion: nothing changes until all nodes support it', async (context) => {
  const { path, rows } = await format2(context);
  let isAllowed = false;
  const store = await ConvertingStore.open(path, rows, key, () => ({ isAllowed: () => isAllowed }));
  const running = store.run();
  await store.change(0);
  await store.parts.tree.checkpoint();
  const { status } = store;
  assert.deepEqual([status.dataFormat, status.encryption], [2, 'waiting']);
  assert.deepEqual([codesOf(storeWarnings(status)), storeProblems(status)], [['encryptionWaiting'], []]);
  assert.equal(existsSync(join(path, 'store-keys.json')), false);
  for (const [name, value] of store.rows) assert.deepEqual(store.parts.lmdb.get(name), value);
  await assert.rejects(store.converter.reencrypt(), { code: 'storeNotEncrypted' });
  isAllowed = true;
  await running;
  assert.deepEqual([store.status.dataFormat, store.status.encryption], [3, 'on']);
  await store.close();
});

void test('conversion: a key that comes in the middle of the first pass gets a pass of its own', async (context) => {
  const { path, rows } = await format2(context);
  const first = await ConvertingStore.open(path, rows, undefined);
  first.onPause = () => void first.converter.stop();
  await first.run();
  assert.deepEqual([first.status.encryption, first.status.conversion?.phase], ['off', 'rewritingRows']);
  assert.ok(first.status.conversion!.share > 0);
  await first.close();
  await assertRecovers({ step: 'the key', path, rows }, () => undefined);
});

void test('conversion: without a key the file is not rewritten, and the pauses keep the rate', async (context) => {
  const { path, rows } = await format2(context);
  const store = await ConvertingStore.open(path, rows, undefined);
  await store.run(100_000);
  assert.deepEqual([store.status.conversion, store.compactor.state], [null, null]);
  store.assertRows('framed');
  // The first step has the four bodies, of 60 kB each.
  assert.ok(store.pausesMs[0]! > 2_400 && store.pausesMs[0]! < 2_500, String(store.pausesMs));
  await store.close();
});

void test('conversion: it waits for disk space and retries a failure, and reports both', async (context) => {
  const { path, rows } = await format2(context);
  const obstacles = ['low', 'noRoomForCopy', 'ioError'];
  const store = await ConvertingStore.open(path, rows, key, ({ lmdb }) => {
    const stats = lmdb.stats.bind(lmdb);
    lmdb.stats = () => ({ ...stats(), ...(obstacles[0] === 'noRoomForCopy' ? { freeBytes: 2 ** 20 } : {}) });
    return { guard: { isLow: () => obstacles[0] === 'low' } };
  });
  const start = store.compactor.start.bind(store.compactor);
  store.compactor.start = () => (obstacles[0] === 'ioError' ? assert.fail('EIO') : start());
  const reported: string[] = [];
  store.onPause = () => {
    const [problem] = storeProblems(store.status);
    if (problem === undefined) return;
    reported.push(`${store.status.encryption} ${problem.code}: ${problem.what}`);
    obstacles.shift();
  };
  await store.run();
  assert.equal(reported.length, 3);
  assert.match(reported[0]!, /^converting conversionNeedsSpace: .* paused/);
  assert.match(reported[1]!, /^converting conversionNeedsSpace: .* needs 32\S* MiB of free space/);
  assert.match(reported[2]!, /^converting conversionFailed/);
  assert.deepEqual([store.status.encryption, filesContaining(path)], ['on', []]);
  await store.close();
});

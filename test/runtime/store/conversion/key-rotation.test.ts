/** Which keys open a store before, during and after a rotation. Each step replaces one file, so a crash leaves one of these states. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { OperationError } from '../../../../runtime/base/errors.ts';
import { beginRotation, endRotation } from '../../../../runtime/store/conversion/key-rotation.ts';
import { storeWarnings } from '../../../../runtime/store/conversion/store-status.ts';
import { readStoreKeyFile } from '../../../../runtime/store/sealing/key-source.ts';
import { formatStoreKey, type StoreKey } from '../../../../runtime/store/sealing/store-key.ts';
import { directoryOf } from '../temporary-directory.ts';
import { ConvertingStore, newKey, writeFormat2 } from './converting-store.ts';

const [oldKey, nextKey, otherKey] = [newKey('old'), newKey('new'), newKey('other')];
const inPlace = (key: StoreKey) => (): Promise<StoreKey> => Promise.resolve(key);

async function encrypted(context: TestContext): Promise<ConvertingStore> {
  const path = join(directoryOf(context), 'data');
  const store = await ConvertingStore.open(path, await writeFormat2(path), oldKey);
  await store.run();
  await store.change(0);
  return store;
}

async function restart(store: ConvertingStore, key: StoreKey): Promise<ConvertingStore> {
  await store.close();
  return await ConvertingStore.open(store.directory.path, store.rows, key);
}

let copies = 0;

/** Returns the names of the keys with which the store would start after a crash now. */
async function keysThatOpen(store: ConvertingStore): Promise<string[]> {
  const path = `${store.directory.path}-${copies++}`;
  store.copyTo(path);
  const names: string[] = [];
  for (const key of [oldKey, nextKey, otherKey]) {
    try {
      const copy = await ConvertingStore.open(path, store.rows, key);
      copy.assertRows(`with the ${key.source} key`);
      await copy.close();
      names.push(key.source);
    } catch (error) {
      if (!(error instanceof OperationError) || error.code !== 'storeKeyWrong') throw error;
    }
  }
  return names;
}

for (const startKey of [oldKey, nextKey]) {
  void test(`key rotation: it can be finished after a restart with the ${startKey.source} key`, async (context) => {
    let store = await encrypted(context);
    assert.deepEqual(await keysThatOpen(store), ['old']);
    beginRotation(store.parts.ring, nextKey);
    store = await restart(store, startKey);
    const { ring } = store.parts;
    assert.equal(storeWarnings(store.status)[0]?.code, 'keyRotationUnfinished');
    beginRotation(ring, nextKey);
    assert.throws(() => beginRotation(ring, otherKey), { code: 'keyRotationUnfinished' });
    await assert.rejects(store.converter.reencrypt(), { code: 'keyRotationUnfinished' });
    for (const key of [oldKey, otherKey]) {
      await assert.rejects(endRotation(ring, 'new', inPlace(key)), { code: 'storeKeyNotInPlace' });
    }
    assert.deepEqual(await keysThatOpen(store), ['old', 'new']);
    await endRotation(ring, 'new', inPlace(nextKey));
    assert.deepEqual(await keysThatOpen(store), ['new']);
    assert.deepEqual([store.status.key?.fingerprint, store.status.rotation], [nextKey.fingerprint, null]);
    await store.close();
  });
}

void test('key rotation: it is cancelled only while the old key is in place', async (context) => {
  const store = await encrypted(context);
  const { ring } = store.parts;
  await assert.rejects(endRotation(ring, 'new', inPlace(nextKey)), { code: 'noKeyRotation' });
  assert.throws(() => beginRotation(ring, oldKey), { code: 'storeKeyUnchanged' });
  beginRotation(ring, nextKey);
  await assert.rejects(endRotation(ring, 'old', inPlace(nextKey)), { code: 'storeKeyNotInPlace' });
  await endRotation(ring, 'old', inPlace(oldKey));
  assert.deepEqual(await keysThatOpen(store), ['old']);
  await store.close();
});

void test('key rotation: a re-encryption that ends after a restart keeps both keys valid', async (context) => {
  let store = await encrypted(context);
  await store.converter.reencrypt();
  beginRotation(store.parts.ring, nextKey);
  store = await restart(store, oldKey);
  assert.deepEqual(store.parts.ring.keyIds, [1, 2]);
  await store.run();
  assert.deepEqual(store.parts.ring.keyIds, [2]);
  assert.deepEqual(await keysThatOpen(store), ['old', 'new']);
  await store.close();
});

void test('key rotation: the key file is durable before the other key stops opening the store', async (context) => {
  const store = await encrypted(context);
  const { ring } = store.parts;
  const directory = directoryOf(context);
  const file = join(directory, 'store.key');
  fs.writeFileSync(file, formatStoreKey(nextKey));
  beginRotation(ring, nextKey);
  const flushed: number[] = [];
  const { fsyncSync } = fs;
  const flush = context.mock.method(fs, 'fsyncSync', (descriptor: number) => {
    if (ring.fingerprints.length === 2) flushed.push(fs.fstatSync(descriptor).ino);
    fsyncSync(descriptor);
  });
  syncBuiltinESMExports();
  try {
    await endRotation(ring, 'new', () => readStoreKeyFile(file));
  } finally {
    flush.mock.restore();
    syncBuiltinESMExports();
    await store.close();
  }
  assert.deepEqual(flushed.slice(0, 2), [fs.statSync(file).ino, fs.statSync(directory).ino]);
});

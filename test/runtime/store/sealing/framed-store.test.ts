/** The frame wrapper: the contract of all stores, damage and tampering, and passes that are interrupted. */
import assert from 'node:assert/strict';
import { createSecretKey } from 'node:crypto';
import { test } from 'node:test';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { systemClock } from '../../../../runtime/base/clock.ts';
import { systemRandom } from '../../../../runtime/base/random.ts';
import { CorruptRowError, decodeRow, encodeRow } from '../../../../runtime/codec/row.ts';
import { below, type RowKey, rowKey } from '../../../../runtime/store/keys.ts';
import { MemoryDisk, MemoryStore } from '../../../../runtime/store/memory-store.ts';
import { type FrameState, frameStateRow, readFrameState } from '../../../../runtime/store/sealing/frame-state.ts';
import { type DataKeys, encodeFrame, keyIdOf } from '../../../../runtime/store/sealing/frame.ts';
import { type Compressor, FramedStore } from '../../../../runtime/store/sealing/framed-store.ts';
import { Sealer } from '../../../../runtime/store/sealing/sealer.ts';
import type { StoreOp } from '../../../../runtime/store/store.ts';
import { type OpenedStore, storeContract } from '../store-contract.ts';

const sealers = [1, 2].map((id) => new Sealer(createSecretKey(Buffer.alloc(32, id)), systemRandom));
const keys: DataKeys = { sealer: (keyId) => sealers[keyId - 1] };
const encrypted: FrameState = { isFramed: true, cursor: null, keyId: 1, isEncrypted: true };
const deflating: Compressor = {
  // Level 0 changes the bytes without shrinking them, which the size check of the contract needs.
  compress: async (ops) =>
    ops.map(({ value }) => (value ? { codec: 1, bytes: deflateRawSync(value, { level: 0 }) } : undefined)),
  decompress: ({ bytes }) => inflateRawSync(bytes),
};

function diskIn(state: FrameState): MemoryDisk {
  const disk = new MemoryDisk();
  disk.apply([frameStateRow(state, keys)]);
  return disk;
}

function over(tree: MemoryStore, compressor = deflating, fatal = (error: unknown): void => assert.fail(String(error))) {
  const { state } = readFrameState(tree, keys);
  return new FramedStore({ tree, state, keys, compressor, clock: systemClock, fatal });
}

async function opened(disk: MemoryDisk): Promise<OpenedStore> {
  const store = over(new MemoryStore({ disk }));
  return { store, reopen: () => store.close().then(() => opened(disk)), close: () => store.close() };
}

storeContract('encrypted store', () => opened(diskIn(encrypted)));
storeContract('half converted store', () =>
  opened(diskIn({ isFramed: false, cursor: 'a\x01', keyId: 1, isEncrypted: false })),
);

const keyOf = (number: number): RowKey => rowKey(['s', number]);
const put = (number: number, text = `canary ${number}`): StoreOp => ({ key: keyOf(number), value: encodeRow(1, text) });
const allOf = (store: FramedStore) => store.range({ ...below(rowKey(['s'])), limit: 100 });
const textsOf = (store: FramedStore) => allOf(store).map(({ value }) => decodeRow(value).value);

void test('a value outlives the buffer that the tree lends', async () => {
  const shared = Buffer.alloc(1_000);
  for (const disk of [new MemoryDisk(), diskIn({ ...encrypted, keyId: 0, isEncrypted: false }), diskIn(encrypted)]) {
    const tree = new MemoryStore({ disk });
    const peek = (key: RowKey): Uint8Array => shared.subarray(0, Buffer.from(tree.get(key)!).copy(shared));
    const store = over(Object.assign(tree, { peek }));
    await store.write([put(1)]);

    const value = store.get(keyOf(1))!;
    const content = store.getContent(keyOf(1));
    shared.fill(0);
    assert.equal(decodeRow(value).value, 'canary 1');
    assert.ok(content === undefined || Buffer.from(content.bytes).includes('canary 1'));
  }
});

void test('a store without a state row stores values unchanged', async () => {
  const tree = new MemoryStore();
  await over(tree).write([put(1)]);
  assert.deepEqual(Buffer.from(tree.get(keyOf(1))!), Buffer.from(put(1).value!));
});

void test('two swapped values are both corrupt, and their neighbour stays readable', async () => {
  const disk = diskIn(encrypted);
  const store = over(new MemoryStore({ disk }));
  await store.write([put(1), put(2), put(3)]);
  disk.apply([
    { key: keyOf(1), value: disk.get(keyOf(2))! },
    { key: keyOf(2), value: disk.get(keyOf(1))! },
  ]);
  const [first, second, third] = allOf(store);
  for (const value of [store.get(keyOf(1))!, first!.value, second!.value]) {
    assert.throws(() => decodeRow(value), CorruptRowError);
  }
  assert.equal(decodeRow(third!.value).value, 'canary 3');
});

void test('a changed bit, a truncation and a clear frame each make an encrypted row corrupt', async () => {
  const disk = diskIn(encrypted);
  const store = over(new MemoryStore({ disk }));
  await store.write([put(1)]);
  const frame = disk.get(keyOf(1))!;
  const forgeries = [encodeFrame(keyOf(1), { codec: 0, bytes: put(1).value! }, 0, keys)];
  for (let at = 0; at < frame.length; at++) {
    forgeries.push(Uint8Array.from(frame.subarray(0, at)));
    for (const bit of [1, 32]) forgeries.push(Uint8Array.from(frame, (byte, i) => (i === at ? byte ^ bit : byte)));
  }
  for (const value of forgeries) {
    disk.apply([{ key: keyOf(1), value }]);
    assert.throws(() => decodeRow(store.get(keyOf(1))!), CorruptRowError);
  }
});

void test('passes survive a restart after each step, and keep the writes that run beside them', async () => {
  const disk = new MemoryDisk();
  const expected = Array.from({ length: 10 }, (_, number) => `canary ${number}`);
  disk.apply(expected.map((_, number) => put(number)));
  for (const keyId of [0, 1, 2]) {
    await over(new MemoryStore({ disk })).beginPass(keyId);
    for (let step = 0, isLast = false; !isLast; step++) {
      const store = over(new MemoryStore({ disk }));
      const change = (number: number) => store.writeApart([put(number, (expected[number] += '+'))]);
      const limits = { rowsMax: 3, bytesMax: 1_000 };
      [, { isLast }] = await Promise.all([change(step * 2), store.stepPass(limits), change(step * 2 + 1)]);
      assert.deepEqual(textsOf(store), expected);
    }
    assert.deepEqual(new Set(expected.map((_, number) => keyIdOf(disk.get(keyOf(number))!))), new Set([keyId]));
  }
  assert.deepEqual(over(new MemoryStore({ disk })).state, { ...encrypted, keyId: 2 });
});

void test('rows are readable when the tree shows a step before its write has resolved', async () => {
  const seen: unknown[] = [];
  const settle = (apply: () => void): void =>
    systemClock.soon(() => {
      apply();
      seen.push(...textsOf(store));
    });
  const tree = new MemoryStore({ settle });
  tree.disk.apply([put(1)]);
  const store = over(tree);
  await store.beginPass(1);
  await store.stepPass({ rowsMax: 10, bytesMax: 1_000 });
  assert.deepEqual(seen, ['canary 1', 'canary 1']);
});

void test('after a write that cannot be encoded, the node is stopped and nothing more is stored', async () => {
  const tree = new MemoryStore({ disk: diskIn(encrypted) });
  const failures: unknown[] = [];
  const compress: Compressor['compress'] = (ops) =>
    ops[0]!.key === keyOf(1) ? Promise.reject(new Error('out of memory')) : deflating.compress(ops);
  const store = over(tree, { ...deflating, compress }, (error) => void failures.push(error));
  await Promise.all([1, 2].map((number) => assert.rejects(store.write([put(number)]), { code: 'storeFailed' })));
  assert.equal(failures.length, 1);
  assert.equal(tree.has(keyOf(2)), false);
});

void test('a pass encrypts a row that does not decompress, and keeps it for a later read', async () => {
  const disk = diskIn({ isFramed: true, cursor: null, keyId: 0, isEncrypted: false });
  const store = over(new MemoryStore({ disk }), { ...deflating, decompress: () => undefined });
  await store.write([put(1)]);
  for (const keyId of [1, 2]) {
    await store.beginPass(keyId);
    assert.deepEqual((await store.stepPass({ rowsMax: 10, bytesMax: 1_000 })).damaged, [keyOf(1)]);
    assert.equal(keyIdOf(disk.get(keyOf(1))!), keyId);
  }
  assert.deepEqual(textsOf(over(new MemoryStore({ disk }))), ['canary 1']);
});

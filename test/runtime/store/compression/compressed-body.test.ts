/** The compressed form of a small body, and its way through the journal of a node. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import * as fc from 'fast-check';
import { systemClock } from '../../../../runtime/base/clock.ts';
import { nodeId } from '../../../../runtime/base/ids.ts';
import { systemRandom } from '../../../../runtime/base/random.ts';
import { crc32, joinedCrc32 } from '../../../../runtime/codec/checksum.ts';
import { CorruptRowError } from '../../../../runtime/codec/row.ts';
import { bodyChecksum, hashBody } from '../../../../runtime/store/body-hash.ts';
import { bodyKey, bodyOps, chunkBytesMax, readBody } from '../../../../runtime/store/body-rows.ts';
import {
  compressBody,
  compressedBodyBytesMax,
  compressedBodyOps,
  originalBytes,
  originalSize,
  verifiedChecksum,
} from '../../../../runtime/store/compression/compressed-body.ts';
import { openDataDirectory, readDataHeader } from '../../../../runtime/store/data-directory.ts';
import { journalPaths, makeJournal } from '../../../../runtime/store/journal-file.ts';
import { below, keyspace, rowKey } from '../../../../runtime/store/keys.ts';
import { type NodeStoreOptions, openNodeStore } from '../../../../runtime/store/node-store.ts';
import { LoopClock } from '../../../support/fake-clock.ts';
import { newKey, writeFormat2 } from '../conversion/converting-store.ts';
import { directoryOf } from '../temporary-directory.ts';

const seeded = { seed: 4, numRuns: 60 };
const bodyOf = (bytes: Uint8Array) => ({ bytes, ...hashBody(bytes) });
const textOf = (bytes: number, n = 0): Buffer => Buffer.alloc(bytes, `Line ${n} of a message.\r\n`);

function noiseOf(bytes: number, seed: number): Buffer {
  let state = seed | 1;
  return Buffer.from(Uint8Array.from({ length: bytes }, () => (state = Math.imul(state, 1_664_525) + 1) >>> 24));
}

/** Text and noise in pieces that end at, and just beside, the borders of chunks. */
const contents = fc
  .array(fc.tuple(fc.constantFrom(1, 100, 3_000, chunkBytesMax - 1, chunkBytesMax), fc.boolean(), fc.integer()), {
    maxLength: 4,
  })
  .map((pieces) => Buffer.concat(pieces.map(([bytes, isText, n]) => (isText ? textOf : noiseOf)(bytes, n))));

void test('compressed body: it gives back the bytes, and the head row of the original', async () => {
  const property = fc.property(contents, (bytes) => {
    const body = bodyOf(bytes);
    const compressed = compressBody(body)!;

    assert.equal(verifiedChecksum(compressed), compressed.checksum);
    assert.equal(originalSize(compressed), bytes.length);
    assert.ok(bytes.equals(originalBytes(compressed)));
    assert.deepEqual(compressedBodyOps(body.hash, 7, compressed.bytes)[0], bodyOps(body.hash, 7, bytes)[0]);
  });
  await fc.assert(property, seeded);
});

void test('compressed body: the sums of its chunks add up to that of the body', async () => {
  const property = fc.property(contents, contents, (some, other) => {
    assert.equal(joinedCrc32(crc32(some), crc32(other), other.length), crc32(Buffer.concat([some, other])));
  });
  await fc.assert(property, seeded);
});

void test('compressed body: a large body, and one that has changed since it was hashed, are not compressed', () => {
  assert.notEqual(compressBody(bodyOf(noiseOf(compressedBodyBytesMax, 1))), null);
  assert.equal(compressBody(bodyOf(textOf(compressedBodyBytesMax + 1))), null);

  const body = bodyOf(textOf(100_000));
  assert.notEqual(compressBody({ ...body, checksum: null }), null);
  body.bytes[70_000]! ^= 1;
  assert.equal(compressBody(body), null);
  assert.equal(compressBody({ ...body, checksum: null }), null);
});

void test('compressed body: a changed one is refused, and with a new checksum it never yields other bytes', async () => {
  const property = fc.property(contents, fc.nat(), fc.nat(15), fc.boolean(), (bytes, place, small, isCut) => {
    const compressed = compressBody(bodyOf(bytes))!;
    const at = (small < 11 ? small : place) % compressed.bytes.length;
    const changed = isCut ? compressed.bytes.subarray(0, at) : compressed.bytes.with(at, compressed.bytes[at]! ^ 1);
    assert.equal(verifiedChecksum({ ...compressed, bytes: changed }), null);

    const forged = { ...compressed, bytes: changed, checksum: bodyChecksum(compressed.hash, changed) };
    if (verifiedChecksum(forged) === null) return;
    try {
      assert.ok(bytes.equals(originalBytes(forged)));
    } catch (error) {
      if (!(error instanceof CorruptRowError)) throw error;
    }
  });
  await fc.assert(property, { ...seeded, numRuns: 200 });
});

/** Its clock starts no checkpoint, so a copy of the files is what a power loss leaves. */
async function open(t: TestContext, path: string, options: Partial<NodeStoreOptions> = {}) {
  const create = () => ({ clusterId: 'c1', nodeId: nodeId('n1'), shardCount: 16 });
  const directory = openDataDirectory({ path, clock: systemClock, create });
  makeJournal(directory.journalPath, 1);
  const fatal = (error: unknown): void => assert.fail(String(error));
  const parts = await openNodeStore(directory, { clock: new LoopClock(), random: systemRandom, fatal, ...options });
  directory.confirmStore();

  let closed: Promise<void> | undefined;
  const close = (): Promise<void> => (closed ??= parts.tree.close().then(() => directory.close()));
  t.after(close);
  return { ...parts, directory, close };
}

const mixed = bodyOf(Buffer.concat([textOf(chunkBytesMax), noiseOf(chunkBytesMax, 2), textOf(5_000)]));
const mixedOps = compressedBodyOps(mixed.hash, 1, compressBody(mixed)!.bytes);
const chunksIn = (store: Awaited<ReturnType<typeof open>>): Buffer =>
  Buffer.concat(store.tree.range({ ...below(rowKey([keyspace.body])), limit: 9 }).map(({ value }) => value));

for (const storeKey of [undefined, newKey('test')]) {
  const kind = storeKey === undefined ? 'a clear' : 'an encrypted';

  void test(`compressed body: ${kind} store reads it from the journal, after a power loss and from the tree`, async (t) => {
    const path = directoryOf(t);
    const store = await open(t, path, { storeKey });
    assert.equal(store.tree.takesCompressed(), true);
    await store.tree.write(mixedOps);
    assert.ok(store.tree.stats().sizeBytes - store.framed.stats().sizeBytes < chunkBytesMax + 2_000);
    const crashed = directoryOf(t);
    cpSync(path, crashed, { recursive: true });

    // Turning compression off must not hide what the journal already has.
    for (const each of [store, await open(t, crashed, { storeKey, compresses: false })]) {
      assert.deepEqual(readBody(each.tree, mixed.hash), mixed.bytes);
      assert.deepEqual(chunksIn(each), mixed.bytes);
      await each.tree.checkpoint();
      assert.deepEqual(readBody(each.framed, mixed.hash), mixed.bytes);
      const codecs = [0, 1, 2].map((chunk) => each.framed.getContent(bodyKey(1, chunk))?.codec);
      assert.deepEqual(codecs, [1, 0, 1], 'only the text is compressed');
      await each.close();
    }
  });
}

void test('compressed body: a repair in the journal replaces its chunks with original ones', async (t) => {
  const store = await open(t, directoryOf(t));
  await store.tree.write(mixedOps);
  await store.tree.write(bodyOps(mixed.hash, 1, mixed.bytes));

  assert.deepEqual(chunksIn(store), mixed.bytes);
  await store.tree.checkpoint();
  assert.deepEqual(chunksIn(store), mixed.bytes);
  await store.close();
});

void test('compressed body: data format 3 becomes 4 before the journal has one, and only then', async (t) => {
  const path = directoryOf(t);
  await (await open(t, path)).close();
  const header = join(path, 'ringpost-data.json');
  writeFileSync(header, readFileSync(header, 'utf8').replace(/"formatVersion": \d+/, '"formatVersion": 3'));

  const off = await open(t, path, { compresses: false });
  assert.equal(off.tree.takesCompressed(), false);
  await off.close();

  const store = await open(t, path);
  await store.tree.write(bodyOps(mixed.hash, 1, mixed.bytes));
  assert.equal(readDataHeader(path).formatVersion, 3);
  assert.ok(journalPaths(store.directory.journalPath).some((file) => readFileSync(file).includes(textOf(5_000))));

  const raise = t.mock.method(store.directory, 'raiseFormat', () => assert.fail('the disk is full'));
  assert.equal(store.tree.takesCompressed(), false);
  raise.mock.restore();
  assert.equal(store.tree.takesCompressed(), true);
  assert.equal(readDataHeader(path).formatVersion, 4);
  await store.close();
});

void test('compressed body: a store without frames takes none', async (t) => {
  const path = directoryOf(t);
  await writeFormat2(path);
  const store = await open(t, path);

  assert.equal(store.tree.takesCompressed(), false);
  assert.equal(readDataHeader(path).formatVersion, 2);
  await store.close();
});

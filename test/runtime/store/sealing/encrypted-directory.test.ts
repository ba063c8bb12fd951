/** The whole stack of an encrypted node on real files. A copy of an open directory stands for a crash or a restored disk. */
// Tier: heavy
import assert from 'node:assert/strict';
import { createSecretKey } from 'node:crypto';
import { copyFileSync, cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { nodeId } from '../../../../runtime/base/ids.ts';
import { systemClock } from '../../../../runtime/base/clock.ts';
import { systemRandom } from '../../../../runtime/base/random.ts';
import { crc32 } from '../../../../runtime/codec/checksum.ts';
import { openDataDirectory } from '../../../../runtime/store/data-directory.ts';
import { encodeRecord, firstRecordAt, recordBytes } from '../../../../runtime/store/journal-record.ts';
import { rowKey } from '../../../../runtime/store/keys.ts';
import { openNodeStore } from '../../../../runtime/store/node-store.ts';
import { KeyRing, keyRingName } from '../../../../runtime/store/sealing/key-ring.ts';
import { Sealer } from '../../../../runtime/store/sealing/sealer.ts';
import { generateStoreKey } from '../../../../runtime/store/sealing/store-key.ts';
import { filesWith } from '../../../support/directory-content.ts';
import { atEnd, tempDir } from '../../../support/process-place.ts';

const storeKey = generateStoreKey(systemRandom, 'the test');
const canary = Buffer.from('a canary that no compressor repeats');
const put = (name: string) => [{ key: rowKey(['s', name]), value: canary }];
const create = () => ({ clusterId: 'cluster', nodeId: nodeId('n1'), shardCount: 4 });
/** No timer fires, so a record stays in the journal until a test asks for a checkpoint. */
const clock = { ...systemClock, after: () => () => undefined };

async function open(t: TestContext, path: string) {
  const directory = openDataDirectory({ path, clock, create });
  atEnd(t, () => directory.close());
  const fatal = (error: unknown): void => assert.fail(String(error));
  const store = await openNodeStore(directory, { storeKey, clock, random: systemRandom, fatal });
  atEnd(t, () => store.tree.close());
  directory.confirmStore();
  return store;
}

function copyOf(t: TestContext, path: string): string {
  const copy = tempDir(t);
  cpSync(path, copy, { recursive: true });
  return copy;
}

/** Returns a directory with one row in the tree, and one only in the record at the start of `journal-2`. */
async function crashed(t: TestContext): Promise<string> {
  const path = tempDir(t);
  const { tree } = await open(t, path);
  await tree.write(put('in the tree'));
  await tree.checkpoint();
  await tree.write(put('in the journal'));
  return copyOf(t, path);
}

void test('copies of a crashed directory hide and recover all rows, and never share a nonce', async (t) => {
  const path = await crashed(t);
  assert.deepEqual(filesWith(path, canary), []);
  assert.deepEqual(filesWith(path, 'in the journal'), []);
  const nonces: string[] = [];
  for (const copy of [copyOf(t, path), path]) {
    const { tree, lmdb } = await open(t, copy);
    for (const name of ['in the tree', 'in the journal']) assert.ok(canary.equals(tree.get(rowKey(['s', name]))!));
    await tree.write(['a', 'b', 'c'].flatMap(put));
    await tree.checkpoint();
    for (const name of ['a', 'b', 'c', 'in the journal']) {
      nonces.push(Buffer.from(lmdb.get(rowKey(['s', name]))!).toString('hex', 1, 13));
    }
  }
  assert.equal(new Set(nonces).size, 8);
});

void test('a journal record that was changed or replaced by a clear one stops the start', async (t) => {
  const path = await crashed(t);
  const journal = join(path, 'journal-2');
  const bytes = readFileSync(journal);
  const record = bytes.subarray(firstRecordAt);
  record[50]! ^= 1;
  record.writeUInt32LE(crc32(record.subarray(8, 32 + record.readUInt32LE(24))), 4);
  writeFileSync(journal, bytes);
  await assert.rejects(open(t, copyOf(t, path)), { code: 'dataFileDamaged', message: /record 2 was acknowledged/ });
  encodeRecord(
    record.subarray(0, recordBytes(put('forged'))),
    Uint8Array.from(record.subarray(8, 16)),
    2,
    put('forged'),
  );
  writeFileSync(journal, bytes);
  await assert.rejects(open(t, path), { code: 'dataFileDamaged', message: /record 2 is not encrypted/ });
});

void test('a key ring that is missing, corrupt or from another node stops the start', async (t) => {
  const path = await crashed(t);
  const other = tempDir(t);
  new KeyRing(other, storeKey, systemRandom).addKey();
  const flipped = readFileSync(join(path, keyRingName), 'utf8').replace(
    /"1": "(.)/,
    (_, first) => `"1": "${first === 'A' ? 'B' : 'A'}`,
  );
  const cases: [(ring: string) => void, string, RegExp][] = [
    [(ring) => rmSync(ring), 'dataMissing', /store-keys.json is missing/],
    [(ring) => writeFileSync(ring, '{"wrap'), 'dataFileDamaged', /not valid JSON/],
    [(ring) => writeFileSync(ring, 'null'), 'dataFileDamaged', /does not contain wrapped keys/],
    [(ring) => writeFileSync(ring, flipped), 'dataFileDamaged', /fails authentication/],
    [(ring) => copyFileSync(join(other, keyRingName), ring), 'dataFileDamaged', /data key of this store/],
  ];
  for (const [damage, code, message] of cases) {
    damage(join(path, keyRingName));
    await assert.rejects(open(t, copyOf(t, path)), { code, message });
  }
});

void test('a sealer changes its subkey at the limit, and opens the values of all its subkeys', () => {
  const key = createSecretKey(Buffer.alloc(32, 7));
  const sealer = new Sealer(key, systemRandom, 2);
  const context = Buffer.from('row');
  const sealed = Array.from({ length: 5 }, () => sealer.seal(canary, context));
  assert.equal(new Set(sealed.map((value) => value.toString('hex', 0, 8))).size, 3);
  assert.equal(new Set(sealed.map((value) => value.toString('hex', 12, 28))).size, 5);
  for (const value of sealed) assert.deepEqual(new Sealer(key, systemRandom).open(value, context), canary);
});

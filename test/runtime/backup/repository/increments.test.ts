// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultPackSizes } from '../../../../runtime/backup/repository/target.ts';
import { encodeRow } from '../../../../runtime/codec/row.ts';
import { type KeyPart, rowKey } from '../../../../runtime/store/keys.ts';
import { cluster, Data, hashOf, intercepted, noise, testKey, World, writeData } from './world.ts';

/** Adds a small message, with index rows whose keys are spread over the whole mailbox. */
function deliver(data: Data, uid: number): void {
  const body = Buffer.from(noise(`text ${uid}`, 1500).toString('hex'));
  const hash = hashOf(body);
  const shard = uid % data.shardCount;
  const owner = [shard, 'mailbox', `user${shard}@example.com`];
  const put = (parts: KeyPart[], value: unknown): unknown =>
    data.section(shard, 'rows').set(rowKey(['s', ...owner, ...parts]), encodeRow(1, value));
  data.bodies.set(hash, body);
  data.section(shard, 'references').set(rowKey(['r', hash, ...owner, uid]), Buffer.alloc(0));
  put(['folder', 1], { uidNext: uid + 1 });
  put(['message', 1, uid], { hash, size: body.length, flags: [], subject: hashOf(`subject ${uid}`) });
  put(['fingerprint', hashOf(`fingerprint ${uid}`)], uid);
  put(['thread', hashOf(`thread ${uid}`).slice(0, 16)], uid);
}

void test('a backup after 1 % new mail adds at most 5 %', async (context) => {
  const world = new World(testKey, defaultPackSizes);
  const data = new Data(64);
  for (let uid = 0; uid < 2000; uid++) deliver(data, uid);
  await world.backUp(data);
  const firstBytes = world.bytes();
  for (let uid = 2000; uid < 2020; uid++) deliver(data, uid);
  await world.backUp(data);
  const growth = world.bytes() / firstBytes - 1;
  context.diagnostic(`added ${(100 * growth).toFixed(2)} % to ${firstBytes} bytes`);
  assert.ok(growth <= 0.05);
  await world.assertRestores(null, data);
});

void test('deltas do not grow without limit, because the base is replaced', async () => {
  const world = new World();
  await world.backUp(Data.of(0, 20));
  const firstBase = world.names('rows/');
  const data = Data.of(0, 30);
  for (let round = 0; round < 6; round++) await world.backUp(data);
  const before = world.names('rows/');
  await world.backUp(data);
  assert.deepEqual(world.names('rows/'), before);
  await world.prune();
  assert.ok(firstBase.every((name) => !world.store.objects.has(name)));
});

void test('several packs are uploaded at once, and the writer waits when the target is slow', async () => {
  const world = new World();
  const gate = Promise.withResolvers<void>();
  let waiting = 0;
  const store = intercepted(world.store, (operation, name) => {
    if (operation !== 'put' || !name.startsWith('packs/')) return undefined;
    waiting++;
    return gate.promise;
  });
  const data = Data.of(0, 100);
  const writer = await (await world.open({ store })).write(cluster);
  const written = writeData(writer, data);
  await new Promise(setImmediate);
  assert.equal(waiting, 4);
  assert.ok([...data.bodies.keys()].filter((hash) => writer.hasBody(hash)).length <= 29);
  gate.resolve();
  await written;
  await writer.commit(world.facts());
  await world.assertRestores(null, data);
});

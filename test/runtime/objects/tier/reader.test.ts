import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { blockBytes } from '../../../../runtime/objects/tier/reader.ts';
import { noBucket, serverFailed } from '../../../../runtime/objects/s3/codes.ts';
import { TierWorld } from './world.ts';

function countGets({ store }: TierWorld): { count: number } {
  const gets = { count: 0 };
  store.before = (operation) => void (gets.count += Number(operation === 'get'));
  return gets;
}

void test('every range returns its bytes, with and without a cache', async () => {
  const world = new TierWorld();
  const { body, bytes } = await world.addMoved(9 * blockBytes + 17);
  for (const capacity of [0, 2 * blockBytes]) {
    world.reader.setCapacity(capacity);
    for (const offset of [0, blockBytes - 1, blockBytes, bytes.length - 1, bytes.length + 5]) {
      for (const length of [0, 1, blockBytes + 1]) {
        deepEqual(await world.reader.read(body, { offset, length }), bytes.slice(offset, offset + length));
      }
    }
    deepEqual(await world.reader.read(body), bytes);
    ok(world.reader.cachedBytes <= capacity);
  }
});

void test('concurrent readers share a request, and a caller cannot change the cache', async () => {
  const world = new TierWorld();
  const { body, bytes } = await world.addMoved(1_000);
  world.reader.setCapacity(blockBytes);
  const gets = countGets(world);
  for (const read of await Promise.all([1, 2, 3].map(() => world.reader.read(body)))) read.fill(0);
  deepEqual(await world.reader.read(body), bytes);
  equal(gets.count, 1);
});

void test('wrong bytes are neither returned nor cached, and are a problem until the object is intact', async () => {
  const world = new TierWorld();
  const { body, bytes } = await world.addMoved(1_000);
  const other = await world.addMoved(1_000);
  const intact = world.store.objects.get(body.name)!;
  world.reader.setCapacity(blockBytes);
  world.store.objects.set(body.name, world.store.objects.get(other.body.name)!);
  await Promise.all([rejects(world.reader.read(body), { code: 'objectCorrupt', transient: true }), world.pass(1_000)]);
  await world.mover.round();
  deepEqual(world.problemCodes, ['objectCorrupt']);
  world.store.objects.set(body.name, intact);
  deepEqual(await world.reader.read(body), bytes);
  world.clock.advance(2_000);
  await world.mover.round();
  deepEqual(world.problemCodes, []);
});

void test('a lost object is a temporary error, and a problem until its message is deleted', async () => {
  const world = new TierWorld();
  const { body } = await world.addMoved(1_000);
  world.store.objects.clear();
  await rejects(world.reader.read(body), { code: 'objectMissing', transient: true });
  deepEqual(world.problemCodes, ['objectMissing']);
  world.retire(body.hash);
  await world.mover.round();
  deepEqual(world.problemCodes, []);
});

void test('one failed request is retried, and is no problem', async () => {
  const world = new TierWorld();
  const { body, bytes } = await world.addMoved(1_000);
  world.store.before = () => {
    world.store.before = () => undefined;
    throw serverFailed('endpoint', 'HTTP 500');
  };
  deepEqual((await Promise.all([world.reader.read(body), world.pass(500)]))[0], bytes);
  deepEqual(world.problemCodes, []);
});

void test('a read from a store that hangs ends with a temporary error', async () => {
  const world = new TierWorld();
  const { body } = await world.addMoved(1_000);
  world.store.before = () => new Promise(() => undefined);
  await Promise.all([
    rejects(world.reader.read(body), { code: 'objectStoreSlow', transient: true }),
    world.pass(25_000, 5_000),
  ]);
});

void test('repeated slow requests are a problem until one is quick', async () => {
  const world = new TierWorld();
  const { body } = await world.addMoved(1_000);
  world.store.before = () => world.clock.advance(3_000);
  await world.reader.read(body);
  deepEqual(world.problemCodes, []);
  await world.reader.read(body);
  deepEqual(world.problemCodes, ['objectStoreSlow']);
  world.store.before = () => undefined;
  await world.mover.round();
  deepEqual(world.problemCodes, []);
});

void test('after objects.url changes, an object is found at its old URL, or at the new one if it was copied', async () => {
  const world = new TierWorld();
  const { body, bytes } = await world.addMoved(1_000);
  for (const url of ['', 's3://new']) {
    world.policy = { ...world.policy, url };
    deepEqual(await world.reader.read(body), bytes);
  }
  const moved = world.storeAt('s3://new');
  await moved.put(body.name, world.store.objects.get(body.name)!);
  world.store.before = () => Promise.reject(noBucket('endpoint', 'bucket'));
  deepEqual(await world.reader.read(body), bytes);
  world.retire(body.hash);
  await world.mover.round();
  deepEqual([moved.objects.size, world.retired.size, world.problemCodes], [0, 0, []]);
});

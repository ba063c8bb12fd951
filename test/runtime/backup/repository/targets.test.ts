import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { test } from 'node:test';
import { generateKey } from '../../../../runtime/backup/repository/key-file.ts';
import { systemRandom } from '../../../../runtime/base/random.ts';
import { targetFull, targetReadOnly } from '../../../../runtime/objects/codes.ts';
import { cluster, Data, onlyNewest, testKey, World } from './world.ts';

const data = Data.of(0, 10);

for (const descriptor of ['intact', 'missing', 'damaged']) {
  void test(`the wrong key or cluster is refused when the descriptor is ${descriptor}`, async () => {
    const [encrypted, plain] = [new World(testKey), new World()];
    for (const world of [encrypted, plain]) {
      await world.backUp(data);
      if (descriptor === 'missing') world.store.objects.delete('ringpost-backup');
      if (descriptor === 'damaged') world.flip('ringpost-backup', 10);
      const before = new Map(world.store.objects);
      await assert.rejects((await world.open()).write({ ...cluster, clusterId: 'c2' }), { code: 'backupOtherCluster' });
      assert.deepEqual(world.store.objects, before);
    }
    await assert.rejects(encrypted.open({ key: generateKey(systemRandom) }), { code: 'backupKeyWrong' });
    await assert.rejects(encrypted.open({ key: null }), { code: 'backupKeyMissing' });
    await assert.rejects(plain.open({ key: testKey }), { code: 'backupNotEncrypted' });
  });
}

void test('of two clusters that claim an empty target at once, one is refused', async () => {
  const world = new World();
  const [first, second] = [await world.open(), await world.open()];
  const won = first.write(cluster);
  await assert.rejects(second.write({ ...cluster, clusterId: 'c2' }), { code: 'backupOtherCluster' });
  await won;
});

void test('a restored cluster continues to use the target', async () => {
  const world = new World();
  await world.backUp(data);
  const writer = await (await world.open()).write({ ...cluster, generation: 2 });
  assert.ok([...data.bodies.keys()].every((body) => writer.hasBody(body)));
});

void test('a target with other files is refused, but files added to a real target are left alone', async () => {
  const world = new World();
  await world.store.put('backups/photos.tar', Buffer.from('photos'));
  await assert.rejects(world.open(), { code: 'backupTargetForeign' });
  world.store.objects.clear();
  await world.store.put('Thumbs.db', Buffer.from('thumbs'));
  await world.backUp(data);
  await world.store.put('packs/README', Buffer.from('text'));
  await world.prune();
  assert.deepEqual(await world.check(), []);
  assert.ok(world.store.objects.has('packs/README'));
});

void test('an empty target is refused by everything but a backup, and stays empty', async () => {
  const world = new World();
  const repository = await world.open();
  const code = 'backupTargetEmpty';
  await assert.rejects(repository.list(), { code });
  await assert.rejects(repository.read(null), { code });
  await assert.rejects(repository.check(), { code });
  await assert.rejects(repository.prune(onlyNewest, { isDryRun: false }), { code });
  assert.deepEqual(world.names(''), []);
});

void test('a newer format is refused', async () => {
  const world = new World();
  const line = JSON.stringify({ format: 3 });
  await world.store.put('ringpost-backup', Buffer.from(`${line}\n${hash('sha256', line, 'hex')}\n`));
  await assert.rejects(world.open(), { code: 'backupFormatNewer' });
});

void test('an unknown backup ID is refused', async () => {
  const world = new World();
  await world.backUp(data);
  for (const id of ['20260101-000000-aaaaaa', '', '../ringpost-backup']) {
    await assert.rejects((await world.open()).read(id), { code: 'backupNotFound' });
  }
  assert.deepEqual(world.names('locks/'), []);
});

void test('a read-only target can be listed, read and checked', async () => {
  const world = new World(testKey);
  const { id } = await world.backUp(data);
  world.store.before = (operation) => {
    if (operation !== 'get' && operation !== 'list') throw targetReadOnly('memory');
  };
  assert.deepEqual(await world.ids(), [id]);
  await world.assertRestores(id, data);
  assert.deepEqual(await world.check(), []);
  assert.deepEqual((await (await world.open()).prune(onlyNewest, { isDryRun: true })).kept, [id]);
  await assert.rejects(world.backUp(data), { code: 'targetReadOnly' });
  const [pack] = world.names('packs/');
  world.flip(pack!, -1);
  const [damage] = await (await world.open()).check();
  assert.match(damage!.problem, /write access/);
});

void test('a full target fails the backup, keeps the older ones, and can be pruned', async () => {
  const world = new World();
  const old = await world.backUp(Data.of(100, 130));
  const kept = await world.backUp(data);
  let limit = world.bytes() + 2000;
  world.store.before = (operation) => {
    if (operation.startsWith('put') && world.bytes() >= limit) throw targetFull('memory', 'ENOSPC');
  };
  await assert.rejects(world.backUp(Data.of(200, 300)), { code: 'targetFull' });
  limit = world.bytes();
  await world.assertRestores(old.id, Data.of(100, 130));
  assert.deepEqual((await world.prune()).removed, [old.id]);
  assert.equal(world.names('packs/').length, 2);
  limit = 0;
  await assert.rejects(world.prune(), { code: 'targetFull', fix: /add space for one more prune/ });
  await world.assertRestores(kept.id, data);
});

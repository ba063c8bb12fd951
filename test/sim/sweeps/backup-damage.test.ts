// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { directoryFailed } from '../../../runtime/objects/codes.ts';
import { rowKey } from '../../../runtime/store/keys.ts';
import { cluster, Data, dayMs, noise, testKey, World, writeData } from '../../runtime/backup/repository/world.ts';

const faults: Readonly<Record<string, (world: World, name: string) => unknown>> = {
  missing: (world, name) => world.store.objects.delete(name),
  empty: (world, name) => world.store.objects.set(name, Buffer.alloc(0)),
  truncated: (world, name) => world.store.objects.set(name, world.store.objects.get(name)!.subarray(0, -1)),
  extended: (world, name) =>
    world.store.objects.set(name, Buffer.concat([world.store.objects.get(name)!, Buffer.alloc(1)])),
  'flipped at the start': (world, name) => world.flip(name, 0),
  'flipped at the end': (world, name) => world.flip(name, -20),
};

for (const key of [null, testKey]) {
  void test(`a check finds one flipped byte at any position ${key === null ? 'without' : 'with'} a key`, async () => {
    const world = new World(key);
    const data = new Data(1);
    data.addMessage(0, Buffer.alloc(300));
    await world.backUp(data);
    const objects = new Map(world.store.objects);
    assert.equal(objects.size, 6);
    const repository = await world.open();
    for (const [name, bytes] of objects) {
      for (let position = 0; position < bytes.length; position++) {
        world.flip(name, position);
        const damaged = (await repository.check()).map(({ object }) => object);
        assert.deepEqual(damaged, [name], `byte ${position} of ${name}`);
        world.flip(name, position);
        for (const note of world.names('notes/')) world.store.objects.delete(note);
      }
    }
    assert.deepEqual(await world.check(), []);
  });
}

void test('a check also covers notes, locks and packs that no backup uses', async () => {
  const world = new World();
  await world.backUp(Data.of(0, 1));
  await writeData(await (await world.open()).write(cluster), Data.of(10, 60));
  world.flip(world.names('packs/')[0]!, -1);
  await world.check();
  world.flip(world.names('packs/')[0]!, -1);
  assert.equal(world.names('notes/').length, 1);
  for (const name of world.names('')) {
    const fork = world.fork();
    fork.flip(name, -1);
    assert.deepEqual(await fork.check(), [name]);
  }
});

for (const [fault, inflict] of Object.entries(faults)) {
  void test(`any object that is ${fault} is named, costs only its content, and is healed by the next backup`, async () => {
    const original = new World(testKey);
    const [older, newer] = [Data.of(0, 8), Data.of(0, 10)];
    const first = await original.backUp(older);
    const namesOfFirst = original.names('');
    const second = await original.backUp(newer);
    for (const name of original.names('')) {
      const world = original.fork();
      inflict(world, name);
      if (!namesOfFirst.includes(name)) await world.assertRestores(first.id, older);
      const { gaps, lostBodies } = await world.restore(second.id, newer);
      if (!name.startsWith('rows/')) assert.deepEqual(gaps, []);
      if (!name.startsWith('packs/')) assert.equal(lostBodies.size, 0);
      else if (fault !== 'missing' && fault !== 'empty') assert.ok(lostBodies.size <= 2, 'one block is lost at most');
      for (const { object } of [...gaps, ...lostBodies.values()]) assert.equal(object, name);
      assert.deepEqual(await world.check(), [name]);

      await world.assertRestores((await world.backUp(newer)).id, newer);
      await world.prune();
      assert.deepEqual(await world.check(), [], name);
      assert.deepEqual(world.names('notes/'), []);
      await world.assertRestores(null, newer);
    }
  });
}

void test('without a check, a backup relies on no pack that is missing or truncated, and on no damaged row', async () => {
  const original = new World();
  const data = Data.of(0, 16);
  await original.backUp(data);
  for (const name of [...original.names('packs/'), ...original.names('rows/')]) {
    for (const fault of ['missing', 'truncated', ...(name.startsWith('rows/') ? ['flipped at the end'] : [])]) {
      const world = original.fork();
      faults[fault]!(world, name);
      await world.assertRestores((await world.backUp(data)).id, data);
    }
  }
});

void test('a body that a later backup stored again also completes the older backup', async () => {
  const world = new World();
  const data = Data.of(0, 4);
  const { id } = await world.backUp(data);
  world.flip(world.names('packs/')[0]!, -1);
  await world.check();
  assert.equal((await world.restore(id, data)).lostBodies.size, 2);
  await world.backUp(data);
  await world.assertRestores(id, data);
});

void test('a backup is not saved if a pack that it relies on disappears meanwhile', async () => {
  for (const folder of ['packs/', 'rows/']) {
    const world = new World();
    const { id } = await world.backUp(Data.of(0, 4));
    const writer = await (await world.open()).write(cluster);
    await writeData(writer, Data.of(0, 4));
    world.store.objects.delete(world.names(folder)[0]!);
    await assert.rejects(writer.commit(world.facts()), { code: 'backupTargetChanged' });
    assert.deepEqual(await world.ids(), [id]);
  }
});

void test('a damaged delta hides the rows that it changed, and only those of one base block', async () => {
  const world = new World();
  const data = Data.of(0, 200);
  await world.backUp(data);
  const bases = world.names('rows/');
  const rows = data.section(0, 'rows');
  for (const [at, key] of [...rows.keys()].entries()) {
    if (at % 3 === 0) rows.set(key, Buffer.from('changed'));
    if (at % 7 === 0) rows.delete(key);
  }
  rows.set(rowKey(['t', 0]), noise('timer', 10));
  await world.backUp(data);
  world.flip(world.names('rows/').find((name) => !bases.includes(name))!, 10);
  const { gaps, lostRows } = await world.restore(null, data);
  assert.equal(gaps.length, 1);
  assert.ok(lostRows > 0 && lostRows <= 5);
});

void test('a backup whose manifests are both damaged is named, and never replaced silently by an older one', async () => {
  const world = new World();
  const older = await world.backUp(Data.of(0, 4));
  world.clock.advance(dayMs);
  const { id } = await world.backUp(Data.of(4, 8));
  world.flip(`backups/${id}`, 9);
  world.flip(`backup-copies/${id}`, 9);
  const { backups, damaged } = await (await world.open()).list();
  assert.deepEqual([backups, damaged.map(({ object }) => object)], [[older], [`backups/${id}`]]);
  await assert.rejects(world.restore(null, new Data()), { code: 'backupDamaged' });
  await assert.rejects(world.prune(), { code: 'backupDamaged' });
  await world.assertRestores(older.id, Data.of(0, 4));
  await world.backUp(Data.of(4, 8));
  assert.deepEqual((await world.prune()).removed, [older.id, id]);
  assert.deepEqual(await world.check(), []);
});

void test('bodies whose pack and index are both gone are reported', async () => {
  const world = new World();
  await world.backUp(Data.of(0, 4));
  for (const name of [...world.names('packs/'), ...world.names('index/')]) world.store.objects.delete(name);
  assert.equal((await world.restore(null, Data.of(0, 4))).lostBodies.size, 4);
  assert.deepEqual(await world.check(), ['packs/']);
});

void test('an I/O error in one object is damage, but one of the whole target is an error', async () => {
  const world = new World();
  const data = Data.of(0, 10);
  await world.backUp(data);
  const [pack] = world.names('packs/');
  let isBroken = false;
  world.store.before = (_, name) => {
    if (name === pack) throw directoryFailed(name, 'EIO');
  };
  assert.equal((await world.restore(null, data)).lostBodies.size, 7);
  world.store.before = (operation, name) => {
    isBroken ||= name === pack;
    if (isBroken && operation === 'get') throw directoryFailed(name, 'EIO');
  };
  await assert.rejects(world.restore(null, data), { code: 'targetFailed' });
});

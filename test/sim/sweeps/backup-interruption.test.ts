// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { directoryMissing } from '../../../runtime/objects/codes.ts';
import type { ObjectStore } from '../../../runtime/objects/object-store.ts';
import { cluster, Data, intercepted, testKey, World, writeData } from '../../runtime/backup/repository/world.ts';

/** Runs `work` on a copy of the world once for each of its store calls, with that call and all later ones failing. */
async function interruptEverywhere(
  original: World,
  work: (world: World, store: ObjectStore) => Promise<unknown>,
  verify: (world: World) => Promise<void>,
): Promise<void> {
  for (let allowed = 0; ; allowed++) {
    const world = original.fork();
    let calls = 0;
    const store = intercepted(world.store, () => {
      if (calls++ >= allowed) throw directoryMissing('memory', 'memory');
    });
    await work(world, store).catch((error: { code?: string }) => assert.equal(error.code, 'targetMissing'));
    world.killAll();
    await verify(world);
    if (calls <= allowed) return assert.ok(allowed > 20);
  }
}

for (const isFirst of [true, false]) {
  void test(`${isFirst ? 'the first' : 'a later'} backup can be interrupted at every store call`, async () => {
    const original = new World(testKey);
    const [older, newer] = [Data.of(0, 4), Data.of(2, 14)];
    const first = isFirst ? null : await original.backUp(older);
    await interruptEverywhere(
      original,
      (world, store) => world.backUp(newer, store),
      async (world) => {
        if (world.names('').length > 0) {
          assert.deepEqual(await world.check(), []);
          for (const id of await world.ids()) await world.assertRestores(id, id === first?.id ? older : newer);
        }
        await world.assertRestores((await world.backUp(newer)).id, newer);
        assert.equal(world.names('packs/').length, isFirst ? 2 : 3, 'no body is stored twice');
        assert.deepEqual(await world.check(), []);
      },
    );
  });
}

void test('a prune can be interrupted at every store call', async () => {
  const original = new World(testKey);
  const [older, newer] = [Data.of(0, 14), Data.of(10, 16)];
  const first = await original.backUp(older);
  const second = await original.backUp(newer);
  await interruptEverywhere(
    original,
    (world, store) => world.prune(undefined, store),
    async (world) => {
      assert.deepEqual(await world.check(), []);
      await world.assertRestores(second.id, newer);
      if ((await world.ids()).includes(first.id)) await world.assertRestores(first.id, older);
      assert.deepEqual((await world.prune()).kept, [second.id]);
      await world.assertRestores(second.id, newer);
      assert.deepEqual([world.names('packs/').length, world.names('index/').length, world.names('notes/')], [2, 2, []]);
    },
  );
});

void test('a prune keeps a pack whose replacement could not be written', async () => {
  const world = new World(testKey);
  const newer = Data.of(10, 16);
  await world.backUp(Data.of(0, 14));
  const { id } = await world.backUp(newer);
  world.store.before = (operation, name) => {
    if (operation === 'put' && name.startsWith('packs/')) throw directoryMissing('memory', 'memory');
  };
  await assert.rejects(world.prune(), { code: 'targetMissing' });
  await world.assertRestores(id, newer);
});

void test('an aborted backup keeps its finished packs, and unlocks the target', async () => {
  const world = new World();
  const data = Data.of(0, 10);
  const writer = await (await world.open()).write(cluster);
  await writeData(writer, data);
  await writer.abort();
  const next = await (await world.open()).write(cluster);
  assert.equal(next.replaces, null);
  assert.equal([...data.bodies.keys()].filter((hash) => next.hasBody(hash)).length, 7);
});

// Tier: heavy
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { systemProcesses } from '../../../../runtime/backup/repository/local-processes.ts';
import { lockStaleAfterMs } from '../../../../runtime/backup/repository/locks.ts';
import { targetReadOnly } from '../../../../runtime/objects/codes.ts';
import type { ObjectStore } from '../../../../runtime/objects/object-store.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { cluster, Data, dayMs, intercepted, onlyNewest, readData, World } from './world.ts';

const locked = { code: 'backupLocked', transient: true };
const data = Data.of(0, 4);

void test('of backups that start at once, exactly one proceeds', async () => {
  const world = new World();
  const repositories = await Promise.all([world.open(), world.open(), world.open()]);
  const results = await Promise.allSettled(repositories.map((repository) => repository.write(cluster)));
  const outcomes = results.map((result) => (result.status === 'fulfilled' ? 'started' : result.reason.code));
  assert.deepEqual(outcomes.map(String).sort(), ['backupLocked', 'backupLocked', 'started']);
  await assert.rejects(world.backUp(data), locked);
});

void test('a prune waits for a backup and for a reader, which run together', async () => {
  const world = new World();
  await world.backUp(data);
  const writer = await (await world.open()).write(cluster);
  await assert.rejects(world.prune(), locked);
  const reader = await (await world.open()).read(null);
  await writer.abort();
  await assert.rejects(world.prune(), locked);
  await world.backUp(data);
  await reader.close();
  assert.equal((await world.prune()).removed.length, 1);
});

void test('nothing starts during a prune', async () => {
  const world = new World();
  await world.backUp(data);
  await world.backUp(data);
  let attempts = 0;
  const store = intercepted(world.store, async (operation, name) => {
    if (operation !== 'delete' || !name.startsWith('backups/')) return;
    await assert.rejects(world.backUp(data), locked);
    await assert.rejects(world.restore(null, data), locked);
    await assert.rejects(world.prune(), locked);
    attempts++;
  });
  await world.prune(onlyNewest, store);
  assert.equal(attempts, 1);
});

void test('heartbeats keep a lock, whatever the clock of the other process says', async () => {
  const world = new World();
  const writer = await (await world.open({ clock: world.clock })).write(cluster);
  for (let step = 0; step < 10; step++) {
    world.clock.advance(lockStaleAfterMs / 2);
    await new Promise(setImmediate);
    const clock = new FakeClock(world.clock.nowMs() + dayMs);
    await assert.rejects((await world.open({ clock })).write(cluster), locked);
  }
  await writer.commit(world.facts());
  assert.equal(world.clock.alarms, 0);
});

void test('a lock is taken over when its heartbeats stop, or at once when its process is gone', async () => {
  const world = new World();
  const first = await (await world.open()).write(cluster);
  world.clock.advance(lockStaleAfterMs + 1);
  const second = await (await world.open()).write(cluster);
  assert.equal(second.replaces, first.id);
  await assert.rejects(first.commit(world.facts()), { code: 'backupLockLost' });
  await assert.rejects(world.backUp(data), locked);
  world.killAll();
  assert.equal((await (await world.open()).write(cluster)).replaces, second.id);
  assert.deepEqual(await (await world.open()).list(), { backups: [], damaged: [] });
});

void test('a process counts as gone only in the same PID namespace of the same host', () => {
  const processes = systemProcesses();
  const ended = { ...processes.self, pid: spawnSync('true').pid };
  assert.equal(processes.isGone(ended), true);
  for (const other of [processes.self, { ...ended, host: 'other' }, { ...ended, pidSpace: 'other' }]) {
    assert.equal(processes.isGone(other), false);
  }
});

/** Runs `work` once for each of its store calls. At that call it is paused until its lock is stale and `meanwhile` has run. */
async function pauseEverywhere(
  original: World,
  work: (world: World, store: ObjectStore) => Promise<unknown>,
  meanwhile: (world: World) => Promise<unknown>,
  verify: (world: World) => Promise<void>,
): Promise<Set<string>> {
  const outcomes = new Set<string>();
  for (let pauseAt = 0; ; pauseAt++) {
    const world = original.fork();
    let calls = 0;
    let pause: Promise<unknown> | undefined;
    const store = intercepted(world.store, async () => {
      if (calls++ === pauseAt) {
        world.clock.advance(lockStaleAfterMs + 1);
        pause = meanwhile(world);
      }
      await pause;
    });
    outcomes.add(
      await work(world, store).then(
        () => 'done',
        (error: { code: string }) => error.code,
      ),
    );
    if (pause === undefined) return outcomes;
    await pause;
    await verify(world);
  }
}

void test('a backup that is paused at any call while a prune runs is complete or does not exist', async () => {
  const original = new World();
  const { id } = await original.backUp(data);
  const newer = Data.of(10, 20);
  const outcomes = await pauseEverywhere(
    original,
    (world, store) => world.backUp(newer, store),
    (world) => world.prune(),
    async (world) => {
      const ids = await world.ids();
      assert.ok(ids.length > 0);
      for (const other of ids) await world.assertRestores(other, other === id ? data : newer);
    },
  );
  assert.deepEqual(outcomes, new Set(['done', 'backupLockLost']));
});

void test('a prune that is paused at any call deletes nothing that a later backup relies on', async () => {
  const original = new World();
  const returning = Data.of(0, 14);
  await original.backUp(returning);
  await original.backUp(Data.of(10, 14));
  const outcomes = await pauseEverywhere(
    original,
    (world, store) => world.prune(onlyNewest, store),
    (world) => world.backUp(returning),
    (world) => world.assertRestores(null, returning),
  );
  assert.deepEqual(outcomes, new Set(['done', 'backupLockLost']));
});

const readOnly = (world: World, onRead: (name: string) => Promise<void> | void = () => {}): ObjectStore =>
  intercepted(world.store, (operation, name) => {
    if (operation !== 'get' && operation !== 'list') throw targetReadOnly('memory');
    return onRead(name);
  });

void test('a reader without write access follows bodies that a prune moves, and notices the removal of its backup', async () => {
  const world = new World();
  const [older, newer] = [Data.of(0, 14), Data.of(5, 9)];
  const first = await world.backUp(older);
  await world.backUp(newer);
  const repository = await world.open({ store: readOnly(world) });
  const [removed, kept] = [await repository.read(first.id), await repository.read(null)];
  await readData(kept, newer);
  await world.prune();
  assert.equal((await readData(kept, newer)).lostBodies.size, 0);
  await assert.rejects(readData(removed, older), { code: 'backupNotFound' });
});

void test('a check without write access does not report the work of a prune as damage', async () => {
  const world = new World();
  await world.backUp(Data.of(10, 14));
  await world.backUp(data);
  const [pack] = world.names('packs/');
  const store = readOnly(world, async (name) => {
    if (name === pack) await world.prune();
  });
  await assert.rejects((await world.open({ store })).check(), { code: 'backupTargetChanged' });
});

void test('after the clock was ahead, an abandoned lock is stale, and the last backup is the newest', async () => {
  const world = new World();
  const first = await world.backUp(data);
  world.clock.jump(400 * dayMs);
  await world.backUp(data);
  await (await world.open()).write(cluster);
  world.clock.jump(-399 * dayMs);
  const newer = Data.of(0, 6);
  await world.backUp(newer);
  assert.ok((await world.prune({ ...onlyNewest, daily: 2 })).kept.includes(first.id));
  await world.assertRestores(null, newer);
});

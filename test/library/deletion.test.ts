/** `deleteActor` on one engine with a fake clock. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kindGateOf } from '../../cluster/membership/kind-rollout.ts';
import { isListed } from '../../library/is-listed.ts';
import { readPage } from '../../library/operations/actor-pages.ts';
import { deleteActor } from '../../library/runtime.ts';
import { Dice } from '../../library/simulator/random.ts';
import { listDeadLetters } from '../../runtime/actor/dead-letters.ts';
import { shardOf } from '../../runtime/actor/shard.ts';
import { keyspace } from '../../runtime/store/keys.ts';
import { shardCount } from '../support/engine-world.ts';
import { actorWorld } from './actor-world.ts';
import { drawer, type Step } from './fixtures/drawer.ts';

const shard = shardOf('drawer', 'a', shardCount);
const request = { shard, kind: 'drawer', key: 'a', by: 'ann' };
const large: Step[] = [
  ['rows', 'old', 3_000],
  ['timers', 'oldTimer', 600, 1_000],
];

async function drawerWorld(options?: Parameters<typeof actorWorld>[1]) {
  const world = await actorWorld([drawer], { random: new Dice('drawer'), ...options });
  const control = await world.engine.control();
  const handle = world.actor(drawer, 'a');
  return {
    ...world,
    control,
    handle,
    take: (...steps: Step[]) => world.run(handle.ask('take', steps)),
    counts: () => world.run(handle.query('counts')),
    stored: () =>
      [keyspace.state, keyspace.timer, keyspace.timerName].reduce((sum, space) => sum + world.countRows(space), 0),
    isListed: () => isListed(world.store, shard, 'drawer', 'a'),
    cancel: async (sort: 'timers' | 'effects') =>
      (await world.run(control.cancel({ ...request, sort, name: null, dryRun: false, after: null }))).names,
    async shown(section: 'rows' | 'timers') {
      const page = readPage(world as never, world.clock, { ...request, section, after: null, limit: 10 });
      return (await world.run(page)).items.map((json) => JSON.parse(json) as { key?: unknown; name?: string });
    },
  };
}

void test('a small actor leaves nothing behind in the turn that deletes it', async () => {
  const { take, stored } = await drawerWorld();
  await take(['rows', 'old', 20], ['timers', 'oldTimer', 3, 1_000]);
  assert.equal(await take(['rows', 'same turn', 1], ['timers', 'same turn', 3, 1_000], ['delete']), 0);
  assert.equal(stored(), 0);
  assert.throws(() => deleteActor({} as never), { code: 'badArgument' });
});

void test('a large actor is gone at once, and its space is freed in bounded turns', async () => {
  const world = await drawerWorld();
  await world.take(...large);
  assert.equal(await world.take(['delete']), 0);
  assert.deepEqual(await world.counts(), {});
  assert.deepEqual(await world.shown('rows'), []);
  assert.deepEqual(await world.shown('timers'), []);
  assert.deepEqual(await world.cancel('timers'), []);
  assert.equal(world.isListed(), false);

  await world.pass(20);
  assert.ok(world.stored() > 3_000);
  await world.pass(20, 10);
  assert.equal(world.stored(), 0);
});

void test('writes after a deletion survive the sweep, and hidden timers do not fire', async () => {
  const world = await drawerWorld();
  await world.take(...large);
  assert.equal(await world.take(['delete'], ['rows', 'old', 1], ['timers', 'oldTimer', 2, 1_000]), 1);
  assert.deepEqual(
    (await world.shown('rows')).map(({ key }) => key),
    [['old', 0]],
  );
  assert.deepEqual(
    (await world.shown('timers')).map(({ name }) => name),
    ['!oldTimer0', '$g11:oldTimer1'],
  );
  assert.equal(world.isListed(), true);

  await world.pass(1_000, 15);
  assert.deepEqual(await world.counts(), { old: 1, oldTimer: 2 });
});

void test('deletions overtake each other and uncommitted writes, past the tenth generation', async () => {
  const world = await drawerWorld();
  const calls = Array.from({ length: 12 }, () =>
    world.handle.ask('take', [['delete'], ['rows', 'row', 400], ['timers', 'timer', 3, 60_000], ['delete']]),
  );
  assert.deepEqual(new Set(await world.run(Promise.all(calls))), new Set([0]));
  await world.pass(20, 10);
  assert.equal(world.stored(), 0);
});

void test('a repeated command does not run again after a deletion, and its ID does not list the actor', async () => {
  const world = await drawerWorld();
  const fill = () => world.run(world.handle.ask('take', [['rows', 'old', 2]], { id: 'fill' }));
  const remove = () => world.run(world.handle.ask('take', [['delete']], { id: 'remove' }));
  await fill();
  await remove();
  assert.equal(await fill(), 2);
  assert.equal(world.isListed(), false);

  await world.take(['rows', 'new', 1]);
  await remove();
  assert.deepEqual(await world.counts(), { new: 1 });
});

void test('an exhausted store takes a deletion, and frees all of it', async () => {
  let isFull = false;
  const world = await drawerWorld({
    isStorageFull: () => isFull,
    space: { limit: () => 'map', isExhausted: () => false, isMapExhausted: () => isFull },
  });
  await world.take(...large);
  isFull = true;
  await assert.rejects(world.take(['delete'], ['rows', 'new', 1, 100_000]), { code: 'storageFull' });
  await world.take(['delete']);
  await world.pass(20, 10);
  assert.equal(world.stored(), 0);
});

void test('a pause holds the sweep, and a resume finishes it', async () => {
  const world = await drawerWorld();
  await world.take(...large, ['delete']);
  await world.run(world.control.pause(request));
  await world.pass(1_000, 15);
  assert.deepEqual(await world.counts(), {});

  void world.control.resume(request);
  await world.pass(100, 30);
  assert.equal(world.stored(), 0);
});

void test('a pending effect outlasts the deletion without listing the actor', async () => {
  const world = await drawerWorld();
  await world.take(['effect', 'old'], ['delete']);
  await world.pass(20, 2);
  assert.equal(world.isListed(), false);
  assert.deepEqual(await world.cancel('effects'), ['work']);
  await world.pass(20, 2);
  assert.equal(world.stored(), 0);
});

void test('the retry of a cancelled timer reaches the present actor', async () => {
  const world = await drawerWorld();
  await world.take(['rows', 'old', 300], ['timers', 'cancelled', 1, 1_000]);
  await world.cancel('timers');
  await world.take(['delete'], ['rows', 'new', 1]);
  const [letter] = listDeadLetters(world.store, 1);
  await world.run(world.engine.retryDeadLetter(shard, letter!.index));
  await world.pass(1_000, 2);
  assert.deepEqual(await world.counts(), { new: 1, cancelled: 1 });
});

void test('a handler keeps its entire read budget', async () => {
  const world = await drawerWorld();
  await world.take(['rows', 'a', 5_000]);
  await world.take(['rows', 'b', 5_000]);
  assert.equal(await world.run(world.handle.ask('readAll')), 10_000);
  assert.deepEqual(await world.counts(), { a: 5_000, b: 5_000 });
});

void test('a deletion is refused until all nodes run 0.4.0', async () => {
  const map = { features: ['drawer@1'], nodes: [] };
  const world = await drawerWorld({ kindGate: kindGateOf(['drawer@1'], { map: map as never, isAccepted: true }) });
  await world.take(['rows', 'old', 1]);
  for (const level of ['level-0-2-0', 'level-0-3-0']) {
    map.features.push(level);
    await assert.rejects(world.take(['delete'], ['effect', 'new']), { code: 'kindNotReady', transient: true });
    assert.deepEqual(await world.counts(), { old: 1 });
  }

  map.features.push('level-0-4-0');
  assert.equal(await world.take(['delete']), 0);
});

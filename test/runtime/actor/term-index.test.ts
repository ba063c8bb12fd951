import assert from 'node:assert/strict';
import { test } from 'node:test';
import { searchTerms } from '../../../runtime/actor/term-search.ts';
import { SeededRandom } from '../../../drill/seeded-random.ts';
import { below, keyspace, rowKey } from '../../../runtime/store/keys.ts';
import { MemoryDisk } from '../../../runtime/store/memory-store.ts';
import { engineWorld, shardCount } from '../../support/engine-world.ts';

const kind = {
  kind: 'notes',
  rowVersion: 1,
  indexedRows: { f: (terms) => terms, m: (terms) => terms },
  command: (turn, { row, terms }) => (terms === null ? turn.delete(row) : turn.put(row, terms)),
  query: (view) => view.range({ prefix: [], limit: 99 }),
};
const rows = [['a'], ['f'], ['fx'], ['g', 1], ['m', 1], ['m', 2], ['z']];
const words = ['ann', 'bob', 'cleo', 'dan', 'eve'];

const search = async (store, terms) =>
  (await searchTerms(store, shardCount, { kind, terms, limit: 999 }, () => Promise.resolve())).sort();
const indexRows = ({ store }) => store.range({ ...below(rowKey([keyspace.term])), limit: 9_999 });
const set = (world, key, terms, row = ['f']) => world.ask('notes', key, { kind: 'set', row, terms });

/** Fails if a search reads the rows of an actor. */
const indexOnly = ({ store }) => ({
  has: (key) => store.has(key),
  range(range) {
    const found = store.range(range);
    assert.ok(found.every(({ key }) => key.startsWith(keyspace.term)));
    return found;
  },
});

async function build(world) {
  world.clock.advance(15_000);
  await world.settle();
}

void test('a search misses no actor through an upgrade, changes during the build, and crashes', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new SeededRandom(seed);
    const pick = (list) => random.pick(list);
    const keys = Array.from({ length: 16 }, (_, at) => `k${at}`);
    const disk = new MemoryDisk();
    let isUpgraded = false;
    const start = () => engineWorld([kind], { disk, mayIndex: () => isUpgraded });
    let world = await start();
    const check = async (store) => {
      const terms = [pick(words), pick(words)];
      const found = await search(store, terms);
      const isWanted = ({ key, value }) => key[0] in kind.indexedRows && value.some((one) => terms.includes(one));
      const wanted = keys.filter((key) => world.query('notes', key, { kind: 'all' }).some(isWanted));
      assert.deepEqual(
        wanted.filter((key) => !found.includes(key)),
        [],
        `seed ${seed}`,
      );
    };

    for (let step = 0; step < 200; step++) {
      set(world, pick(keys), pick([null, [pick(words)], [pick(words), pick(words)]]), pick(rows));
      world.clock.advance(pick([0, 0, 0, 15_000]));
      if (step === 60) assert.deepEqual(indexRows(world), []);
      if (step >= 60 && random.fraction() < 0.2) isUpgraded = true;
      if (random.fraction() < 0.05) {
        world.tree.halt();
        // A new leader may not know of the upgrade yet.
        isUpgraded = false;
        world = await start();
      } else if (random.fraction() < 0.5) await world.commit();
      if (step % 20 > 0) continue;
      await world.settle();
      await check(world.store);
    }

    isUpgraded = true;
    await build(world);
    await build(world);
    for (let round = 0; round < 10; round++) await check(indexOnly(world));
    assert.deepEqual(world.bugs, []);
  }
});

void test('the index forgets a term with its last row, and keeps one entry for a row with too many', async () => {
  const world = await engineWorld([kind]);
  set(world, 'one', ['ann', 'bob']);
  set(world, 'one', ['ann'], ['m', 1]);
  await world.settle();
  await build(world);
  set(world, 'one', null);
  await world.settle();
  assert.deepEqual([await search(indexOnly(world), ['ann']), await search(indexOnly(world), ['bob'])], [['one'], []]);

  const { length } = indexRows(world);
  set(
    world,
    'one',
    Array.from({ length: 1_000 }, (_, at) => `term ${at}`),
  );
  await world.settle();
  assert.deepEqual([await search(indexOnly(world), ['term 999']), indexRows(world).length], [['one'], length + 1]);
});

void test('the build waits while the disk is full', async () => {
  let isFull = false;
  let isUpgraded = false;
  const world = await engineWorld([kind], { isStorageFull: () => isFull, mayIndex: () => isUpgraded });
  set(world, 'one', ['ann']);
  await world.settle();
  isFull = isUpgraded = true;
  await build(world);
  assert.deepEqual([indexRows(world), await search(world.store, ['ann'])], [[], ['one']]);

  isFull = false;
  await build(world);
  assert.deepEqual(await search(indexOnly(world), ['ann']), ['one']);
});

/** Copies that take minutes while mail goes on: what waits for their end. */
// Tier: sim
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EntryCache } from '../../../cluster/replication/log/entry-cache.ts';
import type { HostedGroup, KeptEntry } from '../../../cluster/replication/hosted-group.ts';
import { encodeRow } from '../../../runtime/codec/row.ts';
import { below, keyspace, rowKey } from '../../../runtime/store/keys.ts';
import type { Store } from '../../../runtime/store/store.ts';
import { addLearner, grown, mail, row, zero } from './copied-world.ts';

/** n2 gets no rows of its copy, and all that is written meanwhile. @returns what is in memory of its entries at a node */
async function heldUp(options: Parameters<typeof grown>[2] = {}) {
  const world = await grown(20, ['n1', 'n2'], options);
  addLearner(world, 'n2');
  world.intercept(({ to, lane, frame }) => (to === 'n2' && lane === 'bulk' ? undefined : frame));
  await world.settle();
  assert.ok(world.host('n2').status()[0]!.isInstalling);
  const bytesHeld = (name: string): number => {
    const entries = world.host(name).places(zero) as readonly KeptEntry[];
    return entries.reduce((sum, { payload }) => sum + (payload?.packed.byteLength ?? 0), 0);
  };
  return { world, bytesHeld };
}

void test('copies: what comes while a long one is under way waits on the disk, and the leader keeps what was not acked alone', async () => {
  const { world, bytesHeld } = await heldUp({ awayBatchesKept: 60 });
  for (let i = 0; i < 85; i++) {
    const { bytes, hash, holds } = mail(`meanwhile ${i}`);
    const large = { key: rowKey(['s', 0, 'large', i]), value: encodeRow(1, Buffer.alloc(500_000, i)) };
    world.append('n1', 0, { rows: [large], holds, bodies: [{ bytes, hash }] });
    await world.settle();
    if (i % 10 === 0) await world.pass(500);
  }
  await world.pass(1_000);
  for (let i = 0; i < 60; i++) {
    world.append('n1', 0, { rows: [row('s', 'more', `${i}`)] });
    await world.settle();
    // What is read back to be said again is let go of again.
    for (const name of ['n1', 'n2']) assert.ok(bytesHeld(name) < 40_000_000, `${bytesHeld(name)} bytes at ${name}`);
    if (i % 20 === 0) await world.pass(1_000);
  }
  const { first, last } = world.host('n1').statusOf(zero);
  assert.ok(last - first < 50, `${last - first} entries are kept for who has them`);
  assert.ok(world.host('n2').status()[0]!.isInstalling);
  world.intercept(undefined);
  await world.pass(5_000);
  assert.ok(!world.host('n2').status()[0]!.isInstalling);
  const [here, there] = ['n1', 'n2'].map((name) => world.host(name).statusOf(zero));
  assert.deepEqual([there!.applied, there!.hash], [here!.applied, here!.hash]);
});

async function manyMailsMeanwhile() {
  const { world } = await heldUp({ awayBatchesKept: 1_000 });
  for (let i = 0; i < 300; i++) {
    const { bytes, hash, holds } = mail(`meanwhile ${i}`);
    world.append('n1', 0, { holds, bodies: [{ bytes, hash }] });
    await world.settle();
    if (i % 50 === 0) await world.pass(500);
  }
  return world;
}

void test('copies: what waits for the end of one is not written again and again', async () => {
  const world = await manyMailsMeanwhile();
  const { start, end } = below(rowKey([keyspace.log]));
  const batches = (name: string) => world.node(name).disk.range(start, end, 10_000, false).length / 2;
  assert.ok(batches('n1') < 100, `${batches('n1')} batches at the leader`);
  assert.ok(batches('n2') > 300, `${batches('n2')} batches`);
});

void test('copies: a restart behind a long one reads each batch a few times, not all of them for each entry', async () => {
  const world = await manyMailsMeanwhile();
  await world.pass(2_000);
  const readsAtRestart = (): number => {
    const { disk } = world.node('n2');
    const { range } = disk;
    let reads = 0;
    disk.range = (...of) => {
      reads++;
      return range.apply(disk, of);
    };
    world.crash('n2');
    world.start('n2');
    disk.range = range;
    return reads;
  };
  const waiting = readsAtRestart();
  assert.ok(world.host('n2').statusOf(zero).isInstalling);
  // It is over, and the tree does not know yet.
  world.node('n2').holdsSlices = true;
  world.intercept(undefined);
  await world.pass(5_000);
  assert.ok(!world.host('n2').statusOf(zero).isInstalling);
  const applied = readsAtRestart();
  assert.ok(waiting < 2_000 && applied < 2_000, `${waiting} and ${applied} reads for 300 entries`);
  await world.settle();
  const [here, there] = ['n1', 'n2'].map((name) => world.host(name).statusOf(zero));
  assert.deepEqual([there!.applied, there!.hash], [here!.applied, here!.hash]);
});

void test('a small entry counts with the memory that it keeps alive', () => {
  const cache = new EntryCache({ get: () => undefined }, 1024 * 1024);
  const entries = Array.from({ length: 1_000 }, () => ({ payload: { bodies: [] }, bytes: 100 }));
  for (const entry of entries) cache.written({ isCopying: true }, entry);
  assert.equal(entries.filter(({ payload }) => payload !== null).length, 128);
});

void test('copies: an entry that is said again stays in memory until that is durable', () => {
  const cache = new EntryCache({ get: () => undefined } as unknown as Store, 100_000);
  const group = { isCopying: true } as HostedGroup;
  const entryOf = (): KeptEntry => ({ payload: { bodies: [] }, bytes: 80_000 }) as unknown as KeptEntry;
  const [entry, next, last] = [entryOf(), entryOf(), entryOf()];
  cache.written(group, entry);
  cache.sayAgain(group, entry);
  cache.written(group, next);
  assert.ok(entry.payload !== null, 'nobody could read it back');
  cache.written(group, entry);
  assert.equal(entry.payload, null);
  cache.written(group, last);
  assert.equal(next.payload, null);
});

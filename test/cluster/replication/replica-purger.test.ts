/** What becomes of a replica that was taken out of its group. */
// Tier: sim
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readKnown } from '../../../cluster/replication/snapshot/snapshot-parts.ts';
import { nodeId, shardId } from '../../../runtime/base/ids.ts';
import { encodeRow } from '../../../runtime/codec/row.ts';
import { bodyHash } from '../../../runtime/store/body-hash.ts';
import { readBody } from '../../../runtime/store/body-rows.ts';
import { below, keyspace, rowKey } from '../../../runtime/store/keys.ts';
import { GroupsWorld } from '../../support/groups-world.ts';

const names = ['n1', 'n2', 'n3', 'n4'];
const n4 = nodeId('n4');
const spaces = ['s', 'i', 'd', 'e'];

const mailOf = (shard: number, text: string) => {
  const bytes = Buffer.from(`mail ${text}`);
  const hash = bodyHash(bytes);
  return {
    rows: spaces.map((space) => ({ key: rowKey([space, shard, text]), value: encodeRow(1, text) })),
    holds: [{ hash, owner: [shard, 'mailbox', 'm', text], held: true }],
    bodies: [{ bytes, hash }],
  };
};

/** Four voters of two shards, led by the first, with 700 mails each: more than one part. */
async function four(options: Partial<ConstructorParameters<typeof GroupsWorld>[0]> = {}): Promise<GroupsWorld> {
  const world = new GroupsWorld({ nodes: names, shardCount: 2, batchesKept: 4, ...options });
  await world.elect('n1');
  for (let i = 0; i < 700; i++) {
    for (const shard of [0, 1]) world.append('n1', shard, mailOf(shard, `${shard} ${i}`));
    if (i % 50 === 0) await world.settle();
  }
  await world.settle();
  return world;
}

function change(world: GroupsWorld, kind: 'remove' | 'addLearner', shard = 0): void {
  world.host('n1').changeConfiguration(shardId(shard), { kind, node: n4 }, (refused) => assert.equal(refused, null));
}

const at = (world: GroupsWorld, name: string, shard = 0) => world.host(name).statusOf(shardId(shard));

function rowsOf(world: GroupsWorld, name: string, shard: number): number {
  const { store } = world.node(name);
  const references = store
    .range({ ...below(rowKey([keyspace.bodyReference])), limit: 100_000 })
    .filter(({ key }) => key.includes(`\0mailbox\0m\0${shard} `));
  const rows = spaces.flatMap((space) => store.range({ ...below(rowKey([space, shard])), limit: 100_000 }));
  return rows.length + references.length;
}

void test('purging: who was taken out gives up his rows and the bodies that nobody else here needs, and nothing of other shards', async () => {
  const world = await four();
  const before = rowsOf(world, 'n4', 1);
  assert.equal(rowsOf(world, 'n4', 0), before);
  assert.equal(before, 5 * 700);
  change(world, 'remove');
  await world.settle();
  assert.equal(at(world, 'n4').isPurged, true);
  assert.equal(rowsOf(world, 'n4', 0), 0);
  assert.equal(rowsOf(world, 'n4', 1), before);
  assert.equal(rowsOf(world, 'n3', 0), before);
  for (let i = 0; i < 40; i++) world.append('n1', 1, mailOf(1, `1 more ${i}`));
  await world.pass(1_000);
  const bodyOf = (name: string, text: string) =>
    readBody(world.node(name).store, bodyHash(Buffer.from(`mail ${text}`)));
  assert.equal(bodyOf('n4', '0 5'), undefined);
  assert.ok(bodyOf('n4', '1 5') !== undefined && bodyOf('n3', '0 5') !== undefined);
});

void test('purging: not before the removal is committed, also when he asks', async () => {
  const world = await four();
  for (const name of ['n2', 'n3']) world.cut('n1', name);
  change(world, 'remove');
  await world.settle();
  world.host('n4').askWhetherMember([shardId(0)]);
  await world.settle();
  assert.equal(at(world, 'n4').isPurged, false);
  assert.equal(rowsOf(world, 'n4', 0), 3_500);
  for (const name of ['n2', 'n3']) world.heal('n1', name);
  await world.pass(1_000);
  assert.equal(at(world, 'n4').isPurged, true);
});

void test('purging: who was away when he was taken out asks, and goes on after a crash in the middle', async () => {
  // Small layers, so that what is to go lies in the tree.
  const world = await four({ checkpointRows: { layer: 200, slice: 50 } });
  world.crash('n4', 99);
  change(world, 'remove');
  await world.settle();
  world.start('n4');
  await world.settle();
  world.exchangeClaims();
  assert.equal(at(world, 'n4').isPurged, false, 'nobody tells him by himself');
  world.host('n4').askWhetherMember([shardId(0), shardId(1)]);
  for (let i = 0; i < 6; i++) {
    await world.turn();
    await world.commit('n4');
  }
  assert.equal(at(world, 'n4').isPurged, true);
  const left = rowsOf(world, 'n4', 0);
  assert.ok(left > 0 && left < 3_500, `${left} rows are left`);
  world.crash('n4');
  world.start('n4');
  await world.settle();
  assert.equal(at(world, 'n4').isPurged, true);
  assert.equal(rowsOf(world, 'n4', 0), 0);
  assert.equal(at(world, 'n4', 1).isPurged, false, 'still a member of the other');
});

void test('purging: it gives no vote any more, since it has forgotten what it acked', async () => {
  const world = await four();
  world.cut('n3', 'n1');
  world.cut('n3', 'n2');
  world.cut('n3', 'n4');
  world.append('n1', 0, mailOf(0, 'late'));
  change(world, 'remove');
  await world.settle();
  assert.equal(at(world, 'n4').isPurged, true);
  // n3 has the old members, and an old log. With one of the others and n4 it would have been three of four.
  world.heal('n3', 'n4');
  world.suspect('n1');
  world.framesSent = [];
  world.host('n3').campaign([shardId(0)]);
  await world.pass(2_000);
  const between = (from: string, to: string) =>
    world.framesSent.filter((sent) => sent.from === from && sent.to === to && sent.lane === 'control').length;
  assert.ok(between('n3', 'n4') > 0, 'it is asked');
  assert.equal(between('n4', 'n3'), 0);
});

void test('purging: taken in again he has all, and an old word of his removal does nothing', async () => {
  const world = await four();
  const removals: unknown[] = [];
  world.intercept(({ to, frame }) => {
    const [version, messages] = frame as [number, unknown[][]];
    const isRemoval = ([kind]: unknown[]): boolean => kind === 40;
    if (to === n4) removals.push(...messages.filter(isRemoval));
    return [version, messages.filter((message) => !isRemoval(message))];
  });
  change(world, 'remove');
  await world.settle();
  assert.equal(removals.length, 1);
  change(world, 'addLearner');
  await world.settle();
  world.intercept(undefined);
  world.deliver('n1', 'n4', [1, removals]);
  await world.pass(1_000);
  assert.equal(at(world, 'n4').isPurged, false);
  assert.equal(rowsOf(world, 'n4', 0), 3_500);
  change(world, 'remove');
  await world.settle();
  assert.equal(rowsOf(world, 'n4', 0), 0);
  change(world, 'addLearner');
  world.append('n1', 0, mailOf(0, '0 after'));
  await world.pass(4_000);
  assert.equal(at(world, 'n4').isPurged, false);
  assert.equal(at(world, 'n4').isInstalling, false);
  assert.equal(rowsOf(world, 'n4', 0), 3_505);
  assert.equal(at(world, 'n4').hash, at(world, 'n1').hash);
});

void test('purging: rows that came while the others of his shards went are not taken for gone', async () => {
  const world = new GroupsWorld({ nodes: names, shardCount: 3 });
  await world.elect('n1');
  const rowsIn = (shard: number) =>
    world.node('n4').store.range({ ...below(rowKey(['s', shard])), limit: 100_000 }).length;
  for (const [shard, count] of [1, 3_000, 30_000].entries()) {
    const row = (i: number) => ({ key: rowKey(['s', shard, i]), value: encodeRow(1, i) });
    world.append('n1', shard, { rows: Array.from({ length: count }, (_, i) => row(i)) });
  }
  await world.settle();
  const until = async (isSo: () => boolean): Promise<void> => {
    for (let round = 0; !isSo(); round++) {
      assert.ok(round < 1_000, 'it comes to that');
      await world.turn();
      for (const name of names) await world.commit(name);
    }
  };
  // The first goes in a pass alone, the others together in the next.
  for (const shard of [0, 1, 2]) change(world, 'remove', shard);
  await until(() => rowsIn(2) < 30_000);
  assert.equal(rowsIn(1), 0);
  change(world, 'addLearner', 1);
  await until(() => rowsIn(1) === 3_000);
  change(world, 'remove', 1);
  assert.ok(rowsIn(2) > 0, 'the pass is not over');
  await until(() => rowsIn(1) < 3_000);
  assert.ok(rowsIn(1) > 0);
  world.crash('n4');
  world.start('n4');
  await world.settle();
  assert.deepEqual([at(world, 'n4', 1).isPurged, rowsIn(1)], [true, 0]);
});

void test('purging: one that is a member again in the middle of its rows costs those of other shards nothing', async () => {
  const world = new GroupsWorld({ nodes: names, shardCount: 4 });
  await world.elect('n1');
  const rowsIn = (shard: number) =>
    world.node('n4').store.range({ ...below(rowKey(['s', shard])), limit: 100_000 }).length;
  for (const shard of world.shards) {
    const row = (i: number) => ({ key: rowKey(['s', shard, i]), value: encodeRow(1, i) });
    world.append('n1', shard, { rows: Array.from({ length: 3_000 }, (_, i) => row(i)) });
  }
  await world.settle();
  // The first goes in a pass alone, the others together in the next.
  for (const shard of [0, 1, 3]) change(world, 'remove', shard);
  for (let round = 0; rowsIn(1) === 3_000; round++) {
    assert.ok(round < 1_000, 'it comes to that');
    await world.turn();
    for (const name of names) await world.commit(name);
  }
  assert.ok(rowsIn(1) > 0);
  change(world, 'addLearner', 1);
  await world.settle();
  await world.pass(4_000);
  assert.deepEqual(world.shards.map(rowsIn), [0, 3_000, 3_000, 0]);
});

void test('purging: what is read of a shard is its own, also with the cursor of another', async () => {
  const world = new GroupsWorld({ nodes: ['n1'], shardCount: 4 });
  await world.settle();
  for (const shard of world.shards) world.append('n1', shard, mailOf(shard, 'a'));
  await world.settle();
  const { store } = world.node('n1');
  const keysFrom = (cursor: string | null) =>
    readKnown({ store, shardBodies: { next: () => null } }, shardId(2), cursor).rows.map(({ key }) => key);
  assert.equal(keysFrom(null).length, spaces.length);
  for (const shard of [1, 3]) {
    for (const phase of 'abi') assert.deepEqual(keysFrom(phase + rowKey(['s', shard, 'a'])), keysFrom(null));
  }
});

void test('purging: a restart does not take an old change of the members for the last one', async () => {
  const configuration = { voters: ['n1', 'n2', 'n3'].map(nodeId), learners: [], witness: null };
  const world = new GroupsWorld({ nodes: names, shardCount: 1, configuration });
  await world.elect('n1');
  change(world, 'addLearner');
  await world.settle();
  world.append('n1', 0, mailOf(0, '0 1'));
  await world.settle();
  change(world, 'remove');
  await world.settle();
  assert.equal(at(world, 'n4').isPurged, true);
  world.crash('n4');
  world.start('n4');
  assert.equal(at(world, 'n4').isPurged, true);
});

void test('a node that came back while it was no member is taken for alive when it is one again', async () => {
  const world = await four();
  world.suspect('n4');
  change(world, 'remove');
  await world.settle();
  world.lives('n4');
  change(world, 'addLearner');
  await world.settle();
  assert.equal(at(world, 'n1').followers.find(({ node }) => node === n4)?.isAlive, true);
});

void test('purging: while a node is there that would refuse such frames nothing is said, and later he asks', async () => {
  let mayTell = false;
  const world = await four({ mayTellRemoved: () => mayTell });
  change(world, 'remove');
  await world.settle();
  world.host('n4').askWhetherMember([shardId(0)]);
  await world.settle();
  assert.equal(at(world, 'n4').isPurged, false);
  mayTell = true;
  world.host('n4').askWhetherMember([shardId(0)]);
  await world.settle();
  assert.equal(at(world, 'n4').isPurged, true);
});

/** A full node that was away while the other one and the witness went on. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstHostKind, hostKinds, type WireMessage } from '../../../cluster/replication/wire/wire.ts';
import { nodeId } from '../../../runtime/base/ids.ts';
import { encodeRow } from '../../../runtime/codec/row.ts';
import { rowKey } from '../../../runtime/store/keys.ts';
import { GroupsWorld, type GroupsWorldOptions } from '../../support/groups-world.ts';

const shardCount = 4;

/** `n2` led all, and dies. On shard 0 much is written without it, on the others nothing but that `n1` leads now. */
async function withOneAway(commits: number, options: Partial<GroupsWorldOptions> = {}): Promise<GroupsWorld> {
  const configuration = { voters: ['n1', 'n2', 'w'].map(nodeId), learners: [], witness: nodeId('w') };
  const world = new GroupsWorld({ nodes: ['n1', 'n2', 'w'], shardCount, configuration, ...options });
  await world.settle();
  await world.elect('n2');
  for (const shard of world.shards) write(world, 'n2', shard, 0);
  await world.settle();
  world.crash('n2');
  world.suspect('n2');
  await world.elect('n1');
  for (let i = 0; i < commits; i++) {
    write(world, 'n1', 0, i);
    await world.settle();
    if (i % 50 === 0) await world.pass(1_000);
  }
  return world;
}

const write = (world: GroupsWorld, name: string, shard: number, i: number): unknown =>
  world.append(name, shard, { rows: [{ key: rowKey(['s', shard, i]), value: encodeRow(1, 'x'.repeat(2_000)) }] });

/** It is back until it has all. @returns shards of which it was given a copy */
async function copiedOnReturn(world: GroupsWorld): Promise<number[]> {
  world.framesSent = [];
  world.start('n2');
  world.lives('n2');
  await world.settle();
  await world.pass(3_000);
  for (const shard of world.shards) {
    const [here, there] = ['n1', 'n2'].map((name) => world.host(name).status()[shard]!);
    assert.deepEqual([there!.applied, there!.hash, there!.isInstalling], [here!.applied, here!.hash, false]);
  }
  const copy = firstHostKind + hostKinds.indexOf('copy');
  const messages = world.framesSent.flatMap(({ frame }) => (frame as readonly [number, readonly WireMessage[]])[1]);
  return [...new Set(messages.filter(([kind]) => kind === copy).map(([, shard]) => shard as number))].toSorted(
    (a, b) => a - b,
  );
}

void test('returning: whoever was away for some hundred commits reads on from the log, and no shard is copied', async () => {
  const world = await withOneAway(600);
  assert.deepEqual(await copiedOnReturn(world), []);
  for (let i = 0; i < 1_000; i++) {
    write(world, 'n1', 0, i);
    await world.settle();
    if (i % 50 === 0) await world.pass(1_000);
  }
  assert.ok(world.host('n1').status()[0]!.first > 600, 'and then the log is let go of');
});

void test('returning: when more was written than is kept, only the shard that it was written to is copied', async () => {
  const world = await withOneAway(120, { batchesKept: 4, awayBatchesKept: 12 });
  assert.ok(world.host('n1').status()[0]!.first > 10, 'the log is compacted');
  assert.deepEqual(await copiedOnReturn(world), [0]);
});

void test('returning: what many shards have for it leaves in pieces, not all in one turn', async () => {
  const configuration = { voters: ['n1', 'n2', 'w'].map(nodeId), learners: [], witness: nodeId('w') };
  const world = new GroupsWorld({ nodes: ['n1', 'n2', 'w'], shardCount: 32, configuration });
  await world.settle();
  await world.elect('n1');
  world.crash('n2');
  world.suspect('n2');
  for (const shard of world.shards) {
    const value = encodeRow(1, Buffer.alloc(600_000, shard));
    world.append('n1', shard, { rows: [{ key: rowKey(['s', shard, 'missed']), value }] });
  }
  await world.settle();
  await world.pass(2_000);
  // So that nothing of it is in memory.
  world.crash('n1');
  world.start('n1');
  world.exchangeClaims();
  await world.elect('n1');
  world.start('n2');
  world.lives('n2');
  world.framesSent = [];
  const bytesMax = await mostBytesInOneTurn(world);
  assert.ok(bytesMax > 1_000_000 && bytesMax < 10_000_000, `${bytesMax} bytes in one turn`);
});

void test('a burst of new entries does not overflow the link, and the follower gets all of them', async () => {
  const world = new GroupsWorld({ nodes: ['n1', 'n2'], shardCount: 90 });
  await world.settle();
  await world.elect('n1');
  for (const shard of world.shards) {
    const value = encodeRow(1, Buffer.alloc(600_000, shard));
    world.append('n1', shard, { rows: [{ key: rowKey(['s', shard, 'new']), value }] });
  }
  const bytesMax = await mostBytesInOneTurn(world);
  assert.ok(bytesMax > 30_000_000 && bytesMax < 36_000_000, `${bytesMax} bytes in one turn`);
});

/** Runs until `n2` has what `n1` has. Returns the most that it was sent at once. */
async function mostBytesInOneTurn(world: GroupsWorld): Promise<number> {
  let bytesMax = 0;
  for (let round = 0; round < 100; round++) {
    await world.turn();
    for (const name of world.nodes.keys()) await world.commit(name);
    const sent = world.framesSent.filter(({ to, lane }) => to === 'n2' && lane === 'log');
    bytesMax = Math.max(
      bytesMax,
      sent.reduce((sum, { bytes }) => sum + bytes, 0),
    );
    world.framesSent = [];
    world.clock.advance(20);
  }
  for (const shard of world.shards) {
    const [here, there] = ['n1', 'n2'].map((name) => world.host(name).status()[shard]!);
    assert.deepEqual([there!.applied, there!.hash], [here!.applied, here!.hash]);
  }
  return bytesMax;
}

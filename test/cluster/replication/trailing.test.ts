/** The word of what is committed costs no frame where another one comes in time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { trailMs } from '../../../cluster/replication/wire/message-sender.ts';
import { shardId } from '../../../runtime/base/ids.ts';
import { GroupsWorld } from '../../support/groups-world.ts';

/** An entry of that shard is committed at n1, and no time has passed. Of three shards the first two trail. */
async function committed(shard: number) {
  const world = new GroupsWorld({ nodes: ['n1', 'n2', 'n3'], shardCount: 3, trailing: [0, 1] });
  await world.elect('n1');
  await world.pass(1_000);
  world.framesSent = [];
  const index = world.append('n1', shard, {});
  await world.settle();
  const applied = (): string[] =>
    [...world.nodes.keys()].filter((name) => world.host(name).committedIndex(shardId(shard)) === index);
  return { world, applied };
}

void test('trailing: the leader does not wait; followers hear of it with the next append of any shard', async () => {
  const { world, applied } = await committed(0);
  assert.deepEqual(applied(), ['n1']);
  world.append('n1', 1, {});
  await world.settle();
  assert.deepEqual(applied(), ['n1', 'n2', 'n3']);
  assert.equal(world.framesSent.length, 8, 'of each entry two appends and their answers');
});

void test('trailing: where nothing else comes it leaves by itself, is answered, and all is quiet', async () => {
  const { world, applied } = await committed(0);
  await world.pass(trailMs, trailMs);
  assert.deepEqual(applied(), ['n1', 'n2', 'n3']);
  assert.equal(world.framesSent.length, 6);
  await world.pass(10_000);
  assert.equal(world.framesSent.length, 8);
});

void test('trailing: a node that stops says it first', async () => {
  const { world, applied } = await committed(0);
  world.host('n1').stop();
  await world.settle();
  assert.deepEqual(applied(), ['n1', 'n2', 'n3']);
});

void test('trailing: of other shards it is said at once', async () => {
  const { applied } = await committed(2);
  assert.deepEqual(applied(), ['n1', 'n2', 'n3']);
});

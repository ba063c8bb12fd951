/** What is rotten at a leader, and who else has it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { below, keyspace, type RowKey, rowKey } from '../../../runtime/store/keys.ts';
import { GroupsWorld } from '../../support/groups-world.ts';
import { mail, row, zero } from './copied-world.ts';

async function ledBy(name: string): Promise<GroupsWorld> {
  const world = new GroupsWorld({ nodes: ['n1', 'n2', 'n3'], shardCount: 1 });
  await world.settle();
  await world.elect(name);
  return world;
}

void test('damage: who asks twice in a turn about rotten rows is told both times that another node has them', async () => {
  const world = await ledBy('n1');
  world.append('n1', 0, { rows: [row('s', 'x', 'x')] });
  await world.settle();
  const host = world.host('n1');
  assert.deepEqual([host.damaged(zero), host.damaged(zero)], ['handedOver', 'handedOver']);
  await world.settle();
  assert.ok(!host.serves(zero));
});

void test('damage: a body of the log that is rotten at the only node that has it does not keep out who was away', async () => {
  const world = await ledBy('n1');
  world.crash('n3');
  world.suspect('n3');
  for (let i = 0; i < 20; i++) {
    const { bytes, hash, holds: held } = mail(`mail ${i}`);
    world.append('n1', 0, { rows: [row('s', i, 'x')], holds: held, bodies: [{ bytes, hash }] });
    await world.settle();
  }
  await world.pass(2_000);
  const { disk } = world.node('n1');
  const bodies = disk.range(...(Object.values(below(rowKey([keyspace.body]))) as [RowKey, RowKey]), 100, false);
  const { key } = bodies.find(({ value }) => Buffer.from(value).toString() === 'mail 7')!;
  disk.apply([{ key, value: Buffer.from('mail 8') }]);
  // It hears of nothing before the other one that has the body is dead.
  world.intercept(({ to, lane, frame }) => (to === 'n3' && lane === 'log' ? undefined : frame));
  world.start('n3');
  world.lives('n3');
  await world.settle();
  world.crash('n2');
  world.suspect('n2');
  world.intercept(undefined);
  await world.pass(700_000, 2_000);
  for (let i = 0; i < 20; i++) assert.ok(world.node('n3').store.has(row('s', i, 'x').key), `${i}`);
  assert.ok(!world.host('n3').status()[0]!.isInstalling);
  assert.ok(world.host('n1').serves(zero));
});

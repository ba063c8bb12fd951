/** Unsafe recovery: of three replicas one is left, and goes on by itself. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeId, shardId } from '../../../runtime/base/ids.ts';
import { rowKey } from '../../../runtime/store/keys.ts';
import { GroupsWorld } from '../../support/groups-world.ts';

const row = (name: string) => ({ key: rowKey(['s', 0, name]), value: Buffer.from(name) });

void test('standing alone: the one that is left serves what it had, and is still alone after a restart', async () => {
  const world = new GroupsWorld({ nodes: ['n1', 'n2', 'n3'] });
  await world.settle();
  await world.elect('n1');
  world.append('n1', 0, { rows: [row('before')] });
  await world.settle();
  for (const name of ['n1', 'n2']) {
    world.crash(name);
    world.suspect(name);
  }
  await world.elect('n3');
  assert.equal(world.host('n3').serves(shardId(0)), false, 'one of three leads nothing');
  world.host('n3').standAlone();
  await world.settle();
  for (const shard of world.shards) assert.ok(world.host('n3').serves(shardId(shard)));
  assert.ok(world.node('n3').store.has(row('before').key));
  world.append('n3', 0, { rows: [row('after')] });
  await world.settle();
  world.crash('n3');
  world.start('n3');
  await world.settle();
  const [group] = world.host('n3').status();
  assert.deepEqual([group!.configuration.voters, group!.isServed], [[nodeId('n3')], true]);
  const { term } = group!;
  world.host('n3').standAlone();
  await world.settle();
  assert.equal(world.host('n3').status()[0]!.term, term, 'once is enough');
  assert.ok(world.node('n3').store.has(row('after').key));
});

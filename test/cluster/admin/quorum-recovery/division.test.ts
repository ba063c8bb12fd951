/** Two of five nodes are left: each shard goes on from the best copy, wherever that is. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { takeShare } from '../../../../cluster/admin/quorum-recovery/apply-promotion.ts';
import { type Division, divisionOf } from '../../../../cluster/admin/quorum-recovery/division.ts';
import { copiesOf, withChannels } from '../../../../cluster/admin/quorum-recovery/holdings.ts';
import { nodeId, shardId } from '../../../../runtime/base/ids.ts';
import { decodeRow, encodeRow } from '../../../../runtime/codec/row.ts';
import { below, type KeyPart, keyspace, rowKey } from '../../../../runtime/store/keys.ts';
import { GroupsWorld } from '../../../support/groups-world.ts';

const left = ['n1', 'n2'];
/** The last is the cluster's own. */
const voters = ['n1 n2 n3', 'n1 n3 n4', 'n3 n4 n5', 'n1 n2 n3'];
const { state, outboxHead, inbox } = keyspace;

const row = (key: readonly KeyPart[], value = 1) => ({ key: rowKey(key), value: encodeRow(1, value) });

function valueAt(world: GroupsWorld, name: string, key: readonly KeyPart[]): unknown {
  const found = world.node(name).store.get(rowKey(key));
  return found === undefined ? null : decodeRow(found).value;
}

/** Of shard 0, n1 has a long log that nobody took, and n2 a newer one whose end is not known to be committed. Nobody has shard 2. */
async function afterTheLoss(): Promise<{ world: GroupsWorld; division: Division }> {
  const configurations = new Map(
    voters.map((names, shard) => [shard, { voters: names.split(' ').map(nodeId), learners: [], witness: null }]),
  );
  const world = new GroupsWorld({ nodes: [...left, 'n3', 'n4', 'n5'], shardCount: 4, configurations });
  await world.elect('n1', [0, 1, 3]);
  world.append('n1', 0, { rows: [row([state, 0, 'old'])] });
  world.append('n1', 1, { rows: [row([inbox, 1, 0], 3), row([inbox, 1, 2], 5), row([outboxHead, 1, 0], 4)] });
  await world.settle();
  for (const other of ['n2', 'n3']) world.cut('n1', other);
  for (let count = 0; count < 20; count++) world.append('n1', 0, { rows: [row([state, 0, 'stale'])] });
  await world.elect('n2', [0]);
  for (const name of ['n3', 'n4', 'n5']) world.crash(name);
  world.append('n2', 0, { rows: [row([state, 0, 'newest']), row([outboxHead, 0, 1], 7)] });
  for (const name of left) world.host(name).halt();
  await world.settle();
  return { world, division: divided(world, left) };
}

function divided(world: GroupsWorld, names: readonly string[]): Division {
  const all = names.map((name) => {
    const { id, host, store } = world.node(name);
    const copies = withChannels(copiesOf({ self: id, host, isAlive: () => false }), host, store);
    return { node: id, fellows: [], isHalted: true, copies };
  });
  return divisionOf(all);
}

/** After a kill. @returns whether it came to its end with so many writes */
async function carryOut(world: GroupsWorld, name: string, division: Division, writes = 500): Promise<boolean> {
  world.crash(name);
  world.start(name);
  const { id, host, store } = world.node(name);
  const ended: string[] = [];
  void takeShare({ host, store, shardCount: 3, clock: world.clock, kinds: [] }, id, division).then(() =>
    ended.push(id),
  );
  for (let count = 0; count < writes && ended.length === 0; count++) {
    await world.turn();
    await world.commit(name);
  }
  world.requireSound();
  return ended.length > 0;
}

void test('promotion: a halted node serves nothing, and its logs stay as it has told them', async () => {
  const { world } = await afterTheLoss();
  const logs = () =>
    left.flatMap((name) =>
      world
        .host(name)
        .status()
        .map(({ last, term }) => [last, term]),
    );
  const before = logs();
  world.heal('n1', 'n2');
  await world.elect('n2');
  await world.pass(2_000);
  assert.deepEqual(logs(), before);
  assert.ok(left.every((name) => world.shards.every((shard) => !world.host(name).serves(shardId(shard)))));
});

void test('promotion: killed after any write, the sources end with the best copies and channels that fit, and give them to the others', async () => {
  for (let writes = 0, isUncut = false; !isUncut; writes++) {
    const { world, division } = await afterTheLoss();
    isUncut = true;
    for (const name of left) {
      if (await carryOut(world, name, division, writes)) continue;
      isUncut = false;
      assert.ok(await carryOut(world, name, division));
    }
    for (const name of left) {
      world.crash(name);
      world.start(name);
    }
    world.heal('n1', 'n2');
    await world.settle();
    const served = left.map((name) => world.shards.filter((shard) => world.host(name).serves(shardId(shard))));
    assert.deepEqual(served, [[1, 2, 3], [0]]);
    for (const [shard, { node }] of division.sources.entries()) {
      const change = { kind: 'addLearner', node: nodeId(node === 'n1' ? 'n2' : 'n1') } as const;
      world.host(node).changeConfiguration(shardId(shard), change, (refused) => assert.equal(refused, null));
    }
    await world.pass(3_000);
    for (const name of left) {
      const rows = ['old', 'newest', 'stale'].map((each) => valueAt(world, name, [state, 0, each]));
      assert.deepEqual(rows, [1, 1, null], `${name}, killed after ${writes} writes`);
      const ends = (source: number, target: number): unknown[] => [
        valueAt(world, name, [outboxHead, source, target]),
        valueAt(world, name, [inbox, target, source]),
      ];
      assert.deepEqual([...ends(0, 1), ...ends(1, 0), ...ends(2, 1)], [7, 7, 4, 4, 5, 5]);
    }
  }
});

void test('promotion: a shard that begins empty keeps no row of what its source had of it', async () => {
  const { world, division } = await afterTheLoss();
  const sources = division.sources.with(0, { ...division.sources[0]!, isEmpty: true });
  assert.ok(await carryOut(world, 'n2', { ...division, sources }));
  assert.deepEqual([world.host('n2').serves(shardId(0)), valueAt(world, 'n2', [state, 0, 'old'])], [true, null]);
});

void test('promotion: a last copy with a rotten entry goes on with all that lies before it', async () => {
  const { world } = await afterTheLoss();
  world.crash('n2');
  const { disk } = world.node('n2');
  const { start, end } = below(rowKey([keyspace.log]));
  const found = disk.range(start, end, 1_000, true).find(({ value }) => Buffer.from(value).includes('newest'))!;
  disk.apply([{ key: found.key, value: found.value.with(found.value.length - 1, found.value.at(-1)! ^ 1) }]);
  world.start('n2');
  assert.notEqual(world.host('n2').status()[0]!.damagedFrom, null);
  assert.ok(await carryOut(world, 'n2', divided(world, ['n2'])));
  world.crash('n2');
  world.start('n2');
  await world.settle();
  const rows = ['old', 'newest'].map((each) => valueAt(world, 'n2', [state, 0, each]));
  assert.deepEqual([world.host('n2').serves(shardId(0)), ...rows], [true, 1, null]);
});

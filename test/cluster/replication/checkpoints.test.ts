/** Slices of checkpoints beside the batches: what each waits for, also when the tree is slow or hangs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeId, shardId } from '../../../runtime/base/ids.ts';
import { below, keyspace, rowKey } from '../../../runtime/store/keys.ts';
import { GroupsWorld } from '../../support/groups-world.ts';

const zero = shardId(0);
const rows = { layer: 40, slice: 4 };

function rowsOf(batch: number, count: number) {
  return Array.from({ length: count }, (_, i) => ({ key: rowKey(['s', 0, `${batch}-${i}`]), value: Buffer.from('x') }));
}

/** A lone node whose tree hangs. */
async function withHungTree() {
  const world = new GroupsWorld({ nodes: ['n1'], shardCount: 1, checkpointRows: rows });
  await world.settle();
  const node = world.node('n1');
  node.holdsSlices = true;
  let batches = 0;
  const append = (count: number) => world.append('n1', 0, { rows: rowsOf(batches++, count) });
  /** All batches that may be written are. */
  const settleLog = async () => {
    await world.turn();
    while (node.releases.length > 0) {
      await world.commit('n1');
      await world.turn();
    }
  };
  const fill = async () => {
    while (node.slices.length === 0 || node.store.activeRows < 2 * rows.layer) {
      append(10);
      await settleLog();
      assert.ok(batches < 100, 'a full layer is sealed, and its first slice is on its way');
    }
  };
  const letSliceGo = async () => {
    node.slices.shift()?.();
    for (let i = 0; i < 6; i++) await Promise.resolve();
  };
  return { world, node, append, settleLog, fill, letSliceGo };
}

void test('checkpoints: batches wait for a tree that hangs, however long, and go on when it does', async () => {
  const { world, node, append, settleLog, fill, letSliceGo } = await withHungTree();
  await fill();
  const before = node.transactions;
  append(10);
  await settleLog();
  world.clock.advance(300);
  await world.turn();
  for (let i = 0; i < 50; i++) {
    append(10);
    await settleLog();
  }
  assert.equal(node.transactions, before, 'rest is no reason to write the next batch');
  assert.ok(node.store.activeRows <= 2 * rows.layer);
  assert.ok(node.host.writingMs >= 300, 'liveness hears of it');
  node.holdsSlices = false;
  while (node.slices.length > 0) await letSliceGo();
  await world.settle();
  assert.ok(node.transactions > before);
  assert.equal(node.host.writingMs, 0);
});

void test('checkpoints: layers are bounded when each batch brings more rows than a slice takes away', async () => {
  const { node, append, settleLog, letSliceGo } = await withHungTree();
  for (let i = 0; i < 400; i++) {
    append(rows.layer);
    await settleLog();
    assert.ok(node.store.activeRows <= 3 * rows.layer, `${node.store.activeRows} rows after ${i} batches`);
    await letSliceGo();
  }
});

void test('checkpoints: a slice waits for the batch that says its rows applied', async () => {
  const { world, node, append } = await withHungTree();
  append(rows.layer);
  await world.turn();
  await world.commit('n1');
  assert.ok(node.store.isCheckpointing, 'sealed when its rows came into the layer');
  assert.equal(node.slices.length, 0, 'no batch says so yet');
  append(1);
  await world.turn();
  assert.deepEqual([node.releases.length, node.slices.length], [1, 0], 'the batch that does is on its way');
  await world.commit('n1');
  await world.turn();
  assert.equal(node.slices.length, 1);
});

void test('checkpoints: a witness, whose entries bring no rows, lets go of old batches too', async () => {
  const configuration = { voters: ['n1', 'n2', 'w'].map(nodeId), learners: [], witness: nodeId('w') };
  const world = new GroupsWorld({ nodes: ['n1', 'n2', 'w'], shardCount: 1, configuration, batchesKept: 4 });
  await world.settle();
  await world.elect('n1');
  for (let i = 0; i < 100; i++) {
    world.append('n1', 0, { rows: rowsOf(i, 1) });
    await world.settle();
    if (i % 10 === 0) await world.pass(1_000);
  }
  await world.pass(1_000);
  assert.equal(world.host('w').lastIndex(zero), 101);
  const { start, end } = below(rowKey([keyspace.log]));
  const kept = world.node('w').disk.range(start, end, 10_000, false).length / 2;
  assert.ok(kept < 40, `${kept} batches are kept`);
});

void test('checkpoints: what a start has to replay is bounded, though no life is long or idle enough for one at the usual pace', async () => {
  const world = new GroupsWorld({ nodes: ['n1'], shardCount: 1, checkpointRows: rows });
  for (let life = 0; life < 30; life++) {
    await world.settle();
    for (const half of [0, 1]) {
      world.append('n1', 0, { rows: rowsOf(2 * life + half, 10) });
      await world.settle();
    }
    world.crash('n1');
    world.start('n1');
    const { activeRows } = world.node('n1').store;
    assert.ok(activeRows <= 3 * rows.layer, `${activeRows} rows after life ${life}`);
  }
  // The last entry is applied when Raft has committed it again.
  await world.settle();
  const { store } = world.node('n1');
  for (let batch = 0; batch < 60; batch++) {
    for (const { key } of rowsOf(batch, 10)) assert.ok(store.has(key), `batch ${batch}`);
  }
});

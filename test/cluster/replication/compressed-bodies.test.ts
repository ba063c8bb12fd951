/** A body that a worker has compressed, on its way from the leader to the stores of all replicas. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BodyAttachment } from '../../../runtime/actor/actor.ts';
import { hashBody } from '../../../runtime/store/body-hash.ts';
import { readBody } from '../../../runtime/store/body-rows.ts';
import { chunkCodec, decompressChunk } from '../../../runtime/store/compression/chunk-codec.ts';
import { compressBody } from '../../../runtime/store/compression/compressed-body.ts';
import { originalRows, rowCodec } from '../../../runtime/store/compression/compressed-rows.ts';
import { keyspace, rowKey } from '../../../runtime/store/keys.ts';
import type { StoreOp } from '../../../runtime/store/store.ts';
import { GroupsWorld } from '../../support/groups-world.ts';

const names = ['n1', 'n2', 'n3'];
/** It has two chunks. */
const original = Buffer.alloc(100_000, 'A line of a message.\r\n');
const body: BodyAttachment = compressBody({ bytes: original, ...hashBody(original) })!;
const holds = [{ hash: body.hash, owner: [0, 'mailbox', 'm', '1:1'], held: true }];

/** The stores of n1 and n2 take compressed chunks. That of n3 does not, as with `store.compression=false`. */
async function ledByN1(bodyInlineBytesMax?: number) {
  const world = new GroupsWorld({
    nodes: names,
    limits: bodyInlineBytesMax === undefined ? {} : { bodyInlineBytesMax },
  });
  const compressedChunks: Record<string, number> = {};
  const compressedRows: Record<string, number> = {};
  for (const name of names) {
    const { tree } = world.node(name);
    const writeApart = tree.writeApart.bind(tree);
    tree.writeApart = (ops) => {
      compressedRows[name] = (compressedRows[name] ?? 0) + ops.filter(({ codec }) => codec === rowCodec).length;
      return writeApart(originalRows(ops));
    };
    const write = tree.write.bind(tree);
    const decompressed = (op: StoreOp): StoreOp => {
      if (op.codec !== chunkCodec) return op;
      compressedChunks[name] = (compressedChunks[name] ?? 0) + 1;
      return { key: op.key, value: decompressChunk(op.value!)! };
    };
    tree.write = (ops) => write(ops.map(decompressed));
    Object.assign(tree, { takesCompressed: () => name !== 'n3' });
  }

  await world.settle();
  await world.elect('n1');
  world.framesSent = [];
  return { world, compressedChunks, compressedRows };
}

function assertStored(world: GroupsWorld): void {
  for (const name of names) assert.ok(original.equals(readBody(world.node(name).store, body.hash)!), name);
}

const bytesSentTo = (world: GroupsWorld, name: string): number =>
  world.framesSent.reduce((sum, { to, bytes }) => sum + (to === name ? bytes : 0), 0);

void test('compressed bodies: one travels in that form, and each store gets the form that it takes', async () => {
  const { world, compressedChunks } = await ledByN1();
  world.append('n1', 0, { holds, bodies: [body] });
  assert.ok(world.host('n1').pendingBytes >= original.length, 'the backlog counts the original size');
  await world.settle();

  assertStored(world);
  assert.deepEqual(compressedChunks, { n1: 2, n2: 2 });
  for (const name of ['n2', 'n3']) assert.ok(bytesSentTo(world, name) < original.length / 10, name);
});

const rowOf = (name: string, fill = name) => ({
  key: rowKey([keyspace.state, 0, name]),
  value: Buffer.alloc(2_000, `The row ${fill}. `),
});

function assertRows(world: GroupsWorld, rows: readonly StoreOp[]): void {
  for (const name of names) {
    const stored = rows.map(({ key }) => ({ key, value: Buffer.from(world.node(name).store.get(key)!) }));
    assert.deepEqual(stored, rows, name);
  }
}

void test('compressed rows: the leader compresses the new rows of a delivery, and all replicas read the originals', async () => {
  const { world, compressedRows } = await ledByN1();
  world.append('n1', 0, { rows: [rowOf('head'), rowOf('overwritten')] });
  await world.settle();
  const rows = [rowOf('head', 'changed'), rowOf('message'), rowOf('event')];
  world.append('n1', 0, { rows: [...rows, rowOf('flagged')], holds, bodies: [body] });
  world.append('n1', 0, { rows: [rowOf('flagged', 'again')] });
  await world.settle();
  rows.push(rowOf('flagged', 'again'));
  assertRows(world, rows);

  await world.pass(1_000);
  assertRows(world, rows);
  assert.deepEqual(compressedRows, { n1: 2, n2: 2, n3: 0 });
});

void test('compressed rows: a restart replays them from the log', async () => {
  const { world } = await ledByN1();
  const rows = [rowOf('message')];
  world.append('n1', 0, { rows, holds, bodies: [body] });
  await world.settle();
  world.append('n1', 0, { rows: [rowOf('later')] });
  await world.settle();

  for (const name of names) world.crash(name);
  for (const name of names) world.start(name);
  await world.settle();
  await world.elect('n1');
  assertRows(world, rows);
});

for (const keptBy of ['n2', 'n3']) {
  void test(`compressed bodies: ${keptBy} stores the one that it kept, though the leader has the original`, async () => {
    const { world } = await ledByN1();
    world.node(keptBy).keptBodies.set(body.hash, body);
    world.append('n1', 0, { holds, bodies: [{ hash: body.hash, bytes: original, keptBy }] });
    await world.settle();

    assertStored(world);
    assert.ok(bytesSentTo(world, keptBy) < original.length / 10);
  });
}

for (const source of ['the entry', 'its store']) {
  void test(`compressed bodies: the leader serves a fetch from ${source} in the original form`, async () => {
    const { world, compressedChunks } = await ledByN1(body.bytes.length - 1);
    world.append('n1', 0, { holds, bodies: [body] });
    if (source === 'its store') {
      await world.turn();
      await world.commit('n1');
    } else {
      for (let turns = 0; turns < 10; turns++) await world.turn();
      assert.ok(bytesSentTo(world, 'n2') > original.length, 'it is served before the write ends');
    }
    await world.settle();

    assertStored(world);
    assert.deepEqual(compressedChunks, { n1: 2 });
  });
}

const corruptions: Record<string, BodyAttachment> = {
  'a changed chunk header': { ...body, bytes: body.bytes.map((byte, at) => (at === 4 ? byte ^ 1 : byte)) },
  'another hash': { ...body, hash: hashBody(Buffer.from('another')).hash },
  'no checksum': { ...body, checksum: null },
};
for (const [name, corrupt] of Object.entries(corruptions)) {
  void test(`compressed bodies: a follower rejects one with ${name}`, async () => {
    const { world } = await ledByN1();
    world.append('n1', 0, { bodies: [corrupt] });
    // `settle` would throw on a rejected frame.
    for (let turns = 0; turns < 4; turns++) await world.turn();

    for (const follower of [world.node('n2'), world.node('n3')]) {
      assert.ok(!follower.bodies.has(corrupt.hash), 'the follower stored a corrupt body');
      assert.match(String(follower.refusedFrames[0]), /does not match its hash/);
      assert.deepEqual(follower.fatals, []);
    }
  });
}

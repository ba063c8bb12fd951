/** Two nodes with mail and a witness that has none. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import { kindNumber } from '../../../cluster/replication/log/batch.ts';
import { decodeEntries } from '../../../cluster/replication/wire/entry-packing.ts';
import type { ConfigurationChange } from '../../../cluster/raft/protocol.ts';
import type { WireEntry } from '../../../cluster/replication/wire/wire.ts';
import { logIndex, nodeId, shardId, term } from '../../../runtime/base/ids.ts';
import { pack } from '../../../runtime/codec/codec.ts';
import { bodyHash } from '../../../runtime/store/body-hash.ts';
import { below, keyspace, rowKey } from '../../../runtime/store/keys.ts';
import { GroupsWorld } from '../../support/groups-world.ts';

const zero = shardId(0);
const row = (name: string) => ({ key: rowKey(['s', 0, name]), value: Buffer.from(name) });

async function withWitness(): Promise<GroupsWorld> {
  const configuration = { voters: ['n1', 'n2', 'w'].map(nodeId), learners: [], witness: nodeId('w') };
  const world = new GroupsWorld({ nodes: ['n1', 'n2', 'w'], shardCount: 1, configuration });
  await world.settle();
  await world.elect('n1');
  return world;
}

const append = (world: GroupsWorld, name: string, text: string) => {
  const bytes = Buffer.from(text);
  const hash = bodyHash(bytes);
  const holds = [{ hash, owner: [0, 'mailbox', 'm', text], held: true }];
  return world.append(name, 0, { rows: [row(text)], holds, bodies: [{ hash, bytes }] });
};

void test('witness: it keeps positions and no mail, also on its disk', async () => {
  const world = await withWitness();
  append(world, 'n1', 'a secret mail');
  await world.settle();
  await world.pass(1_000);
  const [state] = world.host('w').status();
  assert.equal(state!.last, 2);
  const { disk, store } = world.node('w');
  assert.ok(!store.has(row('a secret mail').key));
  for (const space of Object.values(keyspace)) {
    const { start, end } = below(rowKey([space]));
    for (const { value } of disk.range(start, end, 1_000, false)) {
      assert.ok(!Buffer.from(value).includes('a secret mail'), `nothing of it below ${space}`);
    }
  }
  const frames = world.framesSent.filter(({ to }) => to === 'w').map(({ frame }) => Buffer.from(pack(frame)));
  assert.ok(frames.length > 0);
  assert.ok(!frames.some((bytes) => bytes.includes('a secret mail')), 'nor on the wire');
});

void test('witness: with it the survivor of two serves, alone and after a restart of both', async () => {
  const world = await withWitness();
  append(world, 'n1', 'before');
  await world.settle();
  world.crash('n1');
  world.suspect('n1');
  await world.elect('n2');
  assert.ok(world.host('n2').serves(zero));
  append(world, 'n2', 'alone');
  await world.settle();
  assert.ok(world.node('n2').store.has(row('alone').key), 'committed with the witness');
  for (const name of ['n2', 'w']) {
    world.crash(name);
    world.start(name);
  }
  world.suspect('n1');
  await world.elect('n2');
  assert.ok(world.host('n2').serves(zero));
  world.start('n1');
  world.lives('n1');
  await world.settle();
  await world.pass(1_000);
  assert.ok(world.node('n1').store.has(row('alone').key));
  world.host('w').campaign([zero]);
  await world.settle();
  assert.equal(world.host('w').status()[0]!.role, 'follower', 'it never campaigns');
});

void test('witness: while both live, it hears of an entry only when the other has it', async () => {
  const world = await withWitness();
  world.framesSent = [];
  append(world, 'n1', 'a');
  await world.commit('n1');
  for (let i = 0; i < 3; i++) await world.turn();
  assert.equal(world.framesSent.filter(({ to }) => to === 'w').length, 0);
  await world.settle();
  assert.equal(world.host('w').lastIndex(zero), 2);
});

void test('witness: it takes entries without what they hold from the one on that makes it one, and not before', () => {
  const start = { index: logIndex(0), term: term(0) };
  const configuration = { voters: ['n1', 'n2', 'w'].map(nodeId), learners: [], witness: nodeId('w') };
  const data: WireEntry = [1, kindNumber('data'), 10, 1, 0, [], null, null, []];
  const change: WireEntry = [1, kindNumber('configuration'), 0, 1, 0, [], null, configuration, []];
  const reader = (name: string) => ({ self: nodeId(name), keepsPositions: false });
  const kinds = decodeEntries(start, [change, data], reader('w'), false).map(({ kind }) => kind);
  assert.deepEqual(kinds, ['configuration', 'data']);
  // A learner that lost that entry in a crash needs what those before it hold.
  assert.throws(() => decodeEntries(start, [data, change], reader('w'), false), { code: 'frameRefused' });
  assert.throws(() => decodeEntries(start, [change, data], reader('n2'), false), { code: 'frameRefused' });
});

void test('witness: a msg behind what is here may hold nothing: a learner that lags does not know yet that it is the witness', async () => {
  const world = await withWitness();
  append(world, 'n1', 'a');
  await world.settle();
  const [state] = world.host('n2').status();
  const { term: at, last } = state!;
  const data: WireEntry = [at, kindNumber('data'), 10, 1, 0, [], null, null, []];
  const send = (previous: number, of: number) =>
    world.deliver('n1', 'n2', [1, [[0, 0, at, previous, of, last, [data]]]]);
  send(last + 9, at);
  assert.deepEqual(world.node('n2').refusedFrames, []);
  await world.settle();
  assert.equal(world.host('n2').lastIndex(zero), last, 'nothing of it was taken');
  send(last, at);
  assert.equal(world.node('n2').refusedFrames.length, 1, 'who has what stands before it knows what it is');
  world.node('n2').refusedFrames.length = 0;
});

void test('witness: the entry that makes it one may wait for a body while others come behind it', async () => {
  const world = await withWitness();
  const [state] = world.host('n2').status();
  const { term: at, last } = state!;
  const lacking = bodyHash(Buffer.from('not here'));
  const packed = pack([[], []]);
  const named: WireEntry = [at, kindNumber('data'), 10, 1, crc32(packed), [lacking], packed, null, []];
  const configuration = { voters: ['n1', 'n2', 'w'].map(nodeId), learners: [], witness: nodeId('n2') };
  const change: WireEntry = [at, kindNumber('configuration'), 0, 1, 0, [], null, configuration, []];
  const data: WireEntry = [at, kindNumber('data'), 10, 2, 0, [], null, null, []];
  world.deliver('n1', 'n2', [1, [[0, 0, at, last, at, last, [named, change]]]]);
  world.deliver('n1', 'n2', [1, [[0, 0, at, last + 2, at, last, [data]]]]);
  assert.deepEqual(world.node('n2').refusedFrames, []);
});

/** `w` is to be the witness of two that have a long history and whose log is compacted. */
async function withNewcomer(): Promise<GroupsWorld> {
  const configuration = { voters: ['n1', 'n2'].map(nodeId), learners: [], witness: null };
  const nodes = ['n1', 'n2', 'w'];
  const world = new GroupsWorld({ nodes, witnesses: ['w'], shardCount: 1, configuration, batchesKept: 4 });
  await world.settle();
  await world.elect('n1');
  for (let i = 0; i < 120; i++) {
    world.append('n1', 0, { rows: [{ key: row(`mail ${i}`).key, value: Buffer.alloc(2_000) }] });
    append(world, 'n1', `body ${i}`);
    if (i % 4 === 0) await world.settle();
    if (i % 20 === 0) await world.pass(1_000);
  }
  await world.pass(1_000);
  return world;
}

const change = (world: GroupsWorld, of: ConfigurationChange): string | null => {
  let reason: string | null = null;
  world.host('n1').changeConfiguration(zero, of, (refused) => (reason = refused?.reason ?? null));
  return reason;
};

void test('witness: one that comes later takes the place of the log and no row, and never counts before it is the witness', async () => {
  const world = await withNewcomer();
  assert.ok(world.host('n1').status()[0]!.first > 10, 'the log is compacted');
  const w = nodeId('w');
  assert.equal(change(world, { kind: 'addLearner', node: w }), null);
  await world.settle();
  append(world, 'n1', 'while it learns');
  await world.settle();
  await world.pass(2_000);
  const [learner] = world.host('w').status();
  assert.equal(learner!.isInstalling, false);
  assert.equal(learner!.applied, world.host('n1').status()[0]!.committed);
  assert.equal(change(world, { kind: 'promote', node: w, isWitness: true }), null);
  append(world, 'n1', 'while it votes');
  await world.settle();
  await world.pass(1_000);
  const { disk } = world.node('w');
  for (const space of [keyspace.state, keyspace.body, keyspace.bodyReference]) {
    const { start, end } = below(rowKey([space]));
    assert.equal(disk.range(start, end, 10, false).length, 0, `nothing below ${space}`);
  }
  world.crash('n1');
  world.crash('w');
  world.start('w');
  world.suspect('n1');
  await world.elect('n2');
  assert.ok(world.host('n2').serves(zero));
});

void test('witness: under load a learner never has only what both have, so it is held back until it can be the witness', async () => {
  const world = await withNewcomer();
  const w = nodeId('w');
  change(world, { kind: 'addLearner', node: w });
  await world.settle();
  await world.pass(2_000);
  const refusals: (string | null)[] = [];
  for (let i = 0; i < 60 && refusals.at(-1) !== null; i++) {
    // There is always one on its way to the other.
    append(world, 'n1', `load ${i}`);
    refusals.push(change(world, { kind: 'promote', node: w, isWitness: true }));
    await world.turn();
    for (const name of ['n1', 'n2', 'w']) await world.commit(name);
  }
  assert.equal(refusals[0], 'notCaughtUp');
  assert.equal(refusals.at(-1), null);
});

void test('witness: who keeps positions alone stops rather than count as a copy', async () => {
  const world = await withNewcomer();
  const w = nodeId('w');
  change(world, { kind: 'addLearner', node: w });
  await world.pass(2_000);
  change(world, { kind: 'promote', node: w, isWitness: false });
  await world.turn();
  await world.turn();
  const [error] = world.node('w').fatals.splice(0);
  assert.match(String(error), /never counts as a full replica/);
});

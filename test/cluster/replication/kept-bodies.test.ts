/** A replica that gets a snapshot keeps the bodies that it has, and older releases understand the transfer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeId } from '../../../runtime/base/ids.ts';
import { bodyInfo, bodyKey, readBody } from '../../../runtime/store/body-rows.ts';
import { below, keyspace, rowKey } from '../../../runtime/store/keys.ts';
import { GroupsWorld, type GroupsWorldOptions } from '../../support/groups-world.ts';
import { mail, row, sameAs, zero } from './copied-world.ts';

type Frame = [version: number, messages: unknown[][]];
const kinds = { bodiesWanted: 32, bodies: 33, copyWanted: 34, copy: 35 } as const;
const messages = (name: string, count: number) => Array.from({ length: count }, (_, i) => mail(`${name} ${i}`));
const old = messages('old', 20);
const missed = messages('missed', 250);

/** n3 has `old`. While it is down, the first of them is deleted, `missed` arrives, and the log is compacted. */
async function away(options: Partial<GroupsWorldOptions> = {}): Promise<GroupsWorld> {
  const world = new GroupsWorld({ nodes: ['n1', 'n2', 'n3'], shardCount: 1, batchesKept: 4, ...options });
  await world.elect('n1');
  world.append('n1', 0, { holds: old.flatMap(({ holds }) => holds), bodies: old });
  await world.pass(1_000);
  world.crash('n3');
  world.suspect('n3');

  world.append('n1', 0, { holds: [{ ...old[0]!.holds[0]!, held: false }] });
  world.append('n1', 0, { holds: missed.flatMap(({ holds }) => holds), bodies: missed });
  for (let i = 0; i < 30; i++) {
    world.append('n1', 0, { rows: [row('s', i, 'x')] });
    await world.pass(500, 250);
  }
  world.framesSent = [];
  return world;
}

async function comeBack(world: GroupsWorld): Promise<void> {
  world.start('n3');
  world.lives('n3');
  await world.pass(20_000, 500);
}

function drop(world: GroupsWorld, kind: number): void {
  world.intercept(({ frame }) => [1, (frame as Frame)[1].filter(([each]) => each !== kind)]);
}

const sent = (world: GroupsWorld, kind: number): unknown[][] =>
  world.framesSent.flatMap(({ frame }) => (frame as Frame)[1]).filter(([each]) => each === kind);

const fetched = (world: GroupsWorld): Set<string> =>
  new Set(sent(world, kinds.bodiesWanted).flatMap(([, , wanted]) => (wanted as [string][]).map(([hash]) => hash)));

function assertComplete(world: GroupsWorld): void {
  const { store } = world.node('n3');
  const count = (space: string): number => store.range({ ...below(rowKey([space])), limit: 1_000 }).length;
  const kept = [...old.slice(1), ...missed];
  assert.ok(!world.host('n3').statusOf(zero).isInstalling);
  for (const { hash, bytes } of kept)
    assert.ok(bytes.equals(readBody(store, hash) ?? Buffer.alloc(0)), 'a body is lost');
  assert.deepEqual(
    [keyspace.body, keyspace.bodyGarbage, keyspace.staged].map(count),
    [kept.length, 0, 0],
    'rows have leaked',
  );
  sameAs(world, 'n3', 'n1');
}

void test('a returning node fetches only the bodies that it lacks, also after a crash, and frees the deleted ones', async () => {
  const world = await away();
  drop(world, kinds.copy);
  await comeBack(world);
  world.crash('n3');
  await comeBack(world);
  assert.ok(world.host('n3').statusOf(zero).isInstalling);

  world.intercept(undefined);
  await world.pass(20_000, 500);
  assertComplete(world);
  assert.equal(fetched(world).size, missed.length, 'kept bodies were fetched');
});

void test('old bodies are freed if space runs short while their part waits, and are then fetched', async () => {
  let isLow = false;
  const world = await away({ isRoomLow: () => isLow });
  drop(world, kinds.bodies);
  await comeBack(world);
  assert.equal(sent(world, kinds.copyWanted).length, 1, 'one request brings several parts');
  assert.equal(fetched(world).size, missed.length, 'the bodies of all parts are requested at once');

  isLow = true;
  world.append('n1', 0, {});
  await world.pass(20_000, 500);
  assert.ok(!world.node('n3').bodies.has(old[1]!.hash), 'space is not freed');

  isLow = false;
  world.intercept(undefined);
  world.heal('n1', 'n3');
  await world.pass(20_000, 500);
  assertComplete(world);
});

void test('a snapshot that is stuck does not keep deleted bodies permanently', async () => {
  const world = await away();
  drop(world, kinds.copy);
  await comeBack(world);
  await world.pass(620_000, 5_000);
  assert.ok(!world.node('n3').bodies.has(old[0]!.hash));
});

void test('a discarded replica checks its bodies, and replaces a corrupt one', async () => {
  const world = await away();
  await comeBack(world);
  const { disk, store, host } = world.node('n3');
  const { hash } = old[5]!;
  disk.apply([{ key: bodyKey(bodyInfo(store, hash)!.number, 0), value: Buffer.from('old 6') }]);
  world.framesSent = [];

  host.discard([zero]);
  host.claimed(nodeId('n1'), [[zero, host.term(zero)]]);
  await world.pass(20_000, 500);
  assertComplete(world);
  assert.deepEqual([...fetched(world)], [hash]);
});

void test('a kept body in a page that LMDB cannot read does not stop the snapshot', async (t) => {
  const world = await away();
  await comeBack(world);
  const { disk, store, host } = world.node('n3');
  const unreadable = bodyKey(bodyInfo(store, old[5]!.hash)!.number, 0);
  const get = disk.get.bind(disk);
  const reads = t.mock.method(disk, 'get', (key) => (key === unreadable ? assert.fail('MDB_CORRUPTED') : get(key)));

  host.discard([zero]);
  host.claimed(nodeId('n1'), [[zero, host.term(zero)]]);
  await world.pass(20_000, 500);
  assert.ok(reads.mock.calls.some(({ error }) => error !== undefined));
  reads.mock.restore();
  assertComplete(world);
});

void test('the parts after a lost one are ignored, and requested again', async () => {
  const world = await away();
  let parts = 0;
  world.intercept(({ frame }) => [1, (frame as Frame)[1].filter(([kind]) => kind !== kinds.copy || ++parts !== 2)]);
  await comeBack(world);
  assertComplete(world);
});

void test('a snapshot completes without the fields that release 0.2.0 lacks', async () => {
  const world = await away();
  const lengths = new Map<unknown, number>([
    [kinds.bodiesWanted, 3],
    [kinds.bodies, 3],
    [kinds.copyWanted, 4],
    [kinds.copy, 7],
  ]);
  world.intercept(({ frame }) => [1, (frame as Frame)[1].map((fields) => fields.slice(0, lengths.get(fields[0])))]);
  await comeBack(world);
  assertComplete(world);
  assert.equal(sent(world, kinds.copy).length, sent(world, kinds.copyWanted).length);
});

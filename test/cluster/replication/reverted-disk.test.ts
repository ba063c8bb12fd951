import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorData } from '../../../runtime/base/errors.ts';
import {
  encodeRaft,
  frameVersion,
  firstHostKind,
  hostKinds,
  type WireMessage,
} from '../../../cluster/replication/wire/wire.ts';
import { GroupsWorld } from '../../support/groups-world.ts';
import { row, zero } from './copied-world.ts';

/** n1 commits entries, and n2 then returns from a copy of its disk that lacks them. */
async function reverted(down: readonly string[]): Promise<GroupsWorld> {
  const world = new GroupsWorld({ nodes: ['n1', 'n2', 'n3'], shardCount: 1 });
  await world.settle();
  await world.elect('n1');
  for (const name of down) world.crash(name);
  const disk = world.node('n2').disk.copy();
  for (let i = 0; i < 5; i++) {
    world.append('n1', 0, { rows: [row('s', i, 'acknowledged')] });
    await world.settle();
  }
  world.crash('n2');
  Object.assign(world.node('n2'), { disk });
  return world;
}

/** n2 leads with the vote of n3, which was down. n1 is cut off. */
async function ledByReverted(): Promise<GroupsWorld> {
  const world = await reverted(['n3']);
  for (const name of ['n2', 'n3']) {
    world.cut('n1', name);
    world.start(name);
  }
  await world.elect('n2');
  return world;
}

const stopsIn = (world: GroupsWorld): string[][] =>
  ['n1', 'n2'].map((name) => world.node(name).fatals.map((error) => errorData(error).code));

void test('a leader reports a follower that has lost acknowledged entries, and sends them again', async () => {
  const world = await reverted([]);
  world.start('n2');
  await world.settle();
  assert.deepEqual(world.node('n1').regressed, ['n2']);
  assert.equal(world.host('n2').committedIndex(zero), world.host('n1').committedIndex(zero));
});

void test('a follower that acknowledges entries which its leader lacks is stopped, and the leader continues', async () => {
  const world = await ledByReverted();
  const at = world.host('n1').readableEnd(zero);
  const term = world.host('n2').term(zero);
  const answer = encodeRaft(
    0,
    { kind: 'appendAnswer', term, isTaken: true, at, refused: null, isInstalling: false },
    { entries: [], checksums: [] },
  );
  const diverged = firstHostKind + hostKinds.indexOf('diverged');
  const frameLengths: number[] = [];
  world.intercept(({ frame }) => {
    const [, messages] = frame as [number, WireMessage[]];
    // Appends would be a proof of their own.
    const kept = messages.filter(([kind]) => kind === diverged);
    if (kept.length > 0) frameLengths.push(messages.length);
    return [frameVersion, kept];
  });
  world.heal('n1', 'n2');
  world.deliver('n1', 'n2', [frameVersion, [answer]]);
  await world.turn();
  await world.turn();
  assert.deepEqual(stopsIn(world), [['commitsLost'], []]);
  assert.deepEqual(frameLengths, [1], 'an older release rejects the entire frame');
  assert.deepEqual(world.node('n2').divergedPeers, [['n1', 0]]);
});

void test('an append that would replace a committed entry stops the follower with its log intact', async () => {
  const world = await ledByReverted();
  const end = world.host('n1').readableEnd(zero);
  world.heal('n1', 'n2');
  await world.turn();
  await world.turn();
  assert.deepEqual(stopsIn(world), [['commitsLost'], []]);
  assert.deepEqual(world.host('n1').readableEnd(zero), end);
});

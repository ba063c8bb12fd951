/** The whole state of a shard on its way to a node that needs it. */
// Tier: sim
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { partRowsMax } from '../../../cluster/replication/snapshot/snapshot-parts.ts';
import { appliedWith } from '../../../cluster/replication/log/entry-applier.ts';
import type { KeptEntry } from '../../../cluster/replication/hosted-group.ts';
import { logIndex, nodeId, shardId, term } from '../../../runtime/base/ids.ts';
import { decodeRow, encodeRow } from '../../../runtime/codec/row.ts';
import { readBody } from '../../../runtime/store/body-rows.ts';
import { rowKey } from '../../../runtime/store/keys.ts';
import { GroupsWorld } from '../../support/groups-world.ts';
import { addLearner, grown, mail, row, sameAs, zero } from './copied-world.ts';

const names = ['n1', 'n2', 'n3'];

void test('copies: an empty node gets rows and bodies while writes go on, and is promoted', async () => {
  const world = await grown(200);
  addLearner(world, 'n2');
  let refused = 0;
  for (let i = 0; i < 120; i++) {
    await world.turn();
    for (const name of ['n1', 'n2']) await world.commit(name);
    if (i % 3 !== 0) continue;
    const { bytes, hash, holds } = mail(`later ${i}`);
    world.append('n1', 0, { rows: [row('s', i, `later ${i}`)], holds, bodies: [{ bytes, hash }] });
    if (world.host('n2').status()[0]!.isInstalling) {
      world.host('n1').changeConfiguration(zero, { kind: 'promote', node: nodeId('n2'), isWitness: false }, (no) => {
        if (no !== null) refused++;
      });
    }
  }
  await world.settle();
  await world.pass(2_000);
  assert.ok(refused > 0, 'one that is being copied is no voter');
  assert.ok(!world.host('n2').status()[0]!.isInstalling);
  sameAs(world, 'n2', 'n1');
  for (const text of ['mail 0', 'mail 199', 'later 3']) {
    assert.equal(Buffer.from(readBody(world.node('n2').store, mail(text).hash)!).toString(), text);
  }
  world
    .host('n1')
    .changeConfiguration(zero, { kind: 'promote', node: nodeId('n2'), isWitness: false }, (no) =>
      assert.equal(no, null),
    );
  await world.settle();
  world.crash('n1');
  world.crash('n2');
  world.start('n2');
  world.start('n1');
  await world.elect('n1');
  sameAs(world, 'n2', 'n1');
});

void test('copies: one that is broken off goes on from its last part, after a cut and after a restart', async () => {
  const world = await grown(1_200);
  addLearner(world, 'n2');
  const copied = () => world.framesSent.filter(({ from, lane }) => from === 'n1' && lane === 'bulk').length;
  const some = async (rounds: number) => {
    for (let i = 0; i < rounds; i++) {
      await world.turn();
      for (const name of ['n1', 'n2']) await world.commit(name);
    }
  };
  world.framesSent = [];
  await some(14);
  const first = copied();
  assert.ok(first > 2 && world.host('n2').status()[0]!.isInstalling);
  world.cut('n1', 'n2');
  await world.settle();
  world.heal('n1', 'n2');
  await some(6);
  assert.ok(world.host('n2').status()[0]!.isInstalling, 'under way');
  world.crash('n2');
  world.start('n2');
  await world.settle();
  await world.pass(3_000);
  assert.ok(!world.host('n2').status()[0]!.isInstalling);
  sameAs(world, 'n2', 'n1');
  const rows = 1_200 * 5 + 81;
  assert.ok(copied() < rows / partRowsMax + 18, `${copied()} frames for ${rows} rows: nothing was begun anew`);
});

void test('copies: one that is cut off among the bodies for more than a minute still brings all of them', async () => {
  const world = await grown(1_200);
  addLearner(world, 'n2');
  // The keyspace of references is the tenth. Only its first parts arrive.
  const isAmongBodies = () => /^j./s.test(world.host('n2').internals.parts.groups[0]!.mark.installing?.copiedTo ?? '');
  let referenceParts = 0;
  world.intercept(({ frame }) => {
    const [version, messages] = frame as [number, unknown[][]];
    const isLost = ([kind, , , after]: unknown[]) =>
      kind === 35 && String(after).startsWith('j') && ++referenceParts > 3;
    return [version, messages.filter((message) => !isLost(message))];
  });
  for (let round = 0; !isAmongBodies(); round++) {
    assert.ok(round < 1_000);
    await world.turn();
    for (const name of ['n1', 'n2']) await world.commit(name);
  }
  assert.ok(world.host('n2').status()[0]!.isInstalling);
  world.cut('n1', 'n2');
  await world.settle();
  await world.pass(61_000, 1_000);
  world.intercept(undefined);
  assert.ok(world.host('n2').status()[0]!.isInstalling);
  world.heal('n1', 'n2');
  await world.settle();
  await world.pass(3_000);
  assert.ok(!world.host('n2').status()[0]!.isInstalling);
  sameAs(world, 'n2', 'n1');
});

void test('copies: with all rows here it is whole only when it has applied up to where the leader was', async () => {
  const world = await grown(1_200);
  addLearner(world, 'n2');
  const rounds = async (count: number) => {
    for (let i = 0; i < count; i++) {
      await world.turn();
      for (const name of ['n1', 'n2']) await world.commit(name);
    }
  };
  await rounds(12);
  const isInstalling = () => world.host('n2').status()[0]!.isInstalling;
  assert.ok(isInstalling());
  // Entries do not come any more; rows do, and they are newer than the base.
  world.intercept(({ to, lane, frame }) => (to === 'n2' && lane === 'log' ? undefined : frame));
  world.append('n1', 0, { rows: [row('s', 'late', 'late')] });
  await rounds(200);
  const parts = world.framesSent.filter(({ from, lane }) => from === 'n1' && lane === 'bulk');
  const ends = parts
    .flatMap(({ frame }) => (frame as [number, unknown[][]])[1])
    .filter(([kind, , , , , , end]) => {
      return kind === 35 && end !== null;
    });
  assert.equal(ends.length, 1, 'the last part was given');
  assert.ok(isInstalling());
  world.intercept(undefined);
  await world.pass(2_000);
  assert.ok(!isInstalling());
  sameAs(world, 'n2', 'n1');
});

void test('copies: a replica that was away for long gives its old state up', async () => {
  const world = new GroupsWorld({ nodes: names, shardCount: 1, batchesKept: 4 });
  await world.settle();
  await world.elect('n1');
  world.append('n1', 0, { rows: [row('s', 'gone', 'old')] });
  await world.settle();
  await world.pass(1_000);
  world.crash('n3');
  world.suspect('n3');
  world.append('n1', 0, { rows: [{ ...row('s', 'gone', ''), value: null }] });
  for (let i = 0; i < 100; i++) {
    world.append('n1', 0, { rows: [row('s', i % 10, `${i}`)] });
    await world.settle();
    if (i % 20 === 0) await world.pass(1_000);
  }
  world.start('n3');
  assert.ok(world.node('n3').store.has(row('s', 'gone', '').key));
  world.lives('n3');
  await world.settle();
  await world.pass(3_000);
  assert.ok(!world.host('n3').status()[0]!.isInstalling);
  assert.ok(!world.node('n3').store.has(row('s', 'gone', '').key));
  sameAs(world, 'n3', 'n1');
  assert.equal(world.host('n3').lastIndex(zero), world.host('n1').lastIndex(zero));
  assert.ok(world.host('n3').committedIndex(zero) >= logIndex(100));
});

void test('copies: a leader that needs just this member for a majority gives it one, though it does not serve yet', async () => {
  const world = new GroupsWorld({ nodes: names, shardCount: 1, batchesKept: 4 });
  await world.settle();
  await world.elect('n1');
  world.crash('n2');
  world.suspect('n2');
  for (let i = 0; i < 100; i++) {
    world.append('n1', 0, { rows: [row('s', i, 'x'.repeat(30_000))] });
    await world.settle();
    if (i % 20 === 0) await world.pass(1_000);
  }
  world.start('n2');
  world.lives('n2');
  for (let i = 0; i < 8; i++) {
    await world.turn();
    for (const name of names) await world.commit(name);
  }
  assert.ok(world.host('n2').status()[0]!.isInstalling);
  world.crash('n3');
  world.crash('n1');
  world.start('n1');
  world.suspect('n3');
  await world.elect('n1');
  assert.equal(world.host('n1').status()[0]!.role, 'leader');
  await world.pass(5_000);
  assert.ok(!world.host('n2').status()[0]!.isInstalling);
  assert.ok(world.host('n1').serves(zero));
  await world.pass(1_000);
  sameAs(world, 'n2', 'n1');
});

void test('copies: four at once, the others wait for their turn', async () => {
  const lone = { voters: [nodeId('n1')], learners: [], witness: null };
  const world = new GroupsWorld({ nodes: ['n1', 'n2'], shardCount: 5, configuration: lone, batchesKept: 4 });
  await world.settle();
  for (let i = 0; i < 60; i++) {
    for (const shard of world.shards) {
      const key = rowKey(['s', shard, i]);
      world.append('n1', shard, { rows: [{ key, value: encodeRow(1, Buffer.alloc(60_000, i)) }] });
    }
    await world.settle();
    if (i % 20 === 0) await world.pass(1_000);
  }
  await world.pass(1_000);
  for (const shard of world.shards) {
    const change = { kind: 'addLearner', node: nodeId('n2') } as const;
    world.host('n1').changeConfiguration(shardId(shard), change, (refused) => assert.equal(refused, null));
  }
  const begun = new Set<number>();
  for (let i = 0; i < 400; i++) {
    await world.turn();
    for (const name of ['n1', 'n2']) await world.commit(name);
    for (const { frame } of world.framesSent.splice(0)) {
      for (const [kind, shard] of (frame as [number, [number, number][]])[1]) {
        if (kind === 35) begun.add(shard);
        if (kind === 36) begun.delete(shard);
      }
    }
    assert.ok(begun.size <= 4, `${begun.size} at once`);
  }
  await world.settle();
  await world.pass(3_000);
  for (const { isInstalling, applied } of world.host('n2').status()) {
    assert.ok(!isInstalling);
    assert.ok(applied > 60);
  }
});

void test('copies: a log that was given up does not come back with a restart, though it ends where the copy begins', async () => {
  const world = new GroupsWorld({ nodes: names, batchesKept: 4 });
  await world.settle();
  await world.elect('n1');
  world.cut('n1', 'n2');
  world.cut('n1', 'n3');
  for (let i = 0; i < 3; i++) world.append('n1', 0, { rows: [row('s', i, 'never committed')] });
  await world.settle();
  world.suspect('n1');
  await world.elect('n2');
  for (let i = 0; i < 2; i++) world.append('n2', 0, { rows: [row('s', i, 'committed')] });
  await world.settle();
  assert.equal(world.host('n2').lastIndex(zero), world.host('n1').lastIndex(zero));
  for (let i = 0; i < 60; i++) {
    world.append('n2', 1, {});
    await world.settle();
    if (i % 20 === 0) await world.pass(1_000);
  }
  assert.deepEqual(world.host('n2').places(zero), [], 'all of it is compacted');
  world.heal('n1', 'n2');
  world.lives('n1');
  for (let i = 0; i < 40 && !world.host('n1').status()[0]!.isInstalling; i++) {
    await world.turn();
    for (const name of names) await world.commit(name);
  }
  await world.commit('n1');
  world.crash('n1');
  world.start('n1');
  assert.ok(world.host('n1').status()[0]!.isInstalling);
  assert.deepEqual(world.host('n1').places(zero), []);
  await world.settle();
  await world.pass(3_000);
  assert.equal(decodeRow(world.node('n1').store.get(row('s', 0, '').key)!).value, 'committed');
});

void test('copies: rows of another shard are refused, and a place that none has', async () => {
  const world = await grown(20);
  addLearner(world, 'n2');
  for (let i = 0; i < 400 && !world.framesSent.some(({ to, lane }) => to === 'n1' && lane === 'bulk'); i++) {
    await world.turn();
    for (const name of ['n1', 'n2']) await world.commit(name);
  }
  const base = (
    world.framesSent.find(({ lane }) => lane === 'bulk')!.frame as [number, [number, number, number][]]
  )[1][0]![2];
  const { key, value } = { key: rowKey(['m', 'identity']), value: Buffer.from('not yours') };
  world.deliver('n1', 'n2', [1, [[35, 0, base, null, [key, value], 'j', null]]]);
  assert.match(String(world.node('n2').refusedFrames[0]), /rows of another/);
  world.node('n2').refusedFrames.length = 0;
  await world.settle();
  assert.ok(!world.node('n2').store.has(key));
  for (const cursor of ['Z', '', '\0']) {
    world.deliver('n2', 'n1', [1, [[34, 0, base, cursor]]]);
    assert.match(String(world.node('n1').refusedFrames.pop()), /invalid snapshot cursor/);
  }
});

void test('copies: an entry that bears no time, and came while a copy was under way, does not turn the time back', () => {
  const base = { index: logIndex(5), term: term(1) };
  const end = { index: 6, hash: 1, timeMs: 9_000 };
  const installing = { base, from: nodeId('n1'), isMute: false, isCleared: true, copiedTo: 'j', end };
  const configuration = { voters: [nodeId('n1')], learners: [], witness: null };
  const mark = { term: 1, votedFor: null, configuration, installing };
  const change = (index: number): KeptEntry => ({
    index: logIndex(index),
    term: term(1),
    previousTerm: term(1),
    kind: 'configuration',
    bytes: 0,
    timeMs: 0,
    hashes: [],
    configuration,
    sum: 0,
    batch: 1,
    payload: null,
    pendingBytes: 0,
  });
  const atEnd = appliedWith({ ...base, timeMs: 0, hash: 0 }, change(6), mark);
  assert.equal(atEnd.timeMs, 9_000);
  assert.equal(appliedWith(atEnd, change(7), { ...mark, installing: null }).timeMs, 9_000);
});

void test('copies: with a throttle a node takes no more bytes a second, bodies included', async () => {
  // Some 1,200 KB of rows and 1,200 bodies.
  const copiedInMs = async (copyBytesPerSecond: number): Promise<number> => {
    const world = await grown(600, ['n1', 'n2'], { copyBytesPerSecond });
    const fromMs = world.clock.monotonicMs();
    addLearner(world, 'n2');
    await world.settle();
    for (let i = 0; i < 600 && world.host('n2').statusOf(zero).isInstalling; i++) await world.pass(50, 50);
    sameAs(world, 'n2', 'n1');
    return world.clock.monotonicMs() - fromMs;
  };
  assert.equal(await copiedInMs(0), 0);
  const tookMs = await copiedInMs(200_000);
  assert.ok(tookMs > 4_000 && tookMs < 10_000, `${tookMs} ms`);
});

void test('copies: a node that dies while it takes some holds up no others, once it was asked to wait', async () => {
  for (const isMissed of [false, true]) {
    const lone = { voters: [nodeId('n1')], learners: [], witness: null };
    const world = new GroupsWorld({ nodes: names, shardCount: 14, configuration: lone, batchesKept: 4 });
    await world.settle();
    for (let i = 0; i < 80; i++) {
      for (const shard of world.shards) {
        world.append('n1', shard, { rows: [{ key: rowKey(['s', shard, i]), value: encodeRow(1, 'x') }] });
      }
      await world.settle();
      if (i % 20 === 0) await world.pass(1_000);
    }
    const learn = (shard: number, name: string): void =>
      world
        .host('n1')
        .changeConfiguration(shardId(shard), { kind: 'addLearner', node: nodeId(name) }, (no) =>
          assert.equal(no, null),
        );
    // It asks for both, and is gone before it is given anything.
    world.intercept(({ to, lane, frame }) => (to === 'n2' && lane === 'bulk' ? undefined : frame));
    for (const shard of [0, 1]) learn(shard, 'n2');
    await world.settle();
    assert.ok(world.host('n2').status()[1]!.isInstalling, 'the log is compacted, so it needs a copy');
    world.crash('n2');
    if (isMissed) world.suspect('n2');
    const others = world.shards.slice(2);
    for (const shard of others) learn(shard, 'n3');
    await world.pass(isMissed ? 1_000 : 34_000);
    const copied = others.filter((shard) => {
      const { isInstalling, applied } = world.host('n3').status()[shard]!;
      return !isInstalling && applied > 80;
    });
    assert.equal(copied.length, others.length, isMissed ? 'at once' : 'when its places are given to others');
  }
});

void test('copies: the bodies of a part are looked at a few times each, however many come', async () => {
  const count = 400;
  const world = await grown(count);
  const { bodies } = world.node('n2');
  const has = bodies.has.bind(bodies);
  let looks = 0;
  bodies.has = (hash) => {
    looks++;
    return has(hash);
  };
  addLearner(world, 'n2');
  await world.settle();
  sameAs(world, 'n2', 'n1');
  assert.ok(looks >= count && looks < 10 * count, `${looks} looks`);
});

void test('copies: the leader of an idle shard learns that a follower has discarded its replica', async () => {
  const world = new GroupsWorld({ nodes: names, shardCount: 1 });
  await world.elect('n1');
  world.append('n1', 0, { rows: [row('s', 0, 'kept')] });
  await world.settle();
  await world.pass(1_000);
  world.host('n3').discard([zero]);
  // Liveness repeats the leader's claim to a replica that has forgotten it.
  world.host('n3').claimed(nodeId('n1'), [[zero, world.host('n1').status()[0]!.term]]);
  let wasKnown = false;
  for (let i = 0; i < 20; i++) {
    await world.turn();
    for (const name of names) await world.commit(name);
    wasKnown ||= world
      .host('n1')
      .status()[0]!
      .followers.some(({ isInstalling }) => isInstalling);
  }
  assert.ok(wasKnown, 'the leader does not count the replica as complete');
  await world.pass(5_000);
  assert.ok(!world.host('n3').status()[0]!.isInstalling);
  sameAs(world, 'n3', 'n1');
});

void test('copies: a snapshot starts again from a new leader whose offer was lost', async () => {
  const world = new GroupsWorld({ nodes: names, shardCount: 1, batchesKept: 4 });
  await world.settle();
  await world.elect('n1');
  world.crash('n2');
  world.suspect('n2');
  for (let i = 0; i < 100; i++) {
    world.append('n1', 0, { rows: [row('s', i, 'x'.repeat(30_000))] });
    await world.settle();
    if (i % 20 === 0) await world.pass(1_000);
  }

  // Only the first part of n1 arrives, and no offer of n3.
  world.intercept(({ from, frame }) => {
    const [version, messages] = frame as [number, unknown[][]];
    const isLost = ([kind, , , after]: unknown[]) => (from === 'n1' ? kind === 35 && after !== null : kind === 10);
    return [version, messages.filter((message) => !isLost(message))];
  });
  world.start('n2');
  world.lives('n2');
  await world.pass(1_000);
  world.host('n1').transfer(zero, nodeId('n3'), (refused) => assert.equal(refused, null));
  await world.settle();
  // n3 takes a repeated acknowledgement for the answer to its offer.
  world.deliver('n2', 'n3', world.framesSent.findLast(({ from, to }) => from === 'n2' && to === 'n3')!.frame);
  await world.settle();
  world.intercept(undefined);
  world.append('n3', 0, { rows: [row('s', 0, 'changed')] });
  await world.settle();
  assert.ok(world.host('n2').status()[0]!.isInstalling);

  await world.pass(20_000, 500);
  assert.ok(!world.host('n2').status()[0]!.isInstalling);
  sameAs(world, 'n2', 'n3');
});

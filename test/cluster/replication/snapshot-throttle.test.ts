/** Bodies of copies wait for their turn; those that mail waits for do not. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BodyFetcher, type BodyFetcherOptions } from '../../../cluster/replication/bodies/body-fetcher.ts';
import { SnapshotThrottle } from '../../../cluster/replication/snapshot/snapshot-throttle.ts';
import { damagedHere, notHere } from '../../../cluster/replication/wire/wire.ts';
import { nodeId, type NodeId } from '../../../runtime/base/ids.ts';
import { below, rowKey } from '../../../runtime/store/keys.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { addLearner, grown, mail, sameAs, zero } from './copied-world.ts';

const n1 = nodeId('n1');
const alone = { linked: [], areOthersAway: false };
const governor = { bytesPerSecond: Number.POSITIVE_INFINITY, worked: () => undefined };
const mebibyte = 1024 * 1024;

/** A node that fetches from n1, and what it has asked for. */
function fetching(clock: FakeClock, bytesPerSecond = 0) {
  const asked: string[][] = [];
  const gaveUp: string[] = [];
  const durable: (() => void)[] = [];
  const options = {
    clock,
    pace: new SnapshotThrottle({ clock, governor, bytesPerSecond: () => bytesPerSecond }),
    staging: { take: () => true, isWhole: () => true, received: () => 0 },
    gathering: { whenDurable: (done: () => void) => durable.push(done) },
    outgoing: {
      send: (_to: unknown, _lane: unknown, [, , wanted]: readonly [number, number, readonly [string, number][]]) =>
        asked.push(wanted.map(([hash]) => hash)),
    },
    arrived: (hash: string, isHere: boolean) => void (isHere || gaveUp.push(hash)),
    isLinked: (node: NodeId) => node !== nodeId('dead'),
    isLacking: () => true,
    wake: () => undefined,
  };
  const of = new BodyFetcher(options as unknown as BodyFetcherOptions);
  const comes = (hash: string, size = mebibyte, from = n1): void => {
    of.received(from, [{ hash, size, offset: 0, bytes: new Uint8Array(size) }]);
    for (const done of durable.splice(0)) done();
  };
  const saysNo = (hash: string, from: NodeId, isDamaged: boolean): void => {
    of.received(from, [{ hash, size: notHere, offset: isDamaged ? damagedHere : 0, bytes: new Uint8Array(0) }]);
    for (const done of durable.splice(0)) done();
  };
  return { of, asked, comes, saysNo, gaveUp };
}

void test('copies: four requests are in flight, each for other bodies, and an answer makes room for the next', () => {
  const { of, asked, comes } = fetching(new FakeClock());
  of.want(
    n1,
    Array.from({ length: 1_000 }, (_, i) => `${i}`),
    alone,
    'copy',
  );
  assert.equal(asked.length, 4);
  assert.equal(new Set(asked.flat()).size, asked.flat().length);
  comes('0');
  assert.deepEqual(
    asked.slice(4).map(([first]) => first),
    ['1'],
  );
});

void test('copies: what an entry waits for is asked for at once, also while copies rest, and also when one wants it', () => {
  const clock = new FakeClock();
  const { of, asked, comes } = fetching(clock, 4 * mebibyte);
  of.want(n1, ['a', 'b', 'c'], alone, 'copy');
  clock.advance(100);
  comes('a');
  of.want(n1, ['b', 'd'], alone, 'entry');
  assert.deepEqual(asked.at(-1), ['b', 'd']);
  // A copy that names it makes it wait no more than before.
  of.want(n1, ['d'], alone, 'copy');
  comes('b');
  assert.deepEqual(asked.at(-1), ['d']);
  comes('d');
  clock.advance(400);
  assert.deepEqual(asked.at(-1), ['c']);
});

void test('copies: with a throttle each answer waits for its share of a second', () => {
  const clock = new FakeClock();
  const { of, asked, comes } = fetching(clock, mebibyte);
  of.want(n1, ['a', 'b'], alone, 'copy');
  comes('a');
  clock.advance(999);
  assert.equal(asked.length, 1);
  clock.advance(1);
  assert.equal(asked.length, 2);
});

void test('copies: a body is given up when nobody has it, not when somebody is still asked or cannot be', () => {
  const lost = (isDamaged: boolean, areOthersAway: boolean, alsoAsked?: string, forMs = 0): readonly string[] => {
    const clock = new FakeClock();
    const { of: bodies, saysNo, gaveUp } = fetching(clock);
    if (alsoAsked !== undefined) bodies.want(nodeId(alsoAsked), ['a'], alone, 'copy');
    for (const isAgain of [false, true]) {
      if (isAgain) clock.advance(forMs);
      // As a copy does every two seconds.
      bodies.want(n1, ['a'], { linked: [nodeId('n2')], areOthersAway }, 'copy');
      saysNo('a', n1, isDamaged);
      assert.deepEqual(gaveUp.splice(0, isAgain ? 0 : 1), [], 'n2 may have it');
      saysNo('a', nodeId('n2'), false);
    }
    return gaveUp.slice(0, 1);
  };
  assert.deepEqual(lost(false, false), ['a']);
  assert.deepEqual(lost(false, true), ['a'], 'it was deleted, says who leads');
  assert.deepEqual(lost(true, false), ['a'], 'it is rotten everywhere');
  assert.deepEqual(lost(true, true), [], 'who is away may have it whole');
  assert.deepEqual(lost(true, true, undefined, 600_000), ['a'], 'and may be dead');
  assert.deepEqual(lost(false, false, 'n3'), [], 'n3 leads another shard that needs it');
  assert.deepEqual(lost(false, false, 'dead'), ['a'], 'a dead node says nothing');
});

void test('copies: a throttle that was a slip holds nobody up once it is corrected', () => {
  const clock = new FakeClock();
  let bytesPerSecond = 20;
  const pace = new SnapshotThrottle({ clock, governor, bytesPerSecond: () => bytesPerSecond });
  pace.received(mebibyte);
  clock.advance(3_600_000);
  assert.equal(pace.waitMs, 60_000);
  bytesPerSecond = 20_000_000;
  assert.ok(pace.waitMs <= 0);
});

void test('copies: one ends though the bodies of a part take longer than one is kept that nobody claims', async () => {
  // A minute for each body.
  const world = await grown(20, ['n1', 'n2'], { copyBytesPerSecond: mebibyte / 60 });
  for (let i = 0; i < 22; i++) {
    const { bytes, hash, holds } = mail(`${i}`.repeat(1024 * 1024));
    world.append('n1', 0, {
      holds: holds.map((hold) => ({ ...hold, owner: [0, 'mailbox', 'm', `${i}`] })),
      bodies: [{ bytes, hash }],
    });
    await world.settle();
  }
  await world.pass(1_000);
  const fromMs = world.clock.monotonicMs();
  addLearner(world, 'n2');
  await world.settle();
  for (let i = 0; i < 400 && world.host('n2').statusOf(zero).isInstalling; i++) await world.pass(10_000, 1_000);
  sameAs(world, 'n2', 'n1');
  assert.ok(world.clock.monotonicMs() - fromMs > 1_200_000);
});

void test('copies: a node with too little room takes none, and goes on once it has room', async () => {
  let isLow = true;
  const world = await grown(200, ['n1', 'n2'], { isRoomLow: (name) => isLow && name === 'n2' });
  addLearner(world, 'n2');
  await world.settle();
  await world.pass(60_000, 1_000);
  assert.deepEqual(world.node('n2').store.range({ ...below(rowKey(['s', 0])), limit: 1 }), []);
  isLow = false;
  await world.pass(10_000, 1_000);
  assert.ok(!world.host('n2').statusOf(zero).isInstalling);
  sameAs(world, 'n2', 'n1');
});

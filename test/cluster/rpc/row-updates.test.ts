/** Whoever waits for news of an actor hears of it on any node: with a copy of its shard, without one, and after it moved. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeId, shardId } from '../../../runtime/base/ids.ts';
import { encodeRow } from '../../../runtime/codec/row.ts';
import { joinKey, type RowKey, statePrefix } from '../../../runtime/store/keys.ts';
import { topicUnknown } from '../../../cluster/rpc/codes.ts';
import { type RowName, RowUpdates } from '../../../cluster/rpc/row-updates.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const shard = shardId(3);
const name: RowName = ['mailbox', 'ann', 'h'];

/** Two nodes: `here`, with a copy or without, and `leader`. */
function twoNodes(holdsHere: boolean) {
  const clock = new FakeClock();
  const state = { index: 1, holdsHere, asked: 0, isOld: false, isLagging: false, isDeposed: false };
  const rows = new Map<RowKey, Uint8Array>();
  const newsOf = (isLeader: boolean): RowUpdates =>
    new RowUpdates({
      clock,
      store: { get: (key) => (state.isLagging && !isLeader ? undefined : rows.get(key)) },
      shardOf: () => shard,
      holds: () => isLeader || state.holdsHere,
      appliedIndex: () => state.index,
      isCurrent: () => isLeader || state.holdsHere,
      askPeers: () => undefined,
      leaderOf: () => nodeId('leader'),
      isLeading: () => !state.isDeposed,
      probe: (_shard, done) => done(false),
      inspectAt: async (_node, _topic, argument) => {
        state.asked++;
        if (state.isOld) throw topicUnknown('rowMarks');
        return await Promise.resolve(leader.marksOf(argument));
      },
    });
  const leader = newsOf(true);
  const write = (value: number): void => {
    rows.set(joinKey(statePrefix(shard, 'mailbox', 'ann'), ['h']), encodeRow(1, { modSeq: value }));
    state.index++;
  };
  write(1);
  const pass = async (ms: number): Promise<void> => {
    for (let at = 0; at < ms; at += 50) {
      clock.advance(50);
      await new Promise(setImmediate);
    }
  };
  return { here: newsOf(false), state, write, pass, leader };
}

for (const holdsHere of [true, false]) {
  void test(`a change is told within a second where ${holdsHere ? 'a copy' : 'no copy'} is, and nothing when nothing changed`, async () => {
    const { here, state, write, pass } = twoNodes(holdsHere);
    let told = 0;
    const end = here.follow(name, () => told++);
    await pass(1_000);
    assert.equal(told, 1, 'who begins may have missed something');
    await pass(3_000);
    assert.equal(told, 1);
    write(2);
    await pass(1_000);
    assert.equal(told, 2);
    state.holdsHere = !holdsHere;
    write(3);
    await pass(1_000);
    assert.equal(told, 3, 'the shard has moved meanwhile');
    end();
    const { asked } = state;
    write(4);
    await pass(2_000);
    assert.deepEqual([told, state.asked], [3, asked], 'nobody looks for nobody');
  });

  void test(`a node ${holdsHere ? 'with' : 'without'} a replica is behind until it has reported a change`, async () => {
    const { here, write, pass } = twoNodes(holdsHere);
    const end = here.follow(name, () => undefined);
    await pass(1_000);
    assert.equal(await here.isBehind(), false);

    write(2);
    assert.equal(await here.isBehind(), true);
    await pass(1_000);
    assert.equal(await here.isBehind(), false);

    write(3);
    end();
    assert.equal(await here.isBehind(), false, 'the row has no subscriber');
  });
}

void test('a node is behind while its replica lacks a change that the leader has', async () => {
  const { here, state, pass } = twoNodes(true);
  state.isLagging = true;
  const end = here.follow(name, () => undefined);
  await pass(1_000);
  assert.equal(await here.isBehind(), true);

  state.isLagging = false;
  state.index++;
  await pass(1_000);
  assert.equal(await here.isBehind(), false);
  end();
});

void test('the answers of a former leader prove nothing, and a later subscriber is told so at once', async () => {
  const { here, state, pass } = twoNodes(false);
  const [first, second]: [boolean[], boolean[]] = [[], []];
  const ends = [here.follow(name, (isReachable) => first.push(isReachable))];
  await pass(15_000);
  state.isDeposed = true;
  await pass(15_000);
  assert.deepEqual(first, [true, false]);

  ends.push(here.follow(['mailbox', 'bob', 'h'], (isReachable) => second.push(isReachable)));
  await pass(200);
  state.isDeposed = false;
  await pass(2_000);
  assert.deepEqual(
    [first, second],
    [
      [true, false, true],
      [false, true],
    ],
  );
  for (const end of ends) end();
});

void test('a leader of before does not know the question: whoever follows looks for himself', async () => {
  const { here, state, pass } = twoNodes(false);
  state.isOld = true;
  let told = 0;
  const end = here.follow(name, () => told++);
  await pass(3_000);
  assert.ok(told >= 3);
  end();
});

void test('what a broken peer asks for is no key', () => {
  const { leader } = twoNodes(true);
  assert.equal(leader.marksOf([name]).length, 1);
  for (const asked of [
    null,
    7,
    [7],
    [['a', 'b']],
    [['a', 'b', '\0']],
    [['a', '', 'c']],
    Array.from({ length: 501 }, () => name),
  ]) {
    assert.deepEqual(leader.marksOf(asked), []);
  }
});

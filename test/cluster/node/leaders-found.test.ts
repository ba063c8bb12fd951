/** When a node that starts opens its doors, and when one that runs says that it is cut off. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { leadersFound, watchCutOff } from '../../../cluster/node/leaders-found.ts';
import { type NodeId, nodeId, shardId } from '../../../runtime/base/ids.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const n2 = nodeId('n2');

/** Of two shards it serves the first itself. */
function starting(others: readonly NodeId[]) {
  const clock = new FakeClock();
  const is = { leader: null as NodeId | null, status: 'unknown', open: false };
  const cluster = {
    host: { serves: (shard: number) => shard === 0, status: () => [0, 1].map((n) => ({ shard: shardId(n) })) },
    liveness: { peers: () => others.map((node) => ({ node, status: is.status })), isLeading: () => true },
    leaderOf: () => is.leader,
  };
  void leadersFound(cluster, clock).then(() => (is.open = true));
  const isOpenAfter = async (ms: number): Promise<boolean> => {
    clock.advance(ms);
    await new Promise((resolve) => void setImmediate(resolve));
    return is.open;
  };
  return { is, isOpenAfter };
}

void test('start: the doors open when the leader of each shard is known and answers', async () => {
  const { is, isOpenAfter } = starting([n2]);
  assert.equal(await isOpenAfter(100), false);
  is.leader = n2;
  assert.equal(await isOpenAfter(100), false);
  is.status = 'alive';
  assert.equal(await isOpenAfter(20), true);
});

void test('start: where the others are down they open after a second, and those of a lone node at once', async () => {
  const { isOpenAfter } = starting([n2]);
  assert.equal(await isOpenAfter(900), false);
  assert.equal(await isOpenAfter(100), true);
  assert.equal(await starting([]).isOpenAfter(0), true);
});

void test('cut off: told after some seconds without any leader, never of a node that has reached none yet', () => {
  const clock = new FakeClock();
  const is = { serves: false, status: 'unknown', leads: true };
  const cluster = {
    host: {
      serves: (shard: number) => is.serves && shard === 0,
      status: () => [0, 1].map((n) => ({ shard: shardId(n) })),
    },
    liveness: { peers: () => [{ node: n2, status: is.status }], isLeading: () => is.leads },
    leaderOf: () => n2,
  };
  const told: (string | null)[] = [];
  const end = watchCutOff(cluster, clock, (why) => told.push(why));
  const toldIn = (seconds: number, change: Partial<typeof is>): (string | null)[] => {
    Object.assign(is, change);
    for (let second = 0; second < seconds; second++) clock.advance(1_000);
    return told.splice(0);
  };
  assert.deepEqual(toldIn(10, {}), []);
  assert.deepEqual(toldIn(1, { status: 'alive' }), []);
  assert.deepEqual(toldIn(2, { status: 'dead' }), [], 'an election is no reason');
  assert.deepEqual(toldIn(10, { serves: true }), [], 'nor are some shards without a leader');
  assert.match(toldIn(10, { serves: false }).join('|'), /^this node cannot reach the leaders of most shards[^|]*$/);
  assert.deepEqual(toldIn(10, { status: 'alive' }), [null]);
  assert.equal(toldIn(10, { leads: false }).length, 1, 'the peer answers, but has stepped down');
  end();
  assert.deepEqual(toldIn(10, { status: 'dead' }), []);
});

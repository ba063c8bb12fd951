/** When a node that starts opens its doors. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { leadersFound } from '../../cluster/leaders-found.ts';
import { type NodeId, nodeId, shardId } from '../../runtime/base/ids.ts';
import { FakeClock } from '../support/fake-clock.ts';

const n2 = nodeId('n2');

/** Of two shards it serves the first itself. */
function starting(others: readonly NodeId[]) {
  const clock = new FakeClock();
  const is = { leader: null as NodeId | null, status: 'unknown', open: false };
  const cluster = {
    host: { serves: (shard: number) => shard === 0, status: () => [0, 1].map((n) => ({ shard: shardId(n) })) },
    liveness: { peers: () => others.map((node) => ({ node, status: is.status })) },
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

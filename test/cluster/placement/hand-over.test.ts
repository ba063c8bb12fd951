/** To whom a node that stops gives its shards, and how many at a time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { GroupStatus } from '../../../cluster/replication/status.ts';
import { handOver } from '../../../cluster/placement/hand-over.ts';
import { moverSettings } from '../../../cluster/placement/settings.ts';
import { type NodeId, nodeId } from '../../../runtime/base/ids.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const [n1, n2, n3] = [nodeId('n1'), nodeId('n2'), nodeId('n3')];
const { urgentTransfersMax, stepMsMin } = moverSettings;

/** n1 leads so many shards of 1,000 entries, and n2 is preferred. */
function stopping(shards: number, matchOfN2: number, slackMs = 0) {
  const clock = new FakeClock();
  const follower = (node: NodeId, match: number) => ({ node, match, state: 'replicate', isAlive: true });
  const followers = [follower(n2, matchOfN2), follower(n3, 1_000)];
  const groups = Array.from({ length: shards }, (_, shard) => {
    return { shard, role: 'leader', committed: 1_000, followers, transferTo: null as NodeId | null };
  });
  const done = handOver({
    self: n1,
    clock,
    slackMs,
    candidates: () => [n1, n2, n3],
    isAlive: () => true,
    host: {
      status: () => groups as unknown as GroupStatus[],
      transfer: (shard, to) => void (groups[shard]!.transferTo = to),
    },
  });
  const look = async (): Promise<void> => {
    clock.advance(stepMsMin);
    await new Promise((resolve) => void setImmediate(resolve));
  };
  const moving = () => groups.filter(({ role, transferTo }) => role === 'leader' && transferTo !== null);
  return { done, look, moving };
}

void test('hand-over: shards go some at a time, and the others are served until there is room', async () => {
  const { done, look, moving } = stopping(urgentTransfersMax + 5, 1_000);
  for (const count of [urgentTransfersMax, 5]) {
    await look();
    assert.equal(moving().length, count);
    for (const group of moving()) group.role = 'follower';
  }
  await look();
  await done;
});

void test('hand-over: the preferred node is passed over while it is behind', () => {
  assert.equal(stopping(1, 1_000).moving()[0]?.transferTo, n2);
  assert.equal(stopping(1, 10).moving()[0]?.transferTo, n3);
});

void test('hand-over: it waits longer on a slow link, but not without limit', async () => {
  const waitedMs = async (slackMs: number): Promise<number> => {
    const { done, look } = stopping(1, 1_000, slackMs);
    let ms = 0;
    while (!(await Promise.race([done.then(() => true), look().then(() => false)]))) ms += stepMsMin;
    return ms;
  };
  assert.deepEqual([await waitedMs(0), await waitedMs(450), await waitedMs(15_000)], [1_475, 5_075, 11_475]);
});

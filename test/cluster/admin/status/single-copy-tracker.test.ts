/** What is said to be on one disk only: never too little. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SingleCopyTracker } from '../../../../cluster/admin/status/single-copy-tracker.ts';
import { logIndex, nodeId } from '../../../../runtime/base/ids.ts';

const [n1, n2, w] = ['n1', 'n2', 'w'].map(nodeId) as [
  ReturnType<typeof nodeId>,
  ReturnType<typeof nodeId>,
  ReturnType<typeof nodeId>,
];

/** Led by n1; n2 has acked up to `match`, and 0 is not known. */
const group = (committed: number, match: number) => ({
  role: 'leader' as const,
  configuration: { voters: [n1, n2, w], learners: [], witness: w },
  committed: logIndex(committed),
  followers: [n2, w].map((node) => {
    return {
      node,
      match: node === w ? committed : match,
      state: 'replicate' as const,
      isAlive: true,
      isInstalling: false,
    };
  }),
});

void test('one disk: what the other one acked is known to the entry', () => {
  const oneDisk = new SingleCopyTracker();
  assert.equal(oneDisk.isOnOneDisk(group(9, 9), 100), false);
  assert.equal(oneDisk.isOnOneDisk(group(10, 9), 100), true);
  const { configuration } = group(10, 9);
  const without = { ...group(10, 9), configuration: { ...configuration, witness: null } };
  assert.equal(oneDisk.isOnOneDisk(without, 100), false, 'without a witness a majority holds it');
});

void test('one disk: of a leader that took over, only what changed since the other went', () => {
  const oneDisk = new SingleCopyTracker();
  oneDisk.lost(n2, 1_000, []);
  assert.equal(oneDisk.isOnOneDisk(group(10, 0), 999), false);
  assert.equal(oneDisk.isOnOneDisk(group(10, 0), 1_000), true);
});

void test('one disk: after a restart beside a dead node nothing is known, so all may be', () => {
  assert.equal(new SingleCopyTracker().isOnOneDisk(group(10, 0), 1), true);
});

void test('one disk: a node that goes again before it had caught up lacks what came since it went first', () => {
  const oneDisk = new SingleCopyTracker();
  oneDisk.lost(n2, 1_000, []);
  oneDisk.lost(n2, 2_000, [group(10, 7)]);
  assert.equal(oneDisk.isOnOneDisk(group(10, 0), 1_500), true);
  oneDisk.lost(n2, 3_000, [group(10, 10)]);
  assert.equal(oneDisk.isOnOneDisk(group(10, 0), 1_500), false);
});

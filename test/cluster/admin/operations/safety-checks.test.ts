/** Whether an order can be carried out now, and what is said of it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { factsOf } from '../../../../cluster/admin/status/facts.ts';
import { judgeOrder } from '../../../../cluster/admin/operations/safety-checks.ts';
import type { MemberOrder } from '../../../../cluster/admin/operations/orders.ts';
import { nodeId, shardId } from '../../../../runtime/base/ids.ts';
import { id, sample, type SampleOptions } from '../cli/sample-report.ts';

const remove = (node: string, isForced = false): MemberOrder => ({ kind: 'remove', node: nodeId(node), isForced });
const move = (shard: number, from: string, to: string): MemberOrder => ({
  kind: 'move',
  shard: shardId(shard),
  from: nodeId(from),
  to: nodeId(to),
});
const judge = (order: MemberOrder, options: SampleOptions): readonly string[] =>
  judgeOrder(order, factsOf(sample(options)));
const refusal = (order: MemberOrder, options: SampleOptions, code: string, says: RegExp): void => {
  assert.throws(() => judge(order, options), { code, message: says });
};

const five = 'n1 n2 n3 n4 n5';
/** Two of three voters of the first shard are dead: nobody leads it. */
const halfDead: SampleOptions = {
  nodes: five,
  dead: 'n4 n5',
  voters: (shard) => (shard === 0 ? 'n1 n4 n5' : 'n1 n2 n3'),
  leader: (shard) => (shard === 0 ? null : 'n1'),
};

void test('a dead node is removed; a living one, the one that is asked and one that nobody knows are not', () => {
  assert.deepEqual(judge(remove('n4'), { nodes: 'n1 n2 n3 n4', dead: 'n4' }), []);
  refusal(remove('n2'), { nodes: 'n1 n2 n3' }, 'nodeLives', /ringpost leave/);
  refusal(remove('n1'), { nodes: 'n1 n2 n3' }, 'removeSelf', /ringpost leave/);
  refusal(remove('n9'), { nodes: 'n1 n2 n3' }, 'nodeUnknown', /n9/);
  assert.deepEqual(judge(remove('n2', true), { nodes: 'n1 n2 n3 n4' }), []);
});

void test('what would be lost with a node is named, and needs --force', () => {
  refusal(
    remove('n4'),
    halfDead,
    'majorityLost',
    /remove n4: 1 shard \(0\) would have no quorum. Fix: start n4, n5.*ringpost promote/,
  );
  assert.deepEqual(judge(remove('n4', true), halfDead), [
    '1 shard (0) would have no quorum. They stay stopped until n5 returns or you run "ringpost promote".',
  ]);
  const last = { ...halfDead, voters: (shard: number) => (shard === 0 ? 'n4' : 'n1 n2 n3') };
  refusal(remove('n4'), last, 'majorityLost', /1 shard \(0\) would have no available replica/);
});

void test('a living node is judged as if it were cut off: never where all would stop, and what stops is named', () => {
  for (const isForced of [false, true]) {
    refusal(remove('n2', isForced), { nodes: 'n1 n2' }, 'neededForMajority', /ringpost leave/);
    refusal(
      remove('n2', isForced),
      { nodes: 'n1 n2 n3', dead: 'n3' },
      'neededForMajority',
      /start the nodes that are down/,
    );
  }
  const oneDead = { ...halfDead, dead: 'n5', leader: () => 'n1' };
  assert.match(judge(remove('n4', true), oneDead)[0]!, /^1 shard \(0\) would have no quorum.*until n5 returns/);
  const behind: SampleOptions = {
    nodes: 'n1 n2 w1',
    witness: 'w1',
    leader: () => 'n2',
    group: (shard) => (shard === 3 ? { node: id('n2'), role: 'leader', isServed: true, catchingUp: [id('n1')] } : {}),
  };
  assert.match(judge(remove('n2', true), behind).at(-1)!, /^1 shard \(3\) would have no available replica/);
});

void test('an edge is none of the nodes that are left, and nobody misses it', () => {
  assert.match(judge({ kind: 'leave' }, { nodes: 'n1 n2 n3 e1', edge: 'e1' })[0]!, /two nodes will remain/);
  assert.match(judge(remove('n3'), { nodes: 'n1 n2 n3 e1', edge: 'e1', dead: 'n3' })[0]!, /two nodes will remain/);
  const two = { edge: 'e1', voters: () => 'n1 n2', leader: () => 'n1' };
  assert.deepEqual(judge({ kind: 'leave' }, { ...two, nodes: 'e1 n1 n2' }), []);
  assert.deepEqual(judge(remove('e1'), { ...two, nodes: 'n1 n2 e1', dead: 'e1' }), []);
});

void test('without a leader of the metadata nothing is ordered of the members, and a node can be drained', () => {
  const stopped = { nodes: 'n1 n2', dead: 'n2', leader: () => null };
  for (const order of [remove('n2'), { kind: 'leave' }, { kind: 'rebalance' }, { kind: 'stay' }] as const) {
    refusal(order, stopped, 'metadataStopped', /start enough of n1, n2.*ringpost promote/);
  }
  assert.match(judge({ kind: 'drain' }, stopped)[0]!, /No other node is up/);
  assert.deepEqual(judge({ kind: 'drain' }, { nodes: 'n1 n2' }), []);
  assert.deepEqual(judge({ kind: 'undrain' }, stopped), []);
});

void test('below quorum nothing leaves and nothing moves', () => {
  for (const order of [{ kind: 'leave' }, { kind: 'rebalance' }, move(0, 'n1', 'n2')] as const) {
    refusal(order, halfDead, 'belowQuorum', /1 shard has no quorum.*start enough of n1, n4, n5/);
  }
  assert.deepEqual(judge(move(1, 'n1', 'n2'), { ...halfDead, voters: () => 'n1 n3 n4', leader: () => 'n1' }), []);
});

void test('shards and metadata that are between two leaders are not taken for stopped', () => {
  const between = { nodes: 'n1 n2 n3 n4', dead: 'n4', voters: () => 'n1 n2 n4', leader: () => null };
  for (const order of [remove('n4'), { kind: 'rebalance' }, move(0, 'n1', 'n3')] as const) {
    assert.deepEqual(judge(order, between), [], order.kind);
  }
  assert.match(judge({ kind: 'leave' }, between)[0]!, /n4 is down/);
});

void test('who leaves hears how many are left, and who is dead and would be waited for', () => {
  assert.deepEqual(judge({ kind: 'leave' }, { nodes: 'n1 n2 n3 n4' }), []);
  assert.match(judge({ kind: 'leave' }, { nodes: 'n1 n2 n3' })[0]!, /two nodes will remain/);
  assert.deepEqual(
    judge({ kind: 'leave' }, { nodes: 'n1 n2 n3 w1', witness: 'w1' }),
    [],
    'the witness votes beside two',
  );
  assert.match(judge({ kind: 'leave' }, { nodes: 'n1 n2' })[0]!, /one node will remain/);
  assert.match(judge({ kind: 'leave' }, { nodes: five, dead: 'n3' })[0]!, /n3 is down.*ringpost remove n3/);
  assert.match(judge(remove('n3'), { nodes: 'n1 n2 n3', dead: 'n3' })[0]!, /two nodes will remain/);
});

void test('a copy moves from who has it to a living node that has none', () => {
  const four = { nodes: 'n1 n2 n3 n4' };
  assert.deepEqual(judge(move(2, 'n1', 'n4'), four), []);
  refusal(move(2, 'n4', 'n1'), four, 'noSuchCopy', /on n1, n2, n3/);
  refusal(move(2, 'n1', 'n2'), four, 'copyThere', /--to/);
  refusal(move(2, 'n1', 'n4'), { ...four, dead: 'n4' }, 'nodeDead', /n4/);
  const map = { ...sample(four).map!, moves: [{ shard: shardId(2), from: id('n1'), to: id('n4') }] };
  assert.deepEqual(judge(move(2, 'n1', 'n4'), { ...four, voters: () => 'n4 n2 n3', rest: { map } }), [], 'again');
});

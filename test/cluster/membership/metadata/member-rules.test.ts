import assert from 'node:assert/strict';
import { test } from 'node:test';

import { changedMembers, movesMax } from '../../../../cluster/membership/metadata/member-rules.ts';
import type { ClusterMap, MemberCommand } from '../../../../cluster/membership/metadata/protocol.ts';
import { DesiredPlacement } from '../../../../cluster/placement/desired-placement.ts';
import { nodeId, shardId } from '../../../../runtime/base/ids.ts';
import { mapOf } from '../../placement/maps.ts';
import { anOperator, foundedBench } from './cluster-bench.ts';

const n = (number: number) => nodeId(`n${number}`);
const three = mapOf({ nodes: ['n1', 'n2', 'n3'] });
const statesOf = (map: ClusterMap | null) => map?.nodes.map(({ id, state }) => `${id} ${state}`).join(', ');

/** One after another; each of them again changes nothing. */
function after(map: ClusterMap, ...commands: readonly MemberCommand[]): ClusterMap {
  return commands.reduce((at, command) => {
    const next = changedMembers(at, command, 1_000) ?? assert.fail(`${command.kind} changes something`);
    assert.equal(changedMembers(next, command, 2_000), null, `${command.kind} again`);
    return next;
  }, map);
}

void test('a node leaves, may stay after all, and is removed for ever', () => {
  const leaving = after(three, { kind: 'leave', node: n(2) });
  assert.equal(statesOf(leaving), 'n1 member, n2 leaving, n3 member');
  assert.deepEqual(after(leaving, { kind: 'stay', node: n(2) }), three);
  const gone = after(leaving, { kind: 'remove', node: n(2) });
  assert.equal(statesOf(gone), 'n1 member, n2 removed, n3 member');
  for (const kind of ['leave', 'stay'] as const) {
    assert.throws(() => changedMembers(gone, { kind, node: n(2) }, 1), { code: 'nodeRemoved' });
  }
  assert.throws(() => changedMembers(three, { kind: 'leave', node: n(4) }, 1), { code: 'nodeUnknown' });
});

void test('somebody who holds shards is always left, however many go at once', () => {
  const one = after(three, { kind: 'leave', node: n(1) }, { kind: 'remove', node: n(3) });
  for (const kind of ['leave', 'remove'] as const) {
    assert.throws(() => changedMembers(one, { kind, node: n(2) }, 1), { code: 'lastMember' });
  }
  const joined = mapOf({ nodes: ['n1', { id: 'n2', isStarted: false }] });
  assert.throws(() => changedMembers(joined, { kind: 'leave', node: n(1) }, 1), { code: 'lastMember' });
});

void test('an edge is given no copies, and the last node that keeps mail does not leave it all', () => {
  const duties = { keepsMail: false, takesMail: true, hostname: 'edge' };
  const map = { ...three, nodes: three.nodes.map((node) => (node.id === 'n3' ? { ...node, duties } : node)) };
  const refused = { code: 'keepsNoMail' };
  assert.throws(() => changedMembers(map, { kind: 'replace', node: n(1), by: n(3) }, 1), refused);
  assert.throws(() => changedMembers(map, { kind: 'move', shard: shardId(0), from: n(1), to: n(3) }, 1), refused);
  const one = after(map, { kind: 'leave', node: n(1) }, { kind: 'remove', node: n(1) });
  assert.throws(() => changedMembers(one, { kind: 'leave', node: n(2) }, 1), { code: 'lastMember' });
  assert.equal(statesOf(after(one, { kind: 'leave', node: n(3) })), 'n1 removed, n2 member, n3 leaving');
});

void test('who replaces a node has its place, also of one that had replaced another', () => {
  const first = after(three, { kind: 'replace', node: n(1), by: n(2) });
  assert.equal(statesOf(first), 'n1 removed, n2 member, n3 member');
  assert.equal(first.nodes[1]!.place, 'n1');
  const second = after(first, { kind: 'replace', node: n(2), by: n(3) });
  assert.equal(second.nodes[2]!.place, 'n1');
  const joined = mapOf({ nodes: ['n1', 'n2', { id: 'n3', isStarted: false }] });
  for (const by of [3, 1]) {
    assert.throws(() => changedMembers(joined, { kind: 'replace', node: n(1), by: n(by) }, 1), { code: 'notStarted' });
  }
});

void test('who replaces a node that was replaced already takes the place from the other one', () => {
  const four = mapOf({ nodes: ['n1', 'n2', 'n3', 'n4'] });
  const first = after(four, { kind: 'replace', node: n(1), by: n(3) });
  const second = after(first, { kind: 'replace', node: n(1), by: n(4) });
  const placesOf = ({ nodes }: ClusterMap) => nodes.map(({ place }) => place);
  assert.deepEqual(placesOf(second), [undefined, undefined, undefined, 'n1']);
  for (const goal of new DesiredPlacement(second).goals) assert.deepEqual([...goal.voters].sort(), ['n2', 'n3', 'n4']);
  assert.equal(changedMembers(second, { kind: 'replace', node: n(1), by: n(4) }, 1), null);
  // As it was left by versions that let both have it.
  const both = { ...second, nodes: second.nodes.map((node) => (node.id === 'n3' ? { ...node, place: 'n1' } : node)) };
  assert.deepEqual(placesOf(after(both, { kind: 'replace', node: n(1), by: n(4) })), placesOf(second));
});

void test('a dead node is absent until it is back, and one that was removed is no more than that', () => {
  const absent = after(three, { kind: 'absent', node: n(3), isAbsent: true });
  assert.equal(absent.nodes[2]!.absentSinceMs, 1_000);
  assert.deepEqual(after(absent, { kind: 'absent', node: n(3), isAbsent: false }), three);
  const gone = after(absent, { kind: 'remove', node: n(3) });
  assert.equal(gone.nodes[2]!.absentSinceMs, undefined);
  assert.equal(changedMembers(gone, { kind: 'absent', node: n(3), isAbsent: true }, 1), null);
});

void test('moves of copies: two in a row are one, there and back is none, and those of a removed node are forgotten', () => {
  const move = (from: number, to: number, shard = 0): MemberCommand => ({
    kind: 'move',
    shard: shardId(shard),
    from: n(from),
    to: n(to),
  });
  const four = mapOf({ nodes: ['n1', 'n2', 'n3', 'n4'] });
  const moved = after(four, move(1, 4), move(2, 1), move(2, 3, 5));
  assert.deepEqual(
    moved.moves?.map(({ shard, from, to }) => [shard, from, to]),
    [
      [0, 'n1', 'n4'],
      [0, 'n2', 'n1'],
      [5, 'n2', 'n3'],
    ],
  );
  const onward = changedMembers(after(four, move(1, 4)), move(4, 2), 1);
  assert.deepEqual(onward?.moves, [{ shard: 0, from: 'n1', to: 'n2' }]);
  assert.equal(changedMembers(after(four, move(1, 4)), move(4, 1), 1)?.moves, undefined);
  assert.equal(after(moved, { kind: 'remove', node: n(2) }).moves?.length, 1);
  assert.equal(after(moved, { kind: 'rebalance' }).moves, undefined);
  assert.throws(() => changedMembers(four, move(1, 1), 1), { code: 'badMove' });
  assert.throws(() => changedMembers(four, move(1, 2, 16), 1), { code: 'noSuchShard' });
  const many = Array.from({ length: movesMax }, (_, i) => ({
    shard: shardId(i % 16),
    from: nodeId(`x${i}`),
    to: n(3),
  }));
  assert.throws(() => changedMembers({ ...four, moves: many }, move(1, 2), 1), { code: 'tooManyMoves' });
});

void test('only nodes change who is in the cluster, and the map has a new version then and else not', () => {
  const bench = foundedBench();
  const rebalance = { kind: 'rebalance' } as const;
  assert.equal(bench.ask(rebalance).version, 1);
  bench.principal = anOperator;
  assert.throws(() => bench.ask(rebalance), { code: 'notAllowed' });
});

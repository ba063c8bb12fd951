/** The moves of a shard whose replicas are in several regions. The first letter of a name is its region. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DesiredPlacement } from '../../../cluster/placement/desired-placement.ts';
import { nextMove } from '../../../cluster/placement/next-move.ts';
import { type NodeId, nodeId } from '../../../runtime/base/ids.ts';
import { inRegions, mapOf } from './maps.ts';
import { shardOfWords } from './shard-words.ts';

interface Situation {
  /** The members, all of which should vote. The leader region is `a`. */
  readonly wanted: string;
  /** The first one leads. */
  readonly voters: string;
  /** The entries by which a follower is behind the commit index. */
  readonly behind?: Readonly<Record<string, number>>;
  readonly dead?: NodeId;
  readonly unfit?: NodeId;
}

function desiredOf(wanted: string, voters: readonly string[] = []): DesiredPlacement {
  const members = inRegions(wanted);
  const leaving = voters
    .filter((voter) => !members.some(({ id }) => id === voter))
    .map((id) => ({ id, region: id[0]!, state: 'leaving' as const }));
  return new DesiredPlacement(mapOf({ nodes: [...members, ...leaving], shardCount: 1, leaderRegion: 'a' }));
}

function moveOf({ wanted, voters: words, behind = {}, dead, unfit }: Situation): string {
  const voters = words.split(' ').map(nodeId);
  const self = voters[0]!;
  const { group: usual, at } = shardOfWords('1', '1');
  const isAlive = (node: NodeId): boolean => node !== dead;
  const followers = voters.slice(1).map((node) => ({
    node,
    match: usual.committed - (behind[node] ?? 0),
    state: 'replicate' as const,
    isAlive: isAlive(node),
    isInstalling: false,
  }));
  const configuration = { voters, learners: [], witness: voters.find((node) => node === 'w') ?? null };
  const group = { ...usual, leader: self, configuration, followers };
  const nodes = { self, mayLead: true, isAlive, isSteady: isAlive, isFit: (node: NodeId) => node !== unfit };
  const { move } = nextMove(group, desiredOf(wanted, voters), nodes, at);
  if (move.kind === 'change') return `${move.change.kind} ${move.change.node}`;
  return move.kind === 'transfer' ? `transfer ${move.to}` : move.kind;
}

void test('a replica stays while it has committed entries that would otherwise be in one region only', () => {
  for (const [wanted, voters] of [
    ['a1 a2 b2', 'a1 a2 b1 b2'],
    ['a1 b2 w!', 'a1 b1 b2 w'],
  ] as const) {
    assert.equal(moveOf({ wanted, voters, behind: { b2: 1 } }), 'wait', wanted);
    assert.equal(moveOf({ wanted, voters }), 'remove b1', wanted);
    assert.equal(moveOf({ wanted, voters, behind: { b1: 3, b2: 3 } }), 'remove b1', wanted);
  }
});

void test('a move within the leader region does not wait for entries that are on their way to another region', () => {
  assert.equal(moveOf({ wanted: 'a1 a3 b1', voters: 'a1 a2 a3 b1', behind: { b1: 3 } }), 'remove a2');
});

void test('leadership returns to the leader region while the assigned leader is down or drained', () => {
  const situation = { wanted: 'a1 a2 b1', voters: 'b1 a1 a2' };
  const assigned = desiredOf(situation.wanted).goals[0]!.assigned!;
  const other = assigned === 'a1' ? 'a2' : 'a1';
  assert.equal(moveOf(situation), `transfer ${assigned}`);
  assert.equal(moveOf({ ...situation, dead: assigned }), `transfer ${other}`);
  assert.equal(moveOf({ ...situation, unfit: assigned }), `transfer ${other}`);
  assert.equal(moveOf({ ...situation, voters: `${other} ${assigned} b1`, dead: assigned }), 'rest');
});

/** Membership operations that would weaken the spread over regions. The first letter of a name is its region. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberOrder } from '../../../../cluster/admin/operations/orders.ts';
import { judgeRegions } from '../../../../cluster/admin/operations/region-checks.ts';
import { changedMembers } from '../../../../cluster/membership/metadata/member-rules.ts';
import type { ClusterMap, MemberCommand } from '../../../../cluster/membership/metadata/protocol.ts';
import { DesiredPlacement } from '../../../../cluster/placement/desired-placement.ts';
import { nodeId, shardId } from '../../../../runtime/base/ids.ts';
import { inRegions, mapOf } from '../../placement/maps.ts';

const b1 = nodeId('b1');
const mapIn = (nodes: string, policy: Partial<ClusterMap> = {}): ClusterMap => ({
  ...mapOf({ nodes: inRegions(nodes), shardCount: 2 }),
  ...policy,
});
const warningsOf = (map: ClusterMap, command: MemberCommand): string =>
  judgeRegions(command as MemberOrder, map, changedMembers(map, command, 0)!).join('\n');

void test('with durability regions, the last node of the second region can only be removed', () => {
  const map = mapIn('a1 a2 b1 w!', { durability: 'regions' });
  assert.throws(() => warningsOf(map, { kind: 'leave', node: b1 }), { code: 'lastOfRegion' });
  assert.throws(() => warningsOf(map, { kind: 'standby', node: b1, isStandby: true }), { code: 'lastOfRegion' });
  assert.match(warningsOf(map, { kind: 'remove', node: b1 }), /writes will be refused/);
  assert.equal(warningsOf(map, { kind: 'leave', node: nodeId('a2') }), '');
});

void test('an operation warns if it ends the tolerance of a region loss, or empties the leader region', () => {
  assert.match(warningsOf(mapIn('a1 a2 b1 b2 w!'), { kind: 'leave', node: nodeId('w') }), /loss of region a\./);
  assert.match(warningsOf(mapIn('a1 b1 c1 c2'), { kind: 'leave', node: b1 }), /loss of region c\./);
  const led = mapIn('a1 b1 c1 d1', { leaderRegion: 'b' });
  assert.match(warningsOf(led, { kind: 'leave', node: b1 }), /^No node will remain in b [^\n]*$/);
});

void test('a move that would give one region a majority is refused', () => {
  const map = mapIn('a1 a2 b1 w!');
  const shard = shardId(0);
  const [from, to] = new DesiredPlacement(map).voters(shard).includes(nodeId('a1')) ? ['a1', 'a2'] : ['a2', 'a1'];
  const move = { kind: 'move', shard, from: nodeId(from), to: nodeId(to) } as const;
  assert.equal(warningsOf(map, move), '');
  assert.throws(() => warningsOf(map, { ...move, from: b1 }), { code: 'moveAcrossRegions' });
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { judgeRegions } from '../../../cluster/admin/operations/region-checks.ts';
import { judgeOrder } from '../../../cluster/admin/operations/safety-checks.ts';
import type { Copy, Holdings } from '../../../cluster/admin/quorum-recovery/holdings.ts';
import { planOf } from '../../../cluster/admin/quorum-recovery/plan.ts';
import { decodeHoldings, encodeHoldings } from '../../../cluster/admin/quorum-recovery/wire.ts';
import { standbyProblems, standbyStatusOf } from '../../../cluster/admin/standby/standby-status.ts';
import { factsOf } from '../../../cluster/admin/status/facts.ts';
import type { ClusterReport } from '../../../cluster/admin/status/report.ts';
import { membersScreen } from '../../../cluster/admin/status/screens.ts';
import { changedMembers } from '../../../cluster/membership/metadata/member-rules.ts';
import type { ClusterMap } from '../../../cluster/membership/metadata/protocol.ts';
import { DesiredPlacement } from '../../../cluster/placement/desired-placement.ts';
import { nextMove } from '../../../cluster/placement/next-move.ts';
import type { StandbyReport } from '../../../cluster/standby/standby-report.ts';
import { logIndex, nodeId, shardId, term } from '../../../runtime/base/ids.ts';
import { sample } from '../admin/cli/sample-report.ts';
import { mapOf, type NodeWords } from '../placement/maps.ts';
import { n, shardOfWords, wordsOf } from '../placement/shard-words.ts';

/** Nodes whose names start with `s` are standbys. */
const withStandbys = (map: ClusterMap): ClusterMap => ({
  ...map,
  features: ['regions'],
  nodes: map.nodes.map((node) => (node.id.startsWith('s') ? { ...node, isStandby: true } : node)),
});
const mapWith = (...nodes: (string | NodeWords)[]): ClusterMap => withStandbys(mapOf({ nodes, shardCount: 16 }));
const learnersOf = (map: ClusterMap): string[] => {
  return new DesiredPlacement(map).goals.slice(0, -1).map(({ learners }) => learners.join());
};

void test('standbys share the shards as learners, and change no voter or leader', () => {
  const votes = (map: ClusterMap) => new DesiredPlacement(map).goals.map(({ voters, assigned }) => [voters, assigned]);
  const map = mapWith('n1', 'n2', 'n3', 's1', 's2');
  assert.deepEqual(votes(map), votes(mapWith('n1', 'n2', 'n3')));
  assert.deepEqual(new Set(learnersOf(map)), new Set(['s1', 's2']));
  const absent = (id: string): NodeWords => ({ id, isAbsent: true });
  assert.deepEqual(new Set(learnersOf(mapWith('n1', absent('s1'), 's2'))), new Set(['s2']));
  assert.deepEqual(learnersOf(mapWith('n1', absent('s1'), absent('s2'))), learnersOf(map));
});

void test('a standby keeps its replica until the next standby has caught up', () => {
  const moveOf = (is: string, when = ''): string => {
    const { group, goals, nodes, at } = shardOfWords(is, '1 2 3 | 5', when);
    const goal = { ...goals.goal(group.shard), standbys: [n(4), n(5)] };
    return wordsOf(nextMove(group, { ...goals, goal: () => goal }, nodes, at).move);
  };
  assert.equal(moveOf('1 2 3 | 4'), 'addLearner 5');
  assert.equal(moveOf('1 2 3 | 4 5~'), 'wait');
  assert.equal(moveOf('1 2 3 | 4', 'dead4 gone4 dead5'), 'rest');
  assert.equal(moveOf('1 2 3 | 4 5'), 'remove 4');
});

void test('leadership does not wait for a standby whose snapshot has not started', () => {
  const moveOf = (when: string): string => {
    const { group, goals, nodes, at } = shardOfWords('1 2 3', '1 2 3 | 4', when);
    const goal = { ...goals.goal(group.shard), standbys: [n(4)] };
    return wordsOf(nextMove(group, { ...goals, goal: () => goal }, nodes, at).move);
  };
  assert.equal(moveOf('full4 assigned2'), 'transfer 2');
  assert.equal(moveOf('full4 assigned1'), 'wait');
  assert.equal(moveOf('assigned2'), 'addLearner 4');
});

void test('with durability regions, the last voter of the second region does not become a standby', () => {
  const plain = mapWith('n1', 'n2', 'n3');
  const nodes = plain.nodes.map((node) => ({ ...node, region: node.id === 'n3' ? 'west' : 'east' }));
  const order = { kind: 'standby', node: n(3), isStandby: true } as const;
  const judge = (map: ClusterMap) => judgeRegions(order, map, changedMembers(map, order, 0)!);
  assert.throws(() => judge({ ...plain, nodes, durability: 'regions' }), { code: 'lastOfRegion' });
  assert.deepEqual(judge({ ...plain, nodes }), []);
});

void test('the map refuses a standby that would leave no voter, or that stores no mail', () => {
  const enable = (map: ClusterMap, node: string) =>
    changedMembers(map, { kind: 'standby', node: nodeId(node), isStandby: true }, 0);
  const map = mapWith('n1', 's1', { id: 'w', role: 'witness' });
  assert.equal(enable(map, 's1'), null);
  assert.throws(() => enable(map, 'n1'), { code: 'lastMember' });
  assert.throws(() => enable(map, 'w'), { code: 'badStandby' });
  assert.throws(() => enable(mapOf({ nodes: ['n1', 'n2'] }), 'n2'), { code: 'featureOff' });
  assert.throws(() => changedMembers(map, { kind: 'leave', node: n(1) }, 0), { code: 'lastMember' });
  const move = { kind: 'move', shard: shardId(0), from: n(1), to: nodeId('s1') } as const;
  assert.throws(() => changedMembers(map, move, 0), { code: 'badStandby' });
});

void test('a voter does not become a standby while another voter is down', () => {
  const order = { kind: 'standby', node: n(2), isStandby: true } as const;
  assert.throws(() => judgeOrder(order, factsOf(sample({ nodes: 'n1 n2 n3', dead: 'n3' }))), { code: 'nodeDead' });
  assert.match(judgeOrder(order, factsOf(sample({ nodes: 'n1 n2 n3' }))).join(), /Only 2 voting nodes/);
});

void test('the list of members tells a standby from a voter without replicas', () => {
  const report = sample({ nodes: 'n1 s1' });
  const screen = membersScreen(factsOf({ ...report, map: withStandbys(report.map!) }));
  assert.match(screen, /^n1 +member .*\ns1 +standby /m);
});

/** One replica per point. Null: the node has none. */
function holdings(node: string, points: readonly (number | null)[], more: Partial<Copy> = {}): Holdings {
  const last = { index: logIndex(9), term: term(2) };
  const copy = { last, reached: last, newestMs: 1, isStopped: true, channels: { letGo: [], taken: [] } };
  const copies = points.map((recoveryPointMs): Copy => {
    return recoveryPointMs === null ? { ...copy, kept: 'none' } : { ...copy, kept: 'newest', recoveryPointMs, ...more };
  });
  const sent = encodeHoldings({ node: nodeId(node), fellows: [], isHalted: false, copies });
  return decodeHoldings(nodeId(node), sent, points.length - 1);
}

const planWith = (all: readonly Holdings[], alive: readonly string[] = all.map(({ node }) => node)) =>
  planOf({
    self: all[0]!.node,
    map: withStandbys(mapOf({ nodes: ['n1', 'n2', 'n3', 's1', 's2', 's3'], shardCount: 2 })),
    holdings: all,
    wish: {},
    isAlive: (node) => alive.includes(node),
    lostMs: () => null,
  });

void test('the recovery point of a promotion is that of the shard that is furthest behind', () => {
  const first = holdings('s1', [50, null, 70]);
  const plan = planWith([first, holdings('s2', [60, 65, 40])]);
  assert.deepEqual([plan.refusal, plan.recoveryPointMs, plan.standbys], [null, 60, ['s1', 's2']]);
  assert.equal(planWith([first]).recoveryPointMs, null);
  assert.equal(planWith([first, holdings('s2', [60, 65, 40], { kept: 'older' })]).recoveryPointMs, null);
});

void test('losing the standbys is no reason to promote', () => {
  const serving = ['n1', 'n2'].map((node) => holdings(node, [1, 1, 1], { isStopped: false }));
  assert.equal(planWith(serving).refusalReason, 'hasQuorum');
});

void test('status combines the standbys, and reports one that lags or lacks shards', () => {
  const own = (points: readonly (number | null)[], more: Partial<StandbyReport>): StandbyReport => {
    const counts = { shards: 2, missingShards: 0, shardsWithoutPoint: 0, lagEntries: 3, shardsWithNotices: 0 };
    return { nowMs: 100_000, points, recoveryPointMs: null, ...counts, ...more };
  };
  const reportWith = (other?: StandbyReport): ClusterReport => {
    const report = sample({ nodes: 's1 s2 n1', dead: 'n1', shards: 2 });
    const health = {
      problems: [],
      unfit: null,
      mesh: null,
      damagedShards: [],
      unreachable: [],
      ...(other && { standby: other }),
    };
    const surveys = [{ node: nodeId('s2'), hasAnswered: true, health, deadLetters: 0, deadLetterShards: [] }];
    const standby = own([98_000, null, 98_000], { recoveryPointMs: 98_000 });
    return { ...report, map: withStandbys(report.map!), surveys, standby };
  };
  const lagging = reportWith(own([null, 80_000, 97_000], { recoveryPointMs: 80_000 }));
  const { isComplete, recoveryPointMs, lagMs, lagEntries } = standbyStatusOf(lagging);
  assert.deepEqual([isComplete, recoveryPointMs, lagMs, lagEntries], [true, 80_000, 20_000, 6]);
  assert.deepEqual(
    standbyProblems(lagging).map((each) => [each.code, each.nodes, each.lagMs]),
    [['standbyLagging', ['s2'], 20_000]],
  );
  const copying = reportWith(own([null, null, 97_000], { missingShards: 1 }));
  assert.equal(standbyStatusOf(copying).recoveryPointMs, null);
  assert.deepEqual(
    standbyProblems(copying).map(({ text }) => text),
    ['standby s2 lacks 1 of its 2 shards'],
  );
  for (const empty of [reportWith(), reportWith(own([null, null, null], { shards: 0 }))]) {
    assert.deepEqual(
      standbyProblems(empty).map(({ code, text }) => [code, text]),
      [['standbyIncomplete', 'standby s2 has no shards yet']],
    );
    assert.deepEqual(standbyProblems({ ...empty, surveys: [] }), []);
  }
});

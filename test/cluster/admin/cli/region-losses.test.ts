// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { factsOf } from '../../../../cluster/admin/status/facts.ts';
import { toleranceLines } from '../../../../cluster/admin/status/fault-tolerance.ts';
import type { ClusterReport } from '../../../../cluster/admin/status/report.ts';
import { membersScreen, statusJson, statusScreen } from '../../../../cluster/admin/status/screens.ts';
import type { ClusterMap } from '../../../../cluster/membership/metadata/protocol.ts';
import { id, nowMs, sample, type SampleOptions } from './sample-report.ts';

/** `labels` has one `node=region` or `node=region/zone` for each node. A node whose name starts with `s` is a standby. */
function cluster(labels: string, options: Partial<SampleOptions> = {}, map: Partial<ClusterMap> = {}): ClusterReport {
  const places = new Map(labels.split(' ').map((label) => label.split('=') as [string, string]));
  const report = sample({ nodes: [...places.keys()].join(' '), leader: () => 'n1', ...options });
  const nodes = report.map!.nodes.map((node) => {
    const [region = '', zone = ''] = places.get(node.id)!.split('/');
    return { ...node, region, zone, isStandby: node.id.startsWith('s') };
  });
  return { ...report, map: { ...report.map!, features: ['regions'], nodes, ...map } };
}

const lossesOf = (report: ClusterReport): string[] =>
  statusJson(report).regions!.losses.map(({ region, outcome, mailAtRisk }) => `${region} ${outcome} ${mailAtRisk}`);
const codesOf = (report: ClusterReport): string[] => statusJson(report).problems.map(({ code }) => code);
const strict = { durability: 'regions' } as const;

void test('a cluster without regions, or with a node that does not support them, reports none', () => {
  assert.equal(statusJson(cluster('n1= n2= n3=')).regions, null);
  assert.equal(statusJson(cluster('n1=a n2=b n3=c', {}, { features: [] })).regions, null);
  assert.doesNotMatch(membersScreen(factsOf(cluster('n1= n2= n3='))), /REGION/);
});

void test('three regions survive the loss of any one, at both durability levels', () => {
  for (const map of [{}, strict]) {
    const report = cluster('n1=a n2=b n3=c', {}, map);
    assert.deepEqual(lossesOf(report), ['a survives none', 'b survives none', 'c survives none']);
    assert.deepEqual([codesOf(report), statusJson(report).faultTolerance], [[], 1]);
  }
  const report = cluster('n1=a n2=b n3=c', {}, { leaderRegion: 'a' });
  assert.match(statusScreen(report), /leaders in a\n +loss of a: service continues · no accepted data is lost\n/);
  assert.match(membersScreen(factsOf(report)), /REGION/);
});

void test('a voter that is down or catching up does not count', () => {
  const expected = ['a stops none', 'b stops none', 'c survives none'];
  assert.deepEqual(lossesOf(cluster('n1=a n2=b n3=c', { dead: 'n3' })), expected);
  assert.deepEqual(lossesOf(cluster('n1=a n2=b n3=c', { group: () => ({ catchingUp: [id('n3')] }) })), expected);
});

void test('of two regions, the one with the majority can take recent mail with it unless the level is regions', () => {
  assert.deepEqual(lossesOf(cluster('n1=a n2=a n3=b')), ['a stops recent', 'b survives none']);
  const report = cluster('n1=a n2=a n3=b', {}, strict);
  assert.deepEqual(lossesOf(report), ['a stops none', 'b defersMail none']);
  assert.equal(statusJson(report).faultTolerance, 0);
  assert.match(toleranceLines(factsOf(report))[0]!, /must be stored in two regions/);
  assert.deepEqual(codesOf(report), []);
});

void test('a witness in a third region keeps a quorum, but is no copy', () => {
  const labels = 'n1=a n2=b w1=c n4=a';
  const report = cluster(labels, { witness: 'w1' });
  assert.deepEqual(lossesOf(report), ['a survives none', 'b survives none', 'c survives none']);
  assert.match(toleranceLines(factsOf(report))[0]!, /^Two regions and a witness: the cluster tolerates/);
  const deferring = ['a defersMail none', 'b defersMail none', 'c survives none'];
  assert.deepEqual(lossesOf(cluster(labels, { witness: 'w1' }, strict)), deferring);
  const onOneDisk = cluster(labels, { witness: 'w1', group: () => ({ isOnOneDisk: true }) });
  assert.equal(lossesOf(onOneDisk)[0], 'a stops recent');
});

void test('one region loses everything, or only recent mail once a standby elsewhere has all shards', () => {
  const report = cluster('n1=a n2=a n3=a s1=b');
  assert.deepEqual(lossesOf(report), ['a stops all']);
  const points = Array.from({ length: 7 }, () => nowMs);
  const standby = {
    nowMs,
    points,
    shards: 7,
    missingShards: 0,
    recoveryPointMs: nowMs,
    lagEntries: 0,
    shardsWithNotices: 0,
  };
  const health = { problems: [], unfit: null, mesh: null, damagedShards: [], unreachable: [], standby };
  const rest = { surveys: [{ node: id('s1'), hasAnswered: true, deadLetters: 0, deadLetterShards: [], health }] };
  assert.deepEqual(lossesOf(cluster('n1=a n2=a n3=a s1=b', { rest })), ['a stops recent']);
  assert.deepEqual(lossesOf(cluster('n1=a n2=a n3=a s1=a', { rest })), ['a stops all']);
});

void test('one voting node with a standby is not called a single node', () => {
  assert.match(toleranceLines(factsOf(cluster('n1=a s1=b'))).join(' '), /^One voting node: .*ringpost promote/);
});

void test('three regions whose replicas are not spread yet are a problem', () => {
  const [problem] = statusJson(cluster('n1=a n2=a n3=b n4=c')).problems.filter(({ code }) => code === 'regionAtRisk');
  assert.equal(problem?.text, 'losing region a would stop 6 shards: the other regions have no quorum');
  assert.deepEqual(problem.nodes, ['n1', 'n2']);
});

void test('a node without a region counts as lost with each region', () => {
  const report = cluster('n1=a n2=b n3= n4=c');
  assert.deepEqual(lossesOf(report), ['a stops recent', 'b stops recent', 'c survives none']);
  assert.match(statusScreen(report), /counted as lost with each: n3\n[^]*fix: set node.region on n3/);
});

void test('zones of the same name in different regions are different zones', () => {
  assert.deepEqual(codesOf(cluster('n1=a/1 n2=b/1 n3=c/2')), []);
});

// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { factsOf } from '../../../../cluster/admin/status/facts.ts';
import {
  faultToleranceOf,
  replicationProgress,
  toleranceLines,
} from '../../../../cluster/admin/status/fault-tolerance.ts';
import { formatSpan } from '../../../../cluster/admin/status/format.ts';
import { linkRefusals } from '../../../../cluster/mesh/codes.ts';
import { explained } from '../../../../runtime/base/errors.ts';
import { problemsOf } from '../../../../cluster/admin/status/problems.ts';
import type { ClusterReport } from '../../../../cluster/admin/status/report.ts';
import { id, ms, nowMs, sample } from './sample-report.ts';
import type { NodeRecord } from '../../../../cluster/membership/metadata/protocol.ts';

const texts = (report: ClusterReport): string[] => problemsOf(factsOf(report)).map(({ text }) => text);
/** Each problem as its code and the affected nodes. */
const codes = (report: ClusterReport): string[] =>
  problemsOf(factsOf(report)).map(({ code, nodes }) => [code, ...nodes].join(' '));
const fixes = (report: ClusterReport): string =>
  problemsOf(factsOf(report))
    .map(({ cure }) => cure)
    .join('\n');

void test('three nodes that are well have no problem, and the screen says that any one may die', () => {
  const facts = factsOf(sample({ nodes: 'n1 n2 n3' }));
  assert.deepEqual(problemsOf(facts), []);
  assert.equal(replicationProgress(facts), null);
  assert.deepEqual(toleranceLines(facts), ['The cluster tolerates the failure of one node.']);
  assert.deepEqual(facts.sum, { total: 6, served: 6, atGoal: 6, copies: { 3: 6 } });
});

void test('a dead node is one line: since when, what came back how fast, how many copies are left', () => {
  const takeover = { node: id('n2'), atMs: ms('14:03:07'), shards: 85, shardsBack: 85, backMs: 612 };
  const report = sample({ nodes: 'n1 n2 n3', dead: 'n2', rest: { takeovers: [takeover] } });
  assert.deepEqual(texts(report), ['n2 down since 14:03:07Z · 85 shards failed over in 0.6 s · 2 of 3 replicas']);
  assert.deepEqual(codes(report), ['nodeDown n2']);
  assert.match(
    fixes(report),
    /ringpost start --data DIR" on n2; if it is running, check network connectivity to n2\.example\.net:2580/,
  );
  assert.match(toleranceLines(factsOf(report))[0] ?? '', /another node failure will stop some shards/);
  const half = sample({
    nodes: 'n1 n2 n3',
    dead: 'n2',
    rest: { takeovers: [{ ...takeover, shardsBack: 12, backMs: null }] },
  });
  assert.match(texts(half)[0] ?? '', /12 of 85 shards failed over/);
});

void test('a node that is back and lacks mail is no copy: all is not well, and no other one may die', () => {
  const back = { nodes: 'n1 n2 n3', leader: () => 'n1' };
  const facts = factsOf(sample({ ...back, group: (shard) => (shard < 2 ? { catchingUp: [id('n3')] } : {}) }));
  assert.deepEqual(problemsOf(facts), [
    {
      code: 'nodeCatchingUp',
      nodes: ['n3'],
      shards: [0, 1],
      text: 'n3 is catching up on 2 shards',
      cure: 'wait until it has caught up before you stop another node',
    },
  ]);
  assert.deepEqual(facts.sum.copies, { 2: 2, 3: 4 });
  assert.match(toleranceLines(facts)[0] ?? '', /^Until all replicas have caught up, another node failure/);
  const itself = sample({ nodes: 'n3 n1 n2', leader: () => 'n1', group: () => ({ isInstalling: true }) });
  assert.match(texts(itself)[0] ?? '', /^n3 is catching up on 6 shards/);
  const dead = sample({ ...back, dead: 'n3', group: () => ({ catchingUp: [id('n3')] }) });
  assert.deepEqual(codes(dead), ['nodeDown n3'], 'a node that is down is reported once');
});

void test('a node that died on another day says which', () => {
  const sinceMs = Date.UTC(2026, 10, 20, 1, 2, 3);
  const report = sample({ nodes: 'n1 n2 n3', dead: 'n3', peer: (node) => (node === 'n3' ? { sinceMs } : {}) });
  assert.match(texts(report)[0] ?? '', /^n3 down since 2026-11-20 01:02:03Z/);
  const never = sample({ nodes: 'n1 n2 n3', dead: 'n3', peer: (node) => (node === 'n3' ? { sinceMs: null } : {}) });
  assert.match(texts(never)[0] ?? '', /^n3 has not been seen since this node started at 13:00:00Z/);
});

void test('growing: the progress, and a problem for each node whose replicas are being built', () => {
  const facts = factsOf(
    sample({
      nodes: 'n1 n2 n3',
      voters: (shard) => (shard < 2 ? 'n1 n2 n3' : 'n1'),
      learners: (shard) => (shard === 2 ? 'n2' : null),
      leader: () => 'n1',
    }),
  );
  assert.deepEqual(codes(facts.report), ['replicasBuilding n2', 'replicasBuilding n3']);
  assert.equal(texts(facts.report)[0], 'replicas of 4 shards are still being built on n2');
  assert.equal(replicationProgress(facts), 'shards with 3 replicas: 2 of 6');
  assert.equal(facts.sum.atGoal, 2);
  assert.deepEqual(facts.sum.copies, { 1: 4, 3: 2 });
  assert.match(toleranceLines(facts)[0] ?? '', /Until all shards are fully replicated/);
  assert.deepEqual(
    facts.shards.map(({ state }) => state),
    ['ok', 'ok', 'moving', 'moving', 'moving', 'moving'],
  );
});

void test('one node and two nodes are told what they do not survive', () => {
  assert.match(
    toleranceLines(factsOf(sample({ nodes: 'n1' })))[0] ?? '',
    /^Single node: .*not the loss of this machine\.$/,
  );
  const two = factsOf(sample({ nodes: 'n1 n2' }));
  assert.deepEqual(problemsOf(two), []);
  assert.match(toleranceLines(two).join(' '), /^Two nodes: .*defers writes until it returns/);
  assert.match(toleranceLines(two)[1] ?? '', /third machine/);
});

void test('of two nodes the survivor says that its shards are stopped', () => {
  const report = sample({ nodes: 'n1 n2', dead: 'n2', leader: () => null });
  assert.deepEqual(codes(report), ['nodeDown n2', 'shardsStopped n2', 'metadataLeaderless n2']);
  assert.match(texts(report)[0] ?? '', /1 of 2 replicas$/);
  assert.deepEqual(problemsOf(factsOf(report))[1]?.shards, [0, 1, 2, 3, 4, 5]);
  assert.match(fixes(report), /no writes are accepted/);
  const growing = sample({
    nodes: 'n1 n2',
    dead: 'n2',
    voters: (shard) => (shard === 0 ? 'n1 n2' : 'n1'),
    leader: (shard) => (shard === 0 ? null : 'n1'),
  });
  assert.doesNotMatch(fixes(growing), /no writes are accepted/, 'most shards still have one voter');
});

void test('permanent loss of quorum: promote is offered also where no node has all shards', () => {
  const lost = { leader: () => null, dead: 'n3 n4' };
  assert.match(fixes(sample({ nodes: 'n1 n3 n4', ...lost })), /run "ringpost promote"$/m);
  const spread = sample({
    nodes: 'n1 n2 n3 n4',
    ...lost,
    voters: (shard) => (shard % 2 === 0 ? 'n2 n3 n4' : 'n1 n3 n4'),
  });
  assert.match(fixes(spread), /run "ringpost promote"$/m);
});

void test('a node that reaches none of several others says what that means', () => {
  const cut = { nodes: 'n1 n2 n3', dead: 'n2 n3' };
  assert.equal(
    texts(sample({ ...cut, leader: () => null }))[0],
    'n1 cannot reach any other node, so it accepts no writes',
  );
  const some = sample({
    ...cut,
    voters: (shard) => (shard < 2 ? 'n1 n2' : 'n1'),
    leader: (shard) => (shard < 2 ? null : 'n1'),
  });
  assert.equal(texts(some)[0], 'n1 cannot reach any other node, so 2 shards are stopped');
  assert.match(fixes(some), /n2 at n2\.example\.net:2580, n3 at n3\.example\.net:2580/);
  assert.equal(codes(some)[0], 'nodeIsolated n1');
});

void test('a majority that is alive and has no leader yet waits for its election', () => {
  const report = sample({ nodes: 'n1 n2 n3', leader: (shard) => (shard === 4 ? null : 'n1') });
  assert.deepEqual(
    problemsOf(factsOf(report)).map(({ code, shards }) => [code, shards]),
    [['shardsLeaderless', [4]]],
  );
});

void test('a node that joined and was not started is told apart from a dead one', () => {
  const report = sample({ nodes: 'n1 n2', admitted: 'n3' });
  assert.deepEqual(codes(report), ['nodeNotStarted n3']);
});

const knocking = { isRunning: true, outbound: null, inbound: { cause: 'timedOut', address: 'n2.nat:2580' } } as const;

void test('a node that has joined and never had a link names its closed port, and does not advise promote', () => {
  const own = { nodes: 'n2 n1', dead: 'n1', leader: () => null, group: () => ({ voters: [] }) };
  const rest = { map: null, placement: null };
  const report = sample({ ...own, rest, peer: () => ({ contact: knocking }) });
  assert.deepEqual(codes(report), ['nodeUnreachable n1', 'mapUnknown n2']);
  assert.deepEqual(toleranceLines(factsOf(report)), []);
  assert.equal(texts(report)[0], 'n1 is running, but n1 cannot connect to n2 at n2.nat:2580: connection timed out');

  const outbound = { cause: 'unresolved', address: 'n1.typo:2580' } as const;
  const blind = sample({ ...own, rest, peer: () => ({ contact: { isRunning: false, outbound, inbound: null } }) });
  assert.match(texts(blind).join(), /cannot connect to n1 at n1\.typo:2580 \(the name does not resolve\)$/);
  assert.doesNotMatch(fixes(report) + fixes(blind), /promote/);
});

void test('a single node that members of another cluster look for is not healthy', () => {
  const refusal = { ...linkRefusals.formerCluster('n2', 'cl0'), from: '192.0.2.2', count: 3 };
  const seen = (nodes: string, agoMs: number) =>
    sample({ nodes, rest: { refusals: [{ ...refusal, atMs: nowMs - agoMs }] } });
  assert.deepEqual(codes(seen('n1', 5_000)), ['formerCluster n1']);
  assert.deepEqual([codes(seen('n1', 90_000)), codes(seen('n1 n2 n3', 5_000))], [[], []]);
});

const rejecting = (message: { text: string; fix?: string }) => {
  const refusal = { atMs: nowMs, code: 'diskOlder', ...message };
  const report = sample({ nodes: 'n1 n2 n3', dead: 'n2', peer: (node) => (node === 'n2' ? { refusal } : {}) });
  return problemsOf(factsOf(report))[0]!;
};

void test('a rejected member is shown with the reason and the fix of the rejection', () => {
  const { code, refusalCode, nodes, text, cure } = rejecting(
    explained({ problem: 'The disk is old.', fix: 'rejoin.' }),
  );
  assert.deepEqual([code, refusalCode, nodes, cure], ['nodeRejected', 'diskOlder', ['n2'], 'rejoin.']);
  assert.match(text, /: The disk is old \[diskOlder\]$/);
});

void test('text from a node of the first release has no fix field and is shown in full', () => {
  const old = 'its disk is older. Cure: join again';
  assert.ok(rejecting({ text: old }).text.endsWith(`${old} [diskOlder]`));
  const unfitReason = 'the disk hangs; look at the disk of this node';
  assert.ok(texts(sample({ nodes: 'n1 n2 n3', self: { unfitReason } }))[0]?.endsWith(unfitReason));
});

void test('five replicas that are shrinking to three tolerate only one failure', () => {
  const nodes = 'n1 n2 n3 n4 n5';
  assert.equal(faultToleranceOf(factsOf(sample({ nodes, voters: () => nodes }))), 1);
});

void test('fault tolerance counts only voters that are up and up to date', () => {
  const tolerance = (options: Parameters<typeof sample>[0]): number => faultToleranceOf(factsOf(sample(options)));
  assert.deepEqual(
    ['n1', 'n1 n2', 'n1 n2 n3', 'n1 n2 n3 n4 n5'].map((nodes) => tolerance({ nodes })),
    [0, 0, 1, 1],
  );
  const three = { nodes: 'n1 n2 n3', leader: () => 'n1' };
  assert.equal(tolerance({ ...three, dead: 'n2' }), 0);
  assert.equal(tolerance({ ...three, dead: 'n2 n3' }), 0);
  assert.equal(tolerance({ ...three, group: (shard) => (shard === 0 ? { catchingUp: [id('n3')] } : {}) }), 0);
  assert.equal(tolerance({ ...three, voters: (shard) => (shard === 0 ? 'n1 n2' : 'n1 n2 n3') }), 0);
  assert.equal(
    tolerance({ ...three, voters: (shard) => (shard === 6 ? 'n1 n2' : 'n1 n2 n3') }),
    0,
    'the metadata shard',
  );
  const witnessed = { nodes: 'n1 n2 w1', witness: 'w1', leader: () => 'n1' };
  assert.deepEqual(
    ['', 'w1', 'n2'].map((dead) => tolerance({ ...witnessed, dead })),
    [1, 0, 0],
  );
});

void test('a recently rejected client is listed with its count, and an old rejection is not', () => {
  const refusals = [
    { atMs: nowMs - 5_000, from: '192.0.2.9:4711', code: 'otherCluster', text: 'it is of another cluster', count: 12 },
    { atMs: nowMs - 3_600_000, from: '192.0.2.8:1', code: 'otherCluster', text: 'long ago', count: 1 },
  ];
  const report = sample({ nodes: 'n1 n2 n3', rest: { refusals } });
  assert.deepEqual(texts(report), [
    'rejected 192.0.2.9:4711: it is of another cluster [otherCluster] · 12 times · 14:03:15Z',
  ]);
});

void test('of three clocks the one that is wrong is named; of two, both are off from each other', () => {
  const tenMinutes = 600_000;
  const offThere = sample({ nodes: 'n1 n2 n3', peer: (node) => (node === 'n3' ? { wallAheadMs: tenMinutes } : {}) });
  assert.deepEqual(texts(offThere), ['the clock of n3 is 10.0 min ahead of the others, so it does not lead shards']);
  const offHere = sample({ nodes: 'n1 n2 n3', peer: () => ({ wallAheadMs: tenMinutes }) });
  assert.deepEqual(texts(offHere), ['the clock of n1 is 10.0 min behind the others, so it does not lead shards']);
  const two = sample({ nodes: 'n1 n2', peer: () => ({ wallAheadMs: -3_000 }) });
  assert.deepEqual(texts(two), [
    'the clock of n1 is 3.0 s ahead of the others',
    'the clock of n2 is 3.0 s behind the others',
  ]);
  const far = sample({ nodes: 'n1 n2', peer: () => ({ wallAheadMs: tenMinutes }) });
  assert.doesNotMatch(texts(far).join(), /does not lead/, 'of two nobody knows which one is wrong, so both lead');
});

void test('what ails this node itself is said first: mesh port, disk, no map', () => {
  const mesh = explained({ problem: '127.0.0.1:2580 is in use.', fix: 'choose another address' });
  const unfit = explained({ problem: 'the disk is stalled; a write has waited 2.0 s.', fix: 'check the disk' });
  const report = sample({
    nodes: 'n1 n2 n3',
    self: { meshProblem: mesh.text, meshFix: mesh.fix!, unfitReason: unfit.text, unfitFix: unfit.fix! },
    rest: { map: null, placement: null },
  });
  const found = problemsOf(factsOf(report));
  assert.deepEqual(codes(report), ['meshUnavailable n1', 'nodeUnfit n1', 'mapUnknown n1']);
  assert.deepEqual(
    found.slice(0, 2).map(({ text, cure }) => [text, cure]),
    [
      ['other nodes cannot reach this node: 127.0.0.1:2580 is in use', 'choose another address'],
      ['n1 does not lead shards: the disk is stalled; a write has waited 2.0 s', 'check the disk'],
    ],
  );
});

void test('a single node whose mesh port is taken has no problem; it says that none can join', () => {
  const facts = factsOf(sample({ nodes: 'n1', self: { meshProblem: 'the port is taken. Cure: choose another' } }));
  assert.deepEqual(problemsOf(facts), []);
  assert.equal(toleranceLines(facts)[1], 'Other nodes cannot join: the port is taken. Cure: choose another');
});

void test('a damaged copy, and a peer that is unfit, are said', () => {
  const damaged = sample({ nodes: 'n1 n2 n3', group: (shard) => (shard === 1 ? { damagedFrom: 5 } : {}) });
  assert.deepEqual([codes(damaged), problemsOf(factsOf(damaged))[0]?.shards], [['shardsDamaged n1'], [1]]);
  const unfit = sample({ nodes: 'n1 n2 n3', peer: (node) => (node === 'n2' ? { isFit: false } : {}) });
  assert.deepEqual(codes(unfit), ['nodeUnfit n2']);
});

void test('spans of time are short and have a unit', () => {
  assert.deepEqual([400, 600_000, 8 * 3_600_000, 4 * 86_400_000].map(formatSpan), [
    '0.4 s',
    '10.0 min',
    '8.0 h',
    '4.0 d',
  ]);
});

void test('a dead node whose copies can be made elsewhere may be removed, and it is said when that happens by itself', () => {
  const fixOf = (nodes: string, repairInMs: number | null) =>
    problemsOf(factsOf(sample({ nodes, dead: 'n2', peer: () => ({ repairInMs }) })))[0]!.cure;
  assert.match(fixOf('n1 n2 n3 n4', 840_000), /"ringpost remove n2" \(.* starts in 14.0 min\)$/);
  assert.match(fixOf('n1 n2 n3 n4', 0), /"ringpost remove n2" \(.* has started\)$/);
  assert.match(fixOf('n1 n2 n3', 840_000), /ringpost remove n2"$/, 'nobody else can have them');
  assert.doesNotMatch(fixOf('n1 n2', 840_000), /remove/);
  const witness = sample({ nodes: 'n1 n2 n3 w1', dead: 'n2', witness: 'w1', peer: () => ({ repairInMs: 0 }) });
  assert.match(fixes(witness), /ringpost remove n2"$/m, 'a witness takes no copies');
});

void test('a zone without which shards would stop is named, where nodes say in which they are', () => {
  const zoned = (zones: Readonly<Record<string, string>>) => {
    const report = sample({ nodes: Object.keys(zones).join(' ') });
    const nodes = report.map!.nodes.map((node) => ({ ...node, zone: zones[node.id]! }));
    return problemsOf(factsOf({ ...report, map: { ...report.map!, nodes } }));
  };
  assert.deepEqual(zoned({ n1: 'a', n2: 'b', n3: 'c' }), []);
  assert.deepEqual(zoned({ n1: '', n2: '', n3: '' }), []);
  assert.deepEqual(zoned({ n1: 'a', n2: 'a', n3: 'b' }), [
    {
      code: 'zoneAtRisk',
      nodes: ['n1', 'n2'],
      shards: [0, 1, 2, 3, 4, 5],
      text: 'losing zone a would stop 6 shards: the other zones have no quorum',
      cure: 'add a node in a third zone',
    },
  ]);
});

void test('two nodes and a witness: what they survive, and what is on one disk while a node is away', () => {
  const both = factsOf(
    sample({ nodes: 'n1 n2 w1', witness: 'w1', leader: (shard) => (shard % 2 === 0 ? 'n1' : 'n2') }),
  );
  assert.deepEqual(toleranceLines(both), [
    'Two nodes and a witness: the cluster tolerates the failure of any one node.',
  ]);
  assert.deepEqual([both.goal, both.sum.copies, problemsOf(both)], [2, { 2: 6 }, []]);
  assert.equal(replicationProgress(both), null);
  const alone = factsOf(
    sample({
      nodes: 'n1 n2 w1',
      witness: 'w1',
      dead: 'n2',
      leader: () => 'n1',
      group: (shard) => ({ isOnOneDisk: shard < 3 }),
    }),
  );
  assert.deepEqual(toleranceLines(alone), [
    'Two nodes and a witness: until n2 returns, another failure will stop shards.',
  ]);
  const behind = sample({
    nodes: 'n1 n2 w1',
    witness: 'w1',
    leader: () => 'n1',
    group: () => ({ catchingUp: [id('n2')] }),
  });
  assert.match(toleranceLines(factsOf(behind))[0] ?? '', /until n2 has caught up, another failure will stop shards/);
  const [dead, oneDisk] = problemsOf(alone);
  assert.match(dead!.text, /^n2 down since .* 1 of 2 replicas$/);
  assert.deepEqual([oneDisk!.code, oneDisk!.nodes, oneDisk!.shards], ['singleReplica', ['n1'], [0, 1, 2]]);
});

void test('two nodes alone: it is said that nothing takes over, and how to get that', () => {
  const said = toleranceLines(factsOf(sample({ nodes: 'n1 n2' }))).join(' ');
  assert.match(said, /^Two nodes: no automatic failover\. /);
  assert.match(said, /"ringpost join" on a third machine.*--witness/);
});

void test('the replicas of a full node do not count while the others have a majority', () => {
  const withFullNode = (nodes: string) => {
    const report = sample({ nodes, leader: () => 'n1' });
    const records = report.map!.nodes.map((node) => ({ ...node, isRoomLow: node.id === 'n2', isDiskFull: true }));
    return factsOf({ ...report, map: { ...report.map!, nodes: records } });
  };
  const three = withFullNode('n1 n2 n3');
  assert.deepEqual([three.sum.copies, three.shards[0]?.state, three.metadata.copies], [{ 2: 6 }, 'degraded', 3]);
  assert.match(toleranceLines(three)[0] ?? '', /full disks/);
  assert.deepEqual(withFullNode('n1 n2').sum.copies, { 2: 6 });
});

void test('a node that stopped with lost commits is reported first, until it is removed or starts again', () => {
  const report = sample({ nodes: 'n1 n2 n3', dead: 'n2' });
  const withRecord = (change: Partial<NodeRecord>): ClusterReport => {
    const nodes = report.map!.nodes.map((node) =>
      node.id === 'n2' ? { ...node, divergedIn: node.started!.incarnation, ...change } : node,
    );
    return { ...report, map: { ...report.map!, nodes } };
  };
  assert.deepEqual(codes(withRecord({})), ['commitsLost n2', 'nodeDown n2']);
  assert.doesNotMatch(fixes(withRecord({})), /ringpost start/);
  assert.deepEqual(codes(withRecord({ divergedIn: 0 })), ['nodeDown n2']);
  assert.ok(!codes(withRecord({ state: 'removed' })).includes('commitsLost n2'));
});

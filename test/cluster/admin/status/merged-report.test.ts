/** A node's report, completed by those who lead: whom it asks, whom it believes, and for how long it waits. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { factsOf } from '../../../../cluster/admin/status/facts.ts';
import type { ClusterReport, GroupReport } from '../../../../cluster/admin/status/report.ts';
import { mergedReport } from '../../../../cluster/admin/status/merged-report.ts';
import { faultToleranceOf } from '../../../../cluster/admin/status/fault-tolerance.ts';
import { StatusReporter } from '../../../../cluster/admin/status/status-reporter.ts';
import { tryLater } from '../../../../runtime/base/errors.ts';
import type { NodeId, ShardId } from '../../../../runtime/base/ids.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { loopTurns } from '../../../support/smtp-until.ts';
import { id, ids, sample } from '../cli/sample-report.ts';

/** n1 was in all shards and should have 0 and 1 only; of 2 and 3 it still has what it had. n2 leads 2, n3 leads 3. */
function ofFour(): ClusterReport {
  const wanted = ['n1 n2 n3', 'n1 n2 n4', 'n2 n3 n4', 'n2 n3 n4', 'n1 n2 n3'].map(ids);
  return sample({
    nodes: 'n1 n2 n3 n4',
    shards: 4,
    leader: () => 'n1',
    voters: (shard) => (shard === 1 ? 'n1 n2 n4' : 'n1 n2 n3'),
    rest: {
      placement: { voters: wanted, assigned: wanted.map(() => null) },
      claims: [
        { node: id('n2'), shard: 2 as ShardId, term: 9 },
        { node: id('n3'), shard: 3 as ShardId, term: 9 },
        { node: id('n2'), shard: 1 as ShardId, term: 3 },
      ],
    },
  });
}

const led = (shard: number, voters: string): GroupReport => ({
  node: id('?'),
  shard: shard as ShardId,
  role: 'leader',
  term: 9,
  leader: null,
  isServed: true,
  committed: 50,
  applied: 50,
  voters: ids(voters),
  learners: [],
  witness: null,
  isInstalling: false,
  damagedFrom: null,
  behind: [],
});

/** @param askLed answers the question for a leader's groups; `node-survey.test.ts` covers the other questions */
function merged(
  own: ClusterReport,
  askLed: (node: NodeId, which: string | null) => Promise<unknown>,
  clock: FakeClock,
): Promise<ClusterReport> {
  const ask = (node: NodeId, topic: string, which: unknown): Promise<unknown> =>
    topic === 'clusterLed' ? askLed(node, which as string | null) : Promise.resolve([]);
  return mergedReport(own, { ask, clock, waitMs: () => 1_000 });
}

void test('leaders of shards that should have no copy here complete the report', async () => {
  const asked: NodeId[] = [];
  const before = factsOf(ofFour());
  assert.equal(before.sum.atGoal, 2, 'by itself it sees what was');
  const report = await merged(
    ofFour(),
    (node, which) => {
      assert.equal(which, null);
      asked.push(node);
      return Promise.resolve([node === 'n2' ? led(2, 'n2 n3 n4') : led(3, 'n2 n3 n4')]);
    },
    new FakeClock(),
  );
  assert.deepEqual(asked.sort(), ['n2', 'n3']);
  const facts = factsOf(report);
  assert.equal(facts.sum.atGoal, 4);
  assert.deepEqual(facts.sum.copies, { 3: 4 });
  assert.deepEqual([facts.shards[2]?.committed, facts.shards[2]?.voters], [50, ids('n2 n3 n4')]);
});

void test('whose copy lacks mail is known to those who lead: they are asked also where each node has all shards', async () => {
  const claims = [{ node: id('n2'), shard: 1 as ShardId, term: 9 }];
  const report = sample({
    nodes: 'n1 n2 n3',
    shards: 2,
    rest: { claims },
    leader: (shard) => (shard === 1 ? 'n2' : 'n1'),
  });
  const lacking = { ...led(1, 'n1 n2 n3'), catchingUp: [id('n3')] };
  const ask = (_: NodeId, which: string | null) => {
    assert.equal(which, 'lacking', 'the rest is known here');
    return Promise.resolve([lacking]);
  };
  const facts = factsOf(await merged(report, ask, new FakeClock()));
  assert.deepEqual(
    facts.shards.map(({ copies, catchingUp }) => [copies, catchingUp]),
    [
      [3, []],
      [2, ['n3']],
    ],
  );
});

void test('a node that was removed from a shard without knowing it does not count its own vote', async () => {
  const all = 'n1 n2 n3 n4 n5';
  const claims = [{ node: id('n2'), shard: 1 as ShardId, term: 9 }];
  const own = sample({
    nodes: all,
    shards: 2,
    voters: () => all,
    leader: (shard) => (shard === 1 ? 'n2' : 'n1'),
    rest: { claims, placement: { voters: [all, all, all].map(ids), assigned: [null, null, null] } },
  });

  const toleranceIfLeaderHas = async (voters: string): Promise<number> => {
    const clock = new FakeClock();
    const about = { self: id('n2'), version: '1', incarnation: 1, clusterId: 'cl1', shardCount: 2 };
    const leader = new StatusReporter({ ...about, clock, meshAddress: () => null });
    const configuration = { voters: ids(voters), learners: [], witness: null };
    const host = { status: () => [{ ...led(1, voters), configuration, followers: [] }], appliedTimeMs: () => 0 };
    leader.of(
      { host, desired: { goal: () => ({ voters: ids(all), assigned: null }) } } as never,
      {} as never,
      {} as never,
    );
    leader.mapChanged(own.map!);

    const report = await merged(own, async (_, which) => leader.ledHere(which === 'lacking'), clock);
    return faultToleranceOf(factsOf(report));
  };
  assert.equal(await toleranceIfLeaderHas(all), 2);
  assert.equal(await toleranceIfLeaderHas('n2 n3 n4 n5'), 1);
});

void test('who leads nothing is not asked, nor who is dead', async () => {
  const claims = [{ node: id('n3'), shard: 1 as ShardId, term: 9 }];
  const report = sample({ nodes: 'n1 n2 n3', dead: 'n3', rest: { claims } });
  assert.deepEqual((await merged(report, () => assert.fail('asked'), new FakeClock())).groups, report.groups);
});

void test('who refuses, answers nonsense, or does not answer in a second is left out', async () => {
  const clock = new FakeClock();
  const told = merged(
    ofFour(),
    (node) => {
      if (node === 'n3') return new Promise(() => undefined);
      return Promise.resolve([null, 7, { shard: 'two' }, { ...led(2, 'n2'), voters: 'n2' }]);
    },
    clock,
  );
  // What n2 says has come by then.
  await loopTurns(2);
  clock.advance(1_000);
  assert.deepEqual((await told).groups, ofFour().groups);
  const refused = merged(ofFour(), () => Promise.reject(tryLater('topicUnknown', 'too old')), clock);
  assert.deepEqual((await refused).groups, ofFour().groups);
});

void test('a witness votes in all shards and asks those who lead them: it knows of no copies', async () => {
  const asked: NodeId[] = [];
  const claims = [
    { node: id('n1'), shard: 0 as ShardId, term: 9 },
    { node: id('n2'), shard: 1 as ShardId, term: 9 },
  ];
  const report = sample({ nodes: 'w1 n1 n2', witness: 'w1', shards: 2, leader: () => 'n1', rest: { claims } });
  const ask = (node: NodeId) => {
    asked.push(node);
    return Promise.resolve([{ ...led(0, 'n1 n2 w1'), witness: id('w1'), isOnOneDisk: true }]);
  };
  const facts = factsOf(await merged(report, ask, new FakeClock()));
  assert.deepEqual(asked.sort(), ['n1', 'n2']);
  assert.equal(facts.shards[0]?.isOnOneDisk, true);
});

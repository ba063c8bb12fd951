/** `ringpost leave`, `remove` …, against a node that answers what the test says. */
// Tier: heavy
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { type AskedOrder, MemberOperations } from '../../../../cluster/admin/operations/member-operations.ts';
import type { MemberAnswer } from '../../../../cluster/admin/operations/orders.ts';
import type { ClusterReport } from '../../../../cluster/admin/status/report.ts';
import { ownFeatures } from '../../../../cluster/membership/metadata/features.ts';
import { withLayout } from '../../../../cluster/membership/metadata/layout.ts';
import { type Clock, systemClock } from '../../../../runtime/base/clock.ts';
import { refused, tryLater } from '../../../../runtime/base/errors.ts';
import { emptyDirectory, say, serveInspections } from './cli-world.ts';
import { id, sample } from './sample-report.ts';

const plan = { copies: 3, bytes: 3_000, tookMs: 1_500, leaders: 2, warnings: ['two nodes will be left'] };
const answer = (isPlan: boolean): MemberAnswer => ({
  node: id('n4'),
  plan,
  isOrdered: !isPlan,
  mapVersion: isPlan ? null : 10,
});
const four = 'n4 n1 n2 n3';
/** The first shard has a copy too much, the map is that of before or after the order. */
const report = (version: number, voters: string): ClusterReport => {
  const whole = sample({ nodes: four, voters: (shard) => (shard === 0 ? voters : 'n4 n1 n2') });
  return { ...whole, map: { ...whole.map!, version } };
};

/** Each look at it is a second later. */
function hastyClock(): Clock {
  let nowMs = 0;
  return { ...systemClock, monotonicMs: () => (nowMs += 1_000), after: (_delayMs, wake) => systemClock.after(0, wake) };
}

void test('an order shows its plan and its warnings, and ends when all copies are where the map wants them', async (t) => {
  const data = emptyDirectory(t);
  // What is not known yet is not taken for done.
  const reports = [report(9, 'n4 n1 n2'), report(10, 'n4 n1 n2 n3'), report(10, 'n4 n1 n2')];
  const orders: unknown[] = [];
  await serveInspections(t, data, (topic, argument) => {
    if (topic === 'cluster') return reports.length > 1 ? reports.shift() : reports[0];
    orders.push(argument);
    return answer((argument as { isPlan: boolean }).isPlan);
  });
  const planned = await say(['remove', 'n3', '--dry-run', '--data', data]);
  assert.deepEqual([planned.status, planned.out], [0, 'Nothing was changed.\n']);
  assert.equal(
    planned.err,
    '! two nodes will be left\nRemoving n3: 3 replicas to create (about 2.9 KiB, 1.5 s), 2 leaders to move.\n',
  );
  assert.equal(reports.length, 3);
  const done = await say(['remove', 'n3', '--data', data]);
  assert.deepEqual([done.status, done.out], [0, 'n3 was removed. All shards have their replicas.\n']);
  assert.equal(reports.length, 1);
  const json = await say(['move', '0', '--from', 'n1', '--to', 'n3', '--json', '--detach', '--data', data]);
  assert.deepEqual(JSON.parse(json.out), { ...answer(false), isDone: false });
  assert.deepEqual(orders, [
    { isPlan: true, order: { kind: 'remove', node: 'n3', isForced: false } },
    { isPlan: false, order: { kind: 'remove', node: 'n3', isForced: false } },
    { isPlan: false, order: { kind: 'move', shard: 0, from: 'n1', to: 'n3' } },
  ]);
});

void test('a forced removal ends when only shards are left that cannot go on, and says so', async (t) => {
  const data = emptyDirectory(t);
  // The first has no majority; the second is served, and its next copy is to be at n2.
  const voters = (shard: number): string => ['n4 n2 n3', 'n4 n1 n3'][shard] ?? 'n4 n1 n2';
  const whole = sample({ nodes: four, dead: 'n2 n3', voters, leader: (shard) => (shard === 0 ? null : 'n4') });
  const stuck = { ...whole, map: { ...whole.map!, version: 10 } };
  let looks = 0;
  await serveInspections(t, data, (topic) => {
    if (++looks > 100) throw refused('endless', 'it would wait for ever');
    return topic === 'cluster' ? stuck : answer(false);
  });
  const { out, err } = await say(['remove', 'n3', '--force', '--data', data], { clock: hastyClock() });
  assert.match(out, /^n3 was removed, but 2 shards cannot be served.*ringpost promote/, err);
});

void test('leave ends when the node has gone and its directory says so; else it names the cure', async (t) => {
  const data = emptyDirectory(t);
  let looks = 0;
  const api = await serveInspections(t, data, (topic) => {
    if (topic !== 'cluster') return answer(false);
    // It stops right behind this answer.
    if (++looks === 2) setImmediate(() => void api.stop());
    return report(10, 'n1 n2 n3');
  });
  await writeFile(join(data, 'left.json'), '{"node":"n4","atMs":1}');
  const left = await say(['leave', '--data', data]);
  assert.deepEqual([left.status, left.out], [0, `n4 has left the cluster. ${data} is no longer needed.\n`]);
  assert.equal(looks, 2);
  const repeated = await say(['leave', '--data', data]);
  assert.deepEqual([repeated.status, repeated.out], [0, left.out], repeated.err);
});

void test('what a node refuses, and what is missing, is said with its cure', async (t) => {
  const data = emptyDirectory(t);
  await serveInspections(t, data, () => {
    throw refused('nodeLives', 'n2 lives. Cure: ringpost leave there');
  });
  const lives = await say(['remove', 'n2', '--data', data]);
  assert.deepEqual([lives.status, lives.err], [1, 'ringpost: n2 lives. Cure: ringpost leave there [nodeLives]\n']);
  for (const words of [
    ['replace', 'n2'],
    ['move', '3', '--from', 'n1'],
    ['move', 'x', '--from', 'n1', '--to', 'n2'],
  ]) {
    assert.equal((await say([...words, '--data', data])).status, 2, words.join(' '));
  }
});

void test('an order that meets an election is given again for some seconds; what lasts is refused', async (t) => {
  const data = emptyDirectory(t);
  let refusals = 0;
  let refusalsMax = 2;
  await serveInspections(t, data, () => {
    if (refusals === refusalsMax) return answer(false);
    refusals += 1;
    throw tryLater('metadataStopped', 'nobody leads the metadata. Cure: bring back enough of n1, n2');
  });
  const clock = hastyClock();
  const taken = await say(['leave', '--detach', '--data', data], { clock });
  assert.deepEqual([taken.status, refusals], [0, 2], taken.err);
  refusalsMax = Infinity;
  const lasting = await say(['leave', '--detach', '--data', data], { clock });
  assert.equal(lasting.status, 1);
  assert.match(lasting.err, /bring back enough of n1, n2 \[metadataStopped\]/);
  assert.equal(refusals, 2 + 6);
});

void test('replace and move wait for a node that lives until the map has its start, but not for ever', async (t) => {
  const data = emptyDirectory(t);
  const unheard = sample({ nodes: 'n1 n2 n3', dead: 'n3', admitted: 'n4' });
  const started = sample({ nodes: 'n1 n2 n3 n4', dead: 'n3' });
  const heard = { ...started, map: unheard.map };
  const operating = new MemberOperations({
    self: id('n1'),
    clock: systemClock,
    stepAside: () => undefined,
    commands: { ask: () => assert.fail('a plan changes nothing') },
    measures: () => ({ shardBytes: 1_000, copyBytesPerSecond: 0 }),
  });
  let reports: ClusterReport[] = [];
  await serveInspections(t, data, (_, asked) =>
    operating.take({ ...(asked as AskedOrder), report: reports.length > 1 ? reports.shift()! : reports[0]! }),
  );
  for (const order of ['replace n3 --with n4', 'move 0 --from n1 --to n4']) {
    const given = (...seen: ClusterReport[]) => {
      reports = seen;
      return say([...order.split(' '), '--dry-run', '--data', data], { clock: hastyClock() });
    };
    const late = await given(unheard, ...Array.from({ length: 10 }, () => heard), started);
    assert.equal(late.status, 0, late.err);
    assert.match((await given(heard)).err, /n4 .*\[nodeStarting\]/);
    assert.match((await given(unheard)).err, /ringpost start.*\[notStarted\]/);
  }
});

void test('rebalance reports deferred moves, unless the cluster is placed by region', async (t) => {
  const data = emptyDirectory(t);
  const settled = report(10, 'n4 n1 n2');
  let map = withLayout({ ...settled.map!, features: ownFeatures }, 'sets');
  await serveInspections(t, data, (topic) => (topic === 'cluster' ? { ...settled, map } : answer(false)));
  const printed = async (): Promise<string> => (await say(['rebalance', '--data', data])).out;
  assert.equal(await printed(), 'All replicas are in place.\n');
  map = { ...map, replicaSets: { ...map.replicaSets!, deferred: [{ shard: 0, places: ['n4', 'n1', 'n2'] }] } };
  assert.match(await printed(), /^Moves of 1 shard are deferred/);
  map = { ...map, nodes: map.nodes.map((node) => ({ ...node, region: `region-${node.id}` })) };
  assert.equal(await printed(), 'All replicas are in place.\n');
});

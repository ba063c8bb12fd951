/** From the answers of the nodes to the problems that a status lists. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mergedReport } from '../../../../cluster/admin/status/merged-report.ts';
import type { ClusterReport, NodeHealth } from '../../../../cluster/admin/status/report.ts';
import { clusterSummary, statusJson } from '../../../../cluster/admin/status/screens.ts';
import { ownFeatures } from '../../../../cluster/membership/metadata/features.ts';
import { withLayout } from '../../../../cluster/membership/metadata/layout.ts';
import { notReached, topicUnknown } from '../../../../cluster/rpc/codes.ts';
import type { ShardId } from '../../../../runtime/base/ids.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { loopTurns } from '../../../support/smtp-until.ts';
import { id, ids, sample } from '../cli/sample-report.ts';

const healthy: NodeHealth = { problems: [], unfit: null, mesh: null, damagedShards: [], unreachable: [] };
const three = sample({ nodes: 'n1 n2 n3' });
const waitMs = 2_000;

/** @param answers by `node topic`. An error is thrown; all other answers are those of a healthy node. */
async function surveyed(answers: Record<string, unknown>, own: ClusterReport = three): Promise<ClusterReport> {
  const clock = new FakeClock();
  const ask = async (node: string, topic: string): Promise<unknown> => {
    const answer = answers[`${node} ${topic}`] ?? (topic === 'nodeHealth' ? healthy : []);
    if (answer instanceof Error) throw answer;
    return answer;
  };
  const report = mergedReport(own, { ask, clock, waitMs: () => waitMs });
  await loopTurns(2);
  clock.advance(waitMs);
  return await report;
}

const codesOf = (report: ClusterReport): string[] =>
  statusJson(report).problems.map(({ code, nodes }) => [code, ...nodes].join(' '));

void test('healthy nodes have no problems, and a node that is down is not asked', async () => {
  assert.deepEqual(codesOf(await surveyed({})), []);
  const answers = { 'n2 nodeHealth': { ...healthy, unreachable: ['n3'] }, 'n3 nodeHealth': new Error('asked') };
  const report = await surveyed(answers, sample({ nodes: 'n1 n2 n3', dead: 'n3' }));
  assert.deepEqual(codesOf(report), ['nodeDown n3']);
});

void test('a node that fails while it is asked through another is down, not cut off', async () => {
  const own = sample({ nodes: 'n1 n2 n3', dead: 'n3' });
  let unreachable: string[] = [];
  const ask = (node: string, topic: string): Promise<unknown> => {
    if (topic === 'nodeHealth') return Promise.resolve({ ...healthy, unreachable: node === 'n2' ? unreachable : [] });
    if (topic !== 'statusRelay') return Promise.resolve([]);
    unreachable = ['n3'];
    return Promise.reject(notReached());
  };
  assert.deepEqual(codesOf(await mergedReport(own, { ask, clock: new FakeClock(), waitMs: () => waitMs })), [
    'nodeDown n3',
  ]);
});

void test('a replica that has raised its term behind a cut link does not hide the leader', async () => {
  const own = sample({ nodes: 'n1 n2 n3', dead: 'n3', leader: () => null });
  const led = own.groups.map((group) => ({
    ...group,
    role: 'leader',
    leader: 'n3',
    isServed: true,
    term: group.term - 1,
  }));
  const ask = (_node: string, topic: string, argument: unknown): Promise<unknown> => {
    const asked = topic === 'statusRelay' ? (argument as { readonly topic: string }).topic : topic;
    return Promise.resolve(asked === 'nodeHealth' ? healthy : asked === 'clusterLed' ? led : []);
  };
  assert.deepEqual(codesOf(await mergedReport(own, { ask, clock: new FakeClock(), waitMs: () => waitMs })), [
    'linkDown n1 n3',
  ]);
});

void test('a node behind one of 0.3.0, which relays nothing, is up and leads its shards', async () => {
  const own = sample({ nodes: 'n1 n2 n3', dead: 'n3', leader: (shard) => (shard % 2 === 0 ? 'n1' : null) });
  const report = await surveyed({ 'n2 statusRelay': topicUnknown('statusRelay') }, own);
  assert.deepEqual(codesOf(report), ['linkDown n1 n3', 'nodeUnanswered n3']);
});

void test("a node's own problem is shown with its name, even if the code is unknown here", async () => {
  const problems = [{ code: 'ofNextRelease', what: 'the fan is \x1b[2Jloud', cure: 'oil it' }];
  const report = await surveyed({ 'n3 nodeHealth': { ...healthy, problems, newField: 1 } });
  const [problem] = clusterSummary(report).problems;
  assert.deepEqual([problem?.code, problem?.nodes, problem?.cure], ['ofNextRelease', ['n3'], 'on n3, oil it']);
  assert.match(problem?.what ?? '', /^n3: the fan is/);
  assert.ok(problem?.what.includes('\x1b') === false);
});

void test("a peer's corrupt replicas, lost links, mesh listener and reason not to lead are shown", async () => {
  const health: NodeHealth = {
    problems: [],
    unfit: { text: 'The node is drained.', fix: 'run "ringpost undrain"' },
    mesh: { text: 'The port is taken.' },
    damagedShards: [4],
    unreachable: ids('n3 n9'),
  };
  const report = await surveyed({ 'n2 nodeHealth': health });
  assert.deepEqual(codesOf(report), ['linkDown n2 n3', 'nodeUnfit n2', 'meshUnavailable n2', 'shardsDamaged n2']);
  assert.equal(statusJson(report).problems[1]?.cure, 'on n2, run "ringpost undrain"');
});

void test('dead letters of all nodes are added up', async () => {
  const report = await surveyed({ 'n2 deadLetters': [{ shard: 4 }, { shard: 4 }], 'n3 deadLetters': [{ shard: 2 }] });
  assert.deepEqual(codesOf(report), ['deadLetters n2 n3']);
  const [problem] = statusJson(report).problems;
  assert.deepEqual(problem?.shards, [2, 4]);
  assert.match(problem?.text ?? '', /^3 dead letters/);
});

void test('silence, an error or a malformed answer to any question is a problem', async () => {
  const own = sample({ nodes: 'n1 n2 n3', rest: { claims: [{ node: id('n2'), shard: 1 as ShardId, term: 7 }] } });
  for (const topic of ['nodeHealth', 'deadLetters', 'clusterLed']) {
    for (const answer of [new Promise(() => undefined), notReached(), 'nonsense', { ...healthy, problems: [7] }]) {
      assert.deepEqual(codesOf(await surveyed({ [`n2 ${topic}`]: answer }, own)), ['nodeUnanswered n2'], topic);
    }
  }
});

void test('a node of the first release is healthy unless the map or its dead letters say otherwise', async () => {
  const older = { 'n2 nodeHealth': topicUnknown('nodeHealth') };
  const { isHealthy, says } = statusJson(await surveyed(older));
  assert.equal(isHealthy, true);
  assert.match(says.at(-1) ?? '', /^Not checked on n2 /);
  const nodes = three.map!.nodes.map((node) => ({ ...node, isRoomLow: node.id === 'n2' }));
  const low = { ...three, map: { ...three.map!, nodes } };
  const report = await surveyed({ ...older, 'n2 deadLetters': [{ shard: 1 }] }, low);
  assert.deepEqual(codesOf(report), ['lowSpace n2', 'deadLetters n2']);
});

void test('a data directory on tmpfs is a warning, and the cluster stays healthy', async () => {
  const problems = [{ code: 'dataInMemory', what: 'on tmpfs', cure: 'move it' }];
  const report = await surveyed({ 'n2 nodeHealth': { ...healthy, problems } });
  const { isHealthy, warnings } = statusJson(report);
  assert.deepEqual([isHealthy, warnings.map(({ text }) => text)], [true, ['n2: on tmpfs']]);
  assert.deepEqual(clusterSummary(report).warnings[0]?.nodes, ['n2']);
});

void test('the fix for low space names rebalance if shards in the layout sets wait for the node', async () => {
  const ring = sample({ nodes: 'n1 n2 n3', voters: () => 'n1 n2', leader: () => 'n1' });
  const sets = { ...ring, map: withLayout({ ...ring.map!, features: ownFeatures }, 'sets') };
  const low = { ...healthy, problems: [{ code: 'lowSpace', what: 'low', cure: 'free up space' }] };
  const advised = async (own: ClusterReport) => {
    const { problems } = clusterSummary(await surveyed({ 'n2 nodeHealth': low, 'n3 nodeHealth': low }, own));
    return problems.filter(({ cure }) => cure.includes('ringpost rebalance')).flatMap(({ nodes }) => nodes);
  };
  assert.deepEqual([await advised(sets), await advised(ring)], [['n3'], []]);
  const nodes = sets.map.nodes.map((node) => ({ ...node, region: `region-${node.id}` }));
  assert.deepEqual(await advised({ ...sets, map: { ...sets.map, nodes } }), []);
});

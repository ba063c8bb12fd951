/** `ringpost promote`: says what would be, asks, and waits until the node serves alone. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterWording } from '../../../../actors/admin/cluster-wording.ts';
import { planScreen } from '../../../../cluster/admin/cli/promote-row.ts';
import type { ClusterMap } from '../../../../cluster/membership/metadata/protocol.ts';
import type { PromotionPlan } from '../../../../cluster/admin/quorum-recovery/plan.ts';
import { logIndex, nodeId, shardId } from '../../../../runtime/base/ids.ts';
import { emptyDirectory, say, serveInspections } from './cli-world.ts';
import { ms, sample } from './sample-report.ts';

const plan: PromotionPlan = {
  node: nodeId('n1'),
  fellows: [],
  generation: 1,
  refusal: null,
  others: [
    { id: nodeId('n2'), isWitness: false, lostMs: ms('14:00:00') },
    { id: nodeId('w1'), isWitness: true, lostMs: null },
  ],
  shards: (['newest', 'newest', 'led', 'all'] as const).map((kept, shard) => {
    return {
      shard: shardId(shard),
      node: nodeId('n1'),
      lastIndex: logIndex(40 + shard),
      lastTerm: 2,
      newestMs: ms('13:59:00'),
      kept,
    };
  }),
};

void test('promote --dry-run: who is given up, what may be lost, and where each shard is', async (t) => {
  const data = emptyDirectory(t);
  const asked: unknown[] = [];
  await serveInspections(t, data, (topic, argument) => {
    asked.push([topic, argument]);
    return plan;
  });
  const { status, out } = await say(['promote', '--dry-run', '--data', data]);
  assert.equal(status, 0);
  assert.deepEqual(asked, [['promote', { isDryRun: true }]]);
  assert.match(
    out,
    /^n1 would continue alone as generation 2 of the cluster\. .* removed permanently:\n {2}n2 {2}down since 2026-11-28T14:00/,
  );
  assert.match(out, /w1 {2}not seen since this node started \(witness\)/);
  assert.match(out, /2 shards: may be missing the newest.* \(0-1\)\n.* shard 0, entry 40 of term 2/);
  assert.match(out, /^ {2}0: 40\/2 {2}1: 41\/2 {2}2: 42\/2 {2}3: 43\/2$/m);
});

void test('promote: the plan says beforehand what senders will be told, and the cure', () => {
  const shards = plan.shards.with(0, { ...plan.shards[0]!, kept: 'none' });
  assert.match(planScreen({ ...plan, shards }, clusterWording.promotionRisks), /\(5xx\).*\nBlock port 25.*account add/);
  assert.match(planScreen({ ...plan, fellows: [nodeId('n3')] }), /on one disk/);
  assert.doesNotMatch(planScreen(plan, clusterWording.promotionRisks), /5xx|on one disk/);
});

void test('promote: nothing is done without a word, nor where it is refused', async (t) => {
  const data = emptyDirectory(t);
  const asked: unknown[] = [];
  let refusal: PromotionPlan['refusal'] = null;
  await serveInspections(t, data, (_, argument) => {
    asked.push(argument);
    return { ...plan, refusal };
  });
  const unasked = await say(['promote', '--data', data]);
  assert.deepEqual([unasked.status, /--yes/.test(unasked.err)], [2, true]);
  refusal = { code: 'promotionRefused', text: '2 of 3 nodes are alive' };
  const refused = await say(['promote', '--yes', '--data', data]);
  assert.deepEqual([refused.status, /2 of 3 nodes are alive/.test(refused.err)], [1, true]);
  assert.deepEqual(asked, [{ isDryRun: true }, { isDryRun: true }]);
});

void test('promote shows the plan with a refusal about --accept-loss, also from a node that sends no reason', async (t) => {
  const data = emptyDirectory(t);
  const shards = plan.shards.with(0, { ...plan.shards[0]!, kept: 'none' });
  let answer: Partial<PromotionPlan> = {};
  await serveInspections(t, data, () => ({ ...plan, refusal: { code: 'promotionRefused', text: 'no' }, ...answer }));
  for (const [change, isShown] of [
    [{ shards, refusalReason: 'lossNotAccepted' }, true],
    [{ refusalReason: 'noLoss' }, true],
    [{ shards, refusalReason: 'survivorsMissing' }, false],
    [{ shards }, true],
    [{}, false],
  ] as const) {
    answer = change;
    const { status, out } = await say(['promote', '--yes', '--data', data]);
    assert.deepEqual([status, out !== ''], [1, isShown], JSON.stringify(change));
  }
});

void test('promote --yes: it waits until the node serves all shards in the next generation', async (t) => {
  const data = emptyDirectory(t);
  let looks = 0;
  await serveInspections(t, data, (topic) => {
    if (topic === 'promote') return plan;
    looks++;
    const isThere = looks > 1;
    const rest = { generation: isThere ? 2 : 1 };
    return sample({ nodes: 'n1', rest, group: () => ({ isServed: isThere }) });
  });
  const { status, out } = await say(['promote', '--yes', '--data', data]);
  assert.equal(status, 0);
  assert.equal(looks, 2);
  assert.match(out, /n1 now runs alone as generation 2 of the cluster\. 6 shards are served\./);
});

void test('promote says that durability regions still refuses mail in the one region that is left', async (t) => {
  const data = emptyDirectory(t);
  const report = sample({ nodes: 'n1', rest: { generation: 2 } });
  let map = report.map!;
  await serveInspections(t, data, (topic) => (topic === 'promote' ? plan : { ...report, map }));
  assert.doesNotMatch((await say(['promote', '--yes', '--data', data])).err, /copies\.durability/);
  map = { ...map, durability: 'regions' };
  assert.match((await say(['promote', '--yes', '--data', data])).err, /set copies\.durability majority/);
});

void test('promote, repeated after its end: it is done, unless that is long ago or the cluster has changed since', async (t) => {
  const data = emptyDirectory(t);
  const refusal = { code: 'promotionRefused', text: '2 of 2 nodes are alive' };
  const ended = { ...plan, generation: 2, fellows: [nodeId('n3')], others: [], refusal };
  const whole = sample({ nodes: 'n1 n3', rest: { generation: 2 } });
  const map = { ...whole.map!, generation: 2, promotedMs: ms('14:00:00') };
  let now: { plan: PromotionPlan; map: ClusterMap } = { plan: ended, map };
  await serveInspections(t, data, (topic, argument) => {
    if (topic !== 'promote') return { ...whole, map: now.map };
    assert.equal((argument as { isDryRun: boolean }).isDryRun, true);
    return now.plan;
  });
  for (const words of [[], ['--yes', '--accept-loss', '3'], ['--dry-run']]) {
    const { status, out, err } = await say(['promote', ...words, '--data', data]);
    assert.equal(status, 0, err);
    assert.match(`${err}${out}`, /^The promotion of n1, n3 finished at 2026-11-28T14:00/);
  }
  const changes = {
    'never promoted': { map: whole.map! },
    'long ago': { map: { ...map, promotedMs: ms('12:30:00') } },
    'a node has joined': {
      map: { ...map, nodes: map.nodes.with(1, { ...map.nodes[1]!, admittedMs: ms('14:01:00') }) },
    },
    'a node has died': { plan: { ...ended, others: plan.others } },
    'a shard is lost': { plan: { ...ended, shards: plan.shards.with(0, { ...plan.shards[0]!, kept: 'none' }) } },
  };
  for (const [what, change] of Object.entries(changes)) {
    now = { plan: ended, map, ...change };
    assert.match((await say(['promote', '--yes', '--data', data])).err, /\[promotionRefused\]/, what);
  }
});

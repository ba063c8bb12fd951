/** Which clusters get the layout `sets`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { feature, ownFeatures } from '../../../../cluster/membership/metadata/features.ts';
import { layoutOf } from '../../../../cluster/membership/metadata/layout.ts';
import { foundedBench, givenToken, mark, newNode, startOf } from './cluster-bench.ts';

const olderFeatures = Object.values(feature);

void test('a new cluster has sets, keeps older nodes out, and updates its sets at a join and a promotion', () => {
  const bench = foundedBench();
  assert.equal(layoutOf(bench.ask({ ...startOf('n1', 1, [mark(1)]), features: ownFeatures })), 'sets');
  bench.ask({ kind: 'admit', secretHash: givenToken(bench), node: newNode('n2') });
  const start = startOf('n2', 1, [mark(1)]);
  assert.throws(() => bench.ask({ ...start, features: olderFeatures }), { code: 'featureMissing' });
  assert.equal(bench.ask({ ...start, features: ownFeatures }).replicaSets?.table.sets.length, 2);
  assert.deepEqual(bench.ask({ kind: 'promote', generation: 2 }).replicaSets?.table.sets, [['n1']]);
});

void test('an upgraded cluster keeps the ring until the operator changes it', () => {
  const bench = foundedBench();
  const toSets = { kind: 'rebalance', layout: 'sets' } as const;
  bench.ask({ ...startOf('n1', 1, [mark(1)]), features: olderFeatures });
  assert.throws(() => bench.ask(toSets), { code: 'featureOff' });
  assert.equal(layoutOf(bench.ask({ ...startOf('n1', 2, [mark(2), mark(1)]), features: ownFeatures })), 'ring');
  const changed = bench.ask(toSets);
  assert.equal(layoutOf(changed), 'sets');
  for (const command of [toSets, { kind: 'rebalance' } as const]) assert.deepEqual(bench.ask(command), changed);
  assert.equal(layoutOf(bench.ask({ kind: 'rebalance', layout: 'ring' })), 'ring');
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kpisOf } from '../../../../app/kpis.ts';
import { metrics } from '../../../../app/metrics.ts';
import type { Core } from '../../../../runtime/node/core.ts';
import { NodeKpis } from '../../../../actors/operations/kpis/node-kpis.ts';
import { NodeCounts } from '../../../../runtime/observe/metric-table.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

void test('KPIs: a first reading that fails does not fail the start of the node, and is retried', async () => {
  const clock = new FakeClock();
  const reads: string[] = [];
  const warnings: string[] = [];
  const kpis = new NodeKpis({
    core: { directory: { path: '/unused' }, guard: { isLow: () => true } } as unknown as Core,
    clock,
    log: { info: () => undefined, warn: (_fields, text) => void warnings.push(text) },
    counts: new NodeCounts(metrics),
    kpisOf,
    read: (gauges) => (reads.push(gauges) === 1 ? Promise.reject(new Error('EMFILE')) : Promise.resolve({})),
  });
  await kpis.start();
  clock.advance(11_000);
  await kpis.stop();
  assert.deepEqual(reads, ['runtime', 'all', 'all'], 'at the start, on the timer, and at the stop');
  assert.equal(warnings.length, 1);
});

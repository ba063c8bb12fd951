import assert from 'node:assert/strict';
import { test } from 'node:test';
import { surveyKpis } from '../../../../cluster/admin/status/kpi-survey.ts';
import type { ClusterReport } from '../../../../cluster/admin/status/report.ts';
import { topicUnknown } from '../../../../cluster/rpc/codes.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { sampleAt } from '../../../support/kpi-samples.ts';
import { loopTurns } from '../../../support/smtp-until.ts';
import { nodeSamplesOf } from '../../../../actors/operations/kpis/kpi-port.ts';

void test('a survey tells nodes that are down, silent, broken or older from those that answered', async () => {
  const answers: Record<string, () => Promise<unknown>> = {
    n1: () => Promise.resolve([sampleAt(0)]),
    n2: () => Promise.reject(topicUnknown('kpiRecent')),
    n3: () => new Promise(() => undefined),
    n4: () => Promise.resolve(['nonsense']),
  };
  const peers = ['n10', 'n2', 'n3', 'n4'].map((id) => ({ id, status: id in answers ? 'alive' : 'dead' }));
  const clock = new FakeClock();
  const survey = surveyKpis(
    { self: { id: 'n1' }, peers } as unknown as ClusterReport,
    { query: { windowMs: 1 }, node: null },
    { clock, waitMs: () => 2_000, ask: (node) => answers[node]!() },
  );
  await loopTurns(1);
  clock.advance(2_000);
  assert.deepEqual(
    (await survey).nodes.map(nodeSamplesOf).map(({ node, state, samples }) => `${node} ${state} ${samples.length}`),
    ['n1 answered 1', 'n2 unsupported 0', 'n3 unanswered 0', 'n4 unanswered 0', 'n10 down 0'],
  );
});

/** The rate and the time left of snapshots in `status`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseNodeHealth } from '../../../../cluster/admin/status/node-health.ts';
import type { NodeSurvey } from '../../../../cluster/admin/status/report.ts';
import { clusterSummary, statusJson, statusScreen } from '../../../../cluster/admin/status/screens.ts';
import { transferReportOf, transfersOf } from '../../../../cluster/admin/status/transfers.ts';
import type { DesiredPlacement } from '../../../../cluster/placement/desired-placement.ts';
import { addLearner, grown } from '../../replication/copied-world.ts';
import { id, sample } from './sample-report.ts';

function survey(node: string, transfer: unknown): NodeSurvey {
  const health = parseNodeHealth({ problems: [], damagedShards: [], unreachable: [], transfer });
  return { node: id(node), hasAnswered: true, health, deadLetters: 0, deadLetterShards: [] };
}

void test('the time left follows from what the leaders owe and what the node has, and is unknown without their counts', () => {
  const idle = { bytesPerSecond: 0, referencesPerSecond: 0, installing: [], owed: [], bytesPerReference: 1e6 };
  const receiver = survey('n2', { ...idle, bytesPerSecond: 2 ** 20, referencesPerSecond: 10, installing: [[0, 0.5]] });
  const leader = survey('n1', { ...idle, owed: [0, 1].map((shard) => [shard, 'n2', 1_000]) });
  const report = { ...sample({ nodes: 'n1 n2' }), surveys: [leader, receiver] };
  const line = 'n2 receives 1.0 MiB/s · 2 shards to go · about 2 min 30 s left';
  assert.deepEqual(statusJson(report).transfers, [
    { node: 'n2', shardsLeft: 2, bytesPerSecond: 2 ** 20, secondsLeft: 150 },
  ]);
  assert.ok(statusScreen(report).includes(line) && clusterSummary(report).lines.includes(line));

  for (const transfer of [undefined, { ...idle, owed: [7] }, { ...idle, owed: [[0, 'n2', null]] }]) {
    assert.equal(transfersOf({ surveys: [survey('n1', transfer), receiver] })[0]!.secondsLeft, null);
  }
});

void test('hosts report a snapshot until it ends', async () => {
  const world = await grown(300, ['n1', 'n2'], { copyBytesPerSecond: 50_000 });
  const desired = { goal: () => ({ voters: ['n1', 'n2'], learners: [] }) } as unknown as DesiredPlacement;
  const transfers = () =>
    transfersOf({
      surveys: [...world.nodes.values()].map(({ name, host }) =>
        survey(name, transferReportOf({ host, desired }, host.status())),
      ),
    });
  addLearner(world, 'n2');
  await world.pass(8_000, 250);
  const { bytesPerSecond, secondsLeft } = transfers()[0]!;
  assert.ok(bytesPerSecond > 30_000 && bytesPerSecond < 80_000 && secondsLeft! > 3 && secondsLeft! < 30);

  await world.pass(20_000, 250);
  assert.deepEqual(transfers(), []);
});

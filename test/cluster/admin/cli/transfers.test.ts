/** The rate and the time left of snapshots in `status`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { factsOf } from '../../../../cluster/admin/status/facts.ts';
import { parseNodeHealth } from '../../../../cluster/admin/status/node-health.ts';
import type { NodeSurvey } from '../../../../cluster/admin/status/report.ts';
import { clusterSummary, statusJson, statusScreen } from '../../../../cluster/admin/status/screens.ts';
import { transferReportOf, transfersOf } from '../../../../cluster/admin/status/transfers.ts';
import type { DesiredPlacement } from '../../../../cluster/placement/desired-placement.ts';
import { addLearner, grown } from '../../replication/copied-world.ts';
import { id, sample } from './sample-report.ts';

function survey(node: string, transfer: unknown, more = {}): NodeSurvey {
  const health = parseNodeHealth({ problems: [], damagedShards: [], unreachable: [], transfer, ...more });
  return { node: id(node), hasAnswered: true, health, deadLetters: 0, deadLetterShards: [] };
}

const idle = { bytesPerSecond: 0, referencesPerSecond: 0, installing: [], owed: [], bytesPerReference: 1e6 };
const transfersIn = (surveys: NodeSurvey[], leader: string | null = 'n1') =>
  transfersOf(factsOf(sample({ nodes: 'n1 n2 n3', leader: () => leader, rest: { surveys } })));

void test('the time left follows from what the leaders owe and what the node has, and is unknown without their counts', () => {
  const receiver = survey('n2', { ...idle, bytesPerSecond: 2 ** 20, referencesPerSecond: 10, installing: [[0, 0.5]] });
  const leader = survey('n1', { ...idle, owed: [0, 1].map((shard) => [shard, 'n2', 1_000]) });
  const report = { ...sample({ nodes: 'n1 n2' }), surveys: [leader, receiver] };
  const line = 'n2 receives 1.0 MiB/s · 2 shards to go · about 2 min 30 s left';
  assert.deepEqual(statusJson(report).transfers, [
    { node: 'n2', shardsLeft: 2, bytesPerSecond: 2 ** 20, secondsLeft: 150, stalledBy: null },
  ]);
  assert.ok(statusScreen(report).includes(line) && clusterSummary(report).lines.includes(line));

  for (const transfer of [
    undefined,
    { ...idle, owed: [7] },
    { ...idle, owed: [[0, 'n2', null]] },
    { ...idle, owed: [[0, 'n2', 0]] },
  ]) {
    assert.equal(transfersIn([survey('n1', transfer), receiver])[0]!.secondsLeft, null);
  }
});

void test('a transfer that does not advance is stalled, with the cause if one is known', () => {
  const leader = survey('n1', { ...idle, owed: [[0, 'n2', 1_000]] });
  const low = { problems: [{ code: 'lowSpace', what: 'low', cure: 'free space' }] };
  const receiving = (idleMs?: number) => ({ ...idle, bytesPerSecond: 900, installing: [[0, 0.999]], idleMs });
  const cases = [
    ['a full disk', receiving(6_000), low, 'n1', 'lowSpace'],
    ['a full disk, before the first snapshot', undefined, low, 'n1', 'lowSpace'],
    ['a full disk on a node of 0.3.0', { ...receiving(), bytesPerSecond: 0 }, low, 'n1', 'lowSpace'],
    ['a low disk that still receives', receiving(100), low, 'n1', null],
    ['a cut link', receiving(6_000), { unreachable: ['n1'] }, 'n1', 'linkDown'],
    ['no leader', receiving(6_000), {}, null, 'noLeader'],
    ['a pause', receiving(20_000), {}, 'n1', null],
    ['a long silence', receiving(60_000), {}, 'n1', 'unknown'],
  ] as const;
  for (const [what, transfer, health, led, cause] of cases) {
    const [found] = transfersIn([leader, survey('n2', transfer, health)], led);
    assert.equal(found!.stalledBy, cause, what);
    assert.equal(found!.secondsLeft === null, cause !== null, what);
  }

  const report = sample({ nodes: 'n1 n2', rest: { surveys: [leader, survey('n2', receiving(6_000), low)] } });
  assert.match(statusScreen(report), /n2 receives nothing · 1 shard to go · stalled: n2 is low on disk space/);
  assert.ok(statusJson(report).problems.some(({ code }) => code === 'transferStalled'));
});

void test('a host measures how long its snapshot has not advanced', async () => {
  const world = await grown(300, ['n1', 'n2'], { copyBytesPerSecond: 50_000 });
  const host = world.host('n2');
  const idleMs = () => transferReportOf({ host, desired: null }, host.status())!.idleMs!;
  addLearner(world, 'n2');
  await world.pass(4_000, 250);
  assert.ok(idleMs() < 2_000);

  world.host('n1').stop();
  await world.pass(70_000, 1_000);
  assert.ok(idleMs() >= 60_000);
});

void test('hosts report a snapshot until it ends', async () => {
  const world = await grown(300, ['n1', 'n2'], { copyBytesPerSecond: 50_000 });
  const desired = { goal: () => ({ voters: ['n1', 'n2'], learners: [] }) } as unknown as DesiredPlacement;
  const transfers = () =>
    transfersIn(
      [...world.nodes.values()].map(({ name, host }) =>
        survey(name, transferReportOf({ host, desired }, host.status())),
      ),
    );
  addLearner(world, 'n2');
  await world.pass(8_000, 250);
  const { bytesPerSecond, secondsLeft } = transfers()[0]!;
  assert.ok(bytesPerSecond > 30_000 && bytesPerSecond < 80_000 && secondsLeft! > 3 && secondsLeft! < 30);

  await world.pass(20_000, 250);
  assert.deepEqual(transfers(), []);
});

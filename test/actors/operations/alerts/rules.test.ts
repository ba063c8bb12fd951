import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Facts, nodeAlerts } from '../../../../actors/operations/alerts/rules.ts';
import { alertSettings } from '../../../../actors/operations/alerts/settings.ts';
import { minute, problem, World } from './world.ts';

/** Sets levels of n1, lets time pass, and returns the notifications. */
async function after(world: World, minutes: number, levels: Record<string, number>): Promise<string[]> {
  Object.assign(world.readings.get('n1')!.levels, levels);
  await world.pass(minutes * minute);
  return world.take();
}

void test('an idle node raises no alert, also when its clock jumps', async () => {
  const world = await World.of(1);
  world.problems = [problem('shardsLeaderless'), problem('nodeNotReady', 'n1')];
  await world.pass(20_000);
  world.clock.jump(60 * minute);
  await world.pass(20_000);
  world.problems = [];
  assert.deepEqual(await after(world, 30, {}), []);
});

for (const [alert, bad, all] of [
  ['BounceRate', 'bounced', 'finished'],
  ['ErrorRate', 'errors', 'requests'],
] as const) {
  void test(`${alert} needs a minimum volume over all nodes, and outlasts a change of the notifier`, async () => {
    const world = await World.of(3);
    const add = (name: string, count: number): void => {
      const { counts } = world.readings.get(name)!;
      counts[bad] += count;
      counts[all] += count;
    };
    add('n2', 40);
    assert.deepEqual(await after(world, 17, {}), []);
    for (const name of ['n1', 'n2', 'n3']) add(name, 40);
    assert.deepEqual(await after(world, 6, {}), [`firing ${alert}`]);
    world.kill('n1');
    await world.start('n1');
    assert.deepEqual(await after(world, 6, {}), []);
    assert.deepEqual(await after(world, 6, {}), [`resolved ${alert}`]);
  });
}

void test('QueueGrowing ignores a mailing that drains, and fires for one that does not', async () => {
  const world = await World.of(1);
  await world.pass(15 * minute);
  for (let queued = 5_000; queued >= 0; queued -= 500) assert.deepEqual(await after(world, 1, { queued }), []);
  await world.pass(15 * minute);
  assert.deepEqual(await after(world, 6, { queued: 600 }), ['firing QueueGrowing']);
  assert.deepEqual(await after(world, 3, { queued: 400 }), []);
  assert.deepEqual(await after(world, 2, { queued: 0 }), ['resolved QueueGrowing']);
});

void test('a long queue that is counted after a start has not grown', async () => {
  const world = await World.of(1);
  assert.deepEqual(await after(world, 20, { queued: 5_000 }), []);
});

void test('InDoubt fires for a message that was held or dropped at once', async () => {
  const world = await World.of(1);
  world.readings.get('n1')!.counts.inDoubt++;
  assert.deepEqual(await after(world, 6, {}), ['firing InDoubt']);
  assert.deepEqual(await after(world, 11, {}), ['resolved InDoubt']);
});

void test('QueueOld and InDoubt stay firing while the queues cannot be read', async () => {
  const world = await World.of(1);
  assert.deepEqual(await after(world, 6, { queueOldestSeconds: 3 * 3_600 }), []);
  const fired = await after(world, 6, { queueOldestSeconds: 5 * 3_600, inDoubt: 1 });
  assert.deepEqual(fired.sort(), ['firing InDoubt', 'firing QueueOld']);
  world.readings.get('n1')!.levels = {};
  assert.deepEqual(await after(world, 5, {}), []);
  assert.deepEqual((await after(world, 2, { queued: 0 })).sort(), ['resolved InDoubt', 'resolved QueueOld']);
});

void test('CoreStalls adds up all causes, names the most frequent one, and does not flap', async () => {
  const world = await World.of(1);
  assert.deepEqual(await after(world, 6, { 'coreStalls.cpu': 4 }), []);
  assert.deepEqual(await after(world, 6, { 'coreStalls.disk': 1 }), ['firing CoreStalls n1']);

  const find = (threshold: number) =>
    nodeAlerts['CoreStalls']!.find(
      { readings: world.readings, setting: () => threshold } as unknown as Facts,
      () => false,
    );
  assert.match(find(5)[0]!.summary, /5 times .* waiting for a CPU/);
  assert.deepEqual(find(0), []);

  assert.deepEqual(await after(world, 2, { 'coreStalls.cpu': 2 }), []);
  assert.deepEqual(await after(world, 2, { 'coreStalls.cpu': 1 }), ['resolved CoreStalls n1']);
});

void test('TooFewReplicas fires while the nodes do not allow copies.count', async () => {
  const world = await World.of(3);
  world.problems = [problem('copiesBelowCount')];
  assert.deepEqual(await after(world, 6, {}), ['firing TooFewReplicas']);
  world.problems = [];
  assert.deepEqual(await after(world, 2, {}), ['resolved TooFewReplicas']);
});

void test('NodeCopied follows the problem of a node', async () => {
  const world = await World.of(3);
  world.problems = [problem('nodeCopied', 'n2')];
  assert.deepEqual(await after(world, 6, {}), ['firing NodeCopied n2']);
  world.problems = [];
  assert.deepEqual(await after(world, 2, {}), ['resolved NodeCopied n2']);
});

void test('DiskSlow follows the problem of a node', async () => {
  const world = await World.of(3);
  world.problems = [problem('diskSlow', 'n2')];
  assert.deepEqual(await after(world, 6, {}), ['firing DiskSlow n2']);
  world.problems = [];
  assert.deepEqual(await after(world, 2, {}), ['resolved DiskSlow n2']);
});

void test('DiskLow does not flap around its threshold', async () => {
  const world = await World.of(1);
  assert.deepEqual(await after(world, 6, { diskSizeBytes: 100, diskFreeBytes: 9 }), ['firing DiskLow n1']);
  assert.deepEqual(await after(world, 6, { diskFreeBytes: 11 }), []);
  assert.deepEqual(await after(world, 0.5, { diskFreeBytes: 50 }), []);
  assert.deepEqual(await after(world, 0.5, { diskFreeBytes: 9 }), []);
  assert.deepEqual(await after(world, 2, { diskFreeBytes: 13 }), ['resolved DiskLow n1']);
});

void test('the alerts about a node do not resolve because it dies', async () => {
  const world = await World.of(3);
  world.problems = [problem('certificateExpired', 'n3')];
  world.canaries.set('n3', { state: 'failed', error: 'refused' });
  assert.deepEqual((await after(world, 6, {})).sort(), ['firing Canary n3', 'firing Certificate n3']);
  world.kill('n3');
  world.problems = [];
  const fired = await after(world, 6, { shardsWithoutSpare: 9 });
  assert.deepEqual(fired.sort(), ['firing NoSpareReplica', 'firing NodeDown n3']);
});

void test('a missing link or a closed port fires LinkDown, and not NodeDown', async () => {
  for (const code of ['linkDown', 'nodeUnreachable', 'formerCluster']) {
    const world = await World.of(3);
    world.problems = [problem(code, 'n3')];
    assert.deepEqual(await after(world, 6, {}), ['firing LinkDown'], code);
  }
});

void test('StandbyLag fires at its threshold, and resolves below half of it', async () => {
  const world = await World.of(3);
  const withLag = (lagMs: number): Promise<string[]> => {
    world.problems = [{ ...problem('standbyLagging', 'n3'), lagMs }];
    return after(world, 6, {});
  };
  assert.deepEqual(await withLag(50_000), []);
  assert.deepEqual(await withLag(60_000), ['firing StandbyLag n3']);
  assert.deepEqual(await withLag(40_000), []);
  assert.deepEqual(await withLag(20_000), ['resolved StandbyLag n3']);
  world.problems = [problem('standbyIncomplete', 'n3')];
  assert.deepEqual(await after(world, 6, {}), ['firing StandbyLag n3']);
});

void test('NoSecondRegion fires after a minute in place of Canary, and does not resolve when quorum is lost too', async () => {
  const world = await World.of(3);
  world.problems = [problem('secondRegionMissing', 'n1'), problem('secondRegionMissing', 'n2')];
  world.canaries.set('n2', { state: 'failed', error: 'deferred' });
  assert.deepEqual(await after(world, 2, {}), ['firing NoSecondRegion']);
  assert.deepEqual(await after(world, 6, {}), []);
  world.problems = [problem('shardsStopped')];
  assert.deepEqual(await after(world, 3, {}), ['firing NoQuorum']);
  world.problems = [];
  world.canaries.delete('n2');
  assert.deepEqual((await after(world, 3, {})).sort(), ['resolved NoQuorum', 'resolved NoSecondRegion']);
});

void test('receivers are checked when they are set', () => {
  const [email, webhook] = [alertSettings['alerts.email'].is, alertSettings['alerts.webhook'].is];
  assert.equal(email.canonical('ann@Example.org, bob@example.net'), 'ann@example.org bob@example.net');
  assert.equal(webhook.canonical('https://a.test/x,y,https://b.test'), 'https://a.test/x,y https://b.test/');
  assert.equal(webhook.canonical('none'), '');
  for (const bad of ['ann', 'ann@', 'ann@example.org>\r\nDATA']) assert.equal(email.canonical(bad), null, bad);
  for (const bad of ['a.test/hook', 'ftp://a.test', 'http://u:%zz@a.test'])
    assert.equal(webhook.canonical(bad), null, bad);
});

void test('WebhookBacklog fires for an old event and for a recent drop', async () => {
  const world = await World.of(1);
  assert.deepEqual(await after(world, 6, { webhookDelaySeconds: 1_800, webhookDropAgeSeconds: 3_600 }), []);
  assert.deepEqual(await after(world, 6, { webhookDelaySeconds: 3_700 }), ['firing WebhookBacklog']);
  assert.deepEqual(await after(world, 2, { webhookDelaySeconds: 0 }), ['resolved WebhookBacklog']);
  assert.deepEqual(await after(world, 6, { webhookDropAgeSeconds: 60 }), ['firing WebhookBacklog']);
});

void test('HeldMailUnseen fires while a notice reaches no person', async () => {
  const world = await World.of(1);
  assert.deepEqual(await after(world, 6, { heldMailUnseen: 1 }), ['firing HeldMailUnseen']);
  assert.deepEqual(await after(world, 2, { heldMailUnseen: 0 }), ['resolved HeldMailUnseen']);
});

void test('SendmailSpool fires for the node whose spool has a warning', async () => {
  const world = await World.of(1);
  assert.deepEqual(await after(world, 6, { sendmailSpoolWarnings: 1 }), ['firing SendmailSpool n1']);
  assert.deepEqual(await after(world, 2, { sendmailSpoolWarnings: 0 }), ['resolved SendmailSpool n1']);
});

void test('a forgotten hold and an unconfirmed clock raise alerts', async () => {
  const world = await World.of(1);
  assert.deepEqual(await after(world, 6, { queueHeldSeconds: 23 * 3_600 }), []);
  assert.deepEqual(await after(world, 6, { queueHeldSeconds: 25 * 3_600 }), ['firing QueueHeld']);
  assert.deepEqual(await after(world, 6, { queueHeldSeconds: 0, clockJumpSeconds: -3_600 }), [
    'resolved QueueHeld',
    'firing ClockJump n1',
  ]);
});

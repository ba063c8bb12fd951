import assert from 'node:assert/strict';
import { test } from 'node:test';
import { overviewOf, silence } from '../../../../actors/operations/alerts/overview.ts';
import { hookUrl, minute, problem, World } from './world.ts';

void test('a dead node is notified once when it fires and once when it resolves', async () => {
  const world = await World.of(3);
  world.kill('n3');
  await world.pass(4 * minute);
  assert.deepEqual(world.take(), []);
  const { alerts } = overviewOf(world.monitor('n2'), world.clock.nowMs());
  assert.deepEqual(
    alerts.map(({ alert, state }) => [alert, state]),
    [['NodeDown', 'pending']],
  );
  await world.pass(20 * minute);
  assert.deepEqual(world.take(), ['firing NodeDown n3']);
  await world.start('n3');
  await world.pass(10 * minute);
  assert.deepEqual(world.take(), ['resolved NodeDown n3']);
});

void test('a rolling restart raises no alert, although there is never a spare replica', async () => {
  const world = await World.of(3);
  for (const name of ['n3', 'n2', 'n1']) {
    world.kill(name);
    for (const { levels } of world.readings.values()) levels['shardsWithoutSpare'] = 80;
    await world.pass(2 * minute);
    await world.start(name);
    world.problems = [problem('nodeCatchingUp', name)];
    await world.pass(minute);
    world.problems = [];
  }
  for (const { levels } of world.readings.values()) levels['shardsWithoutSpare'] = 0;
  await world.pass(10 * minute);
  assert.deepEqual(world.take(), []);
});

void test('the successor of a dead notifier resolves its alert under the same id, and repeats nothing', async () => {
  const world = await World.of(3);
  world.problems = [problem('deadLetters')];
  await world.pass(6 * minute);
  world.kill('n1');
  world.problems = [];
  await world.pass(3 * minute);
  await world.start('n1');
  await world.pass(10 * minute);
  const [firing, resolved] = world.requests.map(({ body }) => body);
  assert.deepEqual([firing.sentBy, resolved.sentBy, resolved.id], ['n1', 'n2', firing.id]);
  assert.deepEqual(world.take(), ['firing DeadLetters', 'resolved DeadLetters']);
  assert.equal(world.monitor('n1').notifier, 'n2');
});

void test('a notification that the dead notifier could not deliver is sent by its successor', async () => {
  const world = await World.of(3);
  world.broken.set(hookUrl, 'hangs');
  world.problems = [problem('deadLetters')];
  await world.pass(6 * minute);
  world.kill('n1');
  world.broken.clear();
  await world.pass(2 * minute);
  assert.deepEqual(world.take(), ['firing DeadLetters']);
});

void test('the last node that restarts without a quorum notifies from its copy, and resolves later', async () => {
  const world = await World.of(3);
  world.problems = [problem('deadLetters')];
  await world.pass(6 * minute);
  world.take();
  for (const name of ['n1', 'n2', 'n3']) world.kill(name);
  await world.start('n3');
  await world.pass(4 * minute);
  // The dead letters cannot be counted now, which does not resolve their alert.
  assert.deepEqual(world.take(), ['firing NoQuorum']);
  await world.start('n1');
  await world.start('n2');
  await world.pass(5 * minute);
  assert.deepEqual(world.take(), ['resolved NoQuorum']);
});

void test('two nodes that reach each other only through a third have one notifier', async () => {
  const world = await World.of(3);
  world.cuts.add('n1 n2');
  await world.pass(20 * minute);
  assert.deepEqual(world.take(), ['firing NodeDown n2']);
});

void test('both sides of a partition notify, and each alert resolves once after it heals', async () => {
  const world = await World.of(3);
  world.cuts.add('n1 n2').add('n1 n3');
  await world.pass(10 * minute);
  const alerts = ['NoQuorum', 'NodeDown n1', 'NodeDown n2', 'NodeDown n3'];
  assert.deepEqual(
    world.take().sort(),
    alerts.map((each) => `firing ${each}`),
  );
  world.cuts.clear();
  await world.pass(10 * minute);
  assert.deepEqual(
    world.take().sort(),
    alerts.map((each) => `resolved ${each}`),
  );
});

void test('a leader of an older release does not erase the copy of the settings', async () => {
  const world = await World.of(1);
  world.isLeaderOld = true;
  await world.monitor('n1').refreshSettings();
  world.problems = [problem('backupOverdue')];
  await world.pass(6 * minute);
  assert.deepEqual(world.take(), ['firing BackupOverdue']);
});

void test('a failing receiver is listed and retried in order, and does not delay the others', async () => {
  const world = await World.of(1, { 'alerts.email': 'ops@example.net' });
  world.broken.set(hookUrl, 'hangs');
  world.problems = [problem('certificateExpiring', 'n1')];
  await world.pass(6 * minute);
  world.broken.set(hookUrl, 'refuses');
  world.problems = [];
  await world.pass(5 * minute);
  assert.deepEqual(
    world.requests.splice(0).map(({ body }) => body.status),
    ['firing', 'resolved'],
  );
  assert.deepEqual(overviewOf(world.monitor('n1'), 0).receivers[1], {
    receiver: 'webhook 1',
    error: 'HTTP status 500',
  });
  world.broken.clear();
  await world.pass(6 * minute);
  assert.deepEqual(world.take(), ['firing Certificate n1', 'resolved Certificate n1']);
});

void test('a silence holds on every node until it expires or is lifted', async () => {
  const world = await World.of(3);
  const order = (alert: string, forMs: number) =>
    silence(world.monitor('n3'), { alert, node: null, reason: '', forMs }, world.clock.nowMs());
  await order('DeadLetters', 10 * minute);
  await order('BackupOverdue', 60 * minute);
  await order('DiskLow', 60 * minute);
  world.problems = [problem('deadLetters'), problem('backupOverdue'), problem('lowSpace', 'n2')];
  await world.pass(8 * minute);
  assert.deepEqual(world.take(), []);
  world.problems.pop();
  await world.pass(3 * minute);
  assert.deepEqual(world.take(), ['firing DeadLetters']);
  await order('BackupOverdue', 0);
  await order('DiskLow', 0);
  await world.pass(minute);
  assert.deepEqual(world.take(), ['firing BackupOverdue']);
  await assert.rejects(order('BackupOverdue', 0), { code: 'noSuchSilence' });
});

void test('Alertmanager gets a firing alert again before it would expire, and then its end', async () => {
  const world = await World.of(1, { 'alerts.webhook': '', 'alerts.alertmanager': 'http://am.test/prefix/' });
  world.problems = [problem('deadLetters')];
  await world.pass(10 * minute);
  assert.ok(world.requests.length >= 4 && world.requests.length <= 6);
  const { url, body } = world.requests.at(-1)!;
  assert.equal(url, 'http://am.test/prefix/api/v2/alerts');
  assert.deepEqual(body[0].labels, {
    alertname: 'DeadLetters',
    severity: 'warning',
    source: 'ringpost',
    cluster: 'c1',
  });
  assert.ok(Date.parse(body[0].endsAt) > world.clock.nowMs() + 5 * minute);
  world.problems = [];
  await world.pass(3 * minute);
  assert.ok(Date.parse(world.requests.at(-1)!.body[0].endsAt) <= world.clock.nowMs());
});

void test('the heartbeat is requested once per interval, and only while the cluster accepts mail', async () => {
  const world = await World.of(3, { 'alerts.webhook': '', 'alerts.heartbeat': 'http://beat.test/' });
  const beatsIn = async (ms: number): Promise<number> => {
    await world.pass(minute);
    world.requests.length = 0;
    await world.pass(ms);
    return world.requests.length;
  };
  assert.equal(await beatsIn(5 * minute), 5);
  for (const name of ['n1', 'n2', 'n3']) world.canaries.set(name, { state: 'failed', error: 'refused' });
  assert.equal(await beatsIn(3 * minute), 0);
  world.canaries.clear();
  world.kill('n1');
  assert.equal(await beatsIn(3 * minute), 3);
  world.kill('n2');
  assert.equal(await beatsIn(3 * minute), 0);
});

void test('the webhook text is escaped for Slack, and the other fields are not', async () => {
  const world = await World.of(1);
  world.canaries.set('n1', { state: 'failed', error: '<!channel> & more' });
  await world.pass(6 * minute);
  const { text, summary } = world.requests[0]!.body;
  assert.ok(text.includes('&lt;!channel&gt; &amp; more') && !text.includes('<'));
  assert.ok(summary.includes('<!channel> & more'));
});

void test('a busy core fails neither the start nor the stop, which the HTTP API shares, and the alerts recover', async () => {
  const world = await World.of(1);
  world.kill('n1');
  world.isCoreBusy = true;
  await world.start('n1');
  await world.monitor('n1').stop(0);
  await world.start('n1');
  world.isCoreBusy = false;
  world.problems = [problem('nodeDown', 'n2')];
  await world.pass(10 * minute);
  assert.deepEqual(world.take(), ['firing NodeDown n2']);
});

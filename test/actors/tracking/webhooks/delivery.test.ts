// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { partitionRef } from '../../../../actors/tracking/event-log/protocol.ts';
import { retriesBeforeOutage } from '../../../../actors/tracking/webhooks/dispatcher.ts';
import { entriesBetween } from '../../../../actors/tracking/webhooks/log-distance.ts';
import {
  removeWebhook,
  replayWebhook,
  retryWebhook,
  updateWebhook,
} from '../../../../actors/tracking/webhooks/manage.ts';
import { EventFeed } from '../../../../actors/tracking/webhooks/event-feed.ts';
import { leaseMs, type Retry, webhookProgress } from '../../../../actors/tracking/webhooks/protocol.ts';
import { addresses, refusedConnection, serverError, WebhookWorld } from './world.ts';

async function started(...nodes: string[]) {
  const world = new WebhookWorld();
  world.log(['earlier@far.example']);
  const { id } = await world.add();
  const runners = [];
  for (const node of nodes) runners.push(await world.startNode(node));
  return { world, id, runners };
}

const idsOf = (requests: WebhookWorld['requests']) => requests.map(({ headers }) => headers['webhook-id']);

void test('one of two nodes sends each new event once', async () => {
  const { world, id } = await started('n1', 'n2');
  const all = addresses('a', 300);
  for (const address of all) world.log([address]);
  await world.run(15_000);
  assert.deepEqual(world.recipients(world.requests), all);
  assert.deepEqual(new Set(world.requests.map(({ node }) => node)), new Set(['n1']));
  assert.partialDeepStrictEqual(world.progress(id), { sent: 300, backlog: 0, oldestMs: null });
});

void test('another node sends what was in flight or waiting for a retry when the first was lost, with the same ids', async () => {
  const { world } = await started('n1', 'n2');
  world.answer = ({ node, json }) => {
    if (node === 'n2' || json.recipient.startsWith('ok')) return null;
    return json.recipient.startsWith('hangs') ? new Promise(() => undefined) : serverError;
  };
  world.log(['fails@far.example', 'ok1@far.example', 'hangs@far.example', 'ok2@far.example']);
  await world.run(1_500);
  world.cutOff.add('n1');
  const firstIds = idsOf(world.requests);
  await world.run(leaseMs + 3_000);
  const ofSecond = world.accepted.filter(({ node }) => node === 'n2');
  assert.deepEqual(world.recipients(ofSecond), ['fails@far.example', 'hangs@far.example', 'ok2@far.example']);
  assert.ok(idsOf(ofSecond).every((id) => firstIds.includes(id)));
});

void test('a node that cannot renew its lease starts no request', async () => {
  const { world } = await started('n1');
  const slow = Promise.withResolvers<null>();
  world.answer = () => slow.promise;
  world.log(addresses('a', 20));
  await world.run(1_500);
  const inFlight = world.requests.length;
  world.cutOff.add('n1');
  await world.run(leaseMs);
  slow.resolve(null);
  await world.run(1_000);
  assert.ok(inFlight < 20);
  assert.equal(world.requests.length, inFlight);
  world.cutOff.clear();
  await world.run(1_000);
  assert.equal(world.accepted.length, 20);
});

void test('a retry is not sent if the lease ran out while its event was read', async (t) => {
  const { world } = await started('n1');
  world.answer = () => serverError;
  world.log(['a@far.example']);
  await world.run(1_500);
  const reread = t.mock.method(EventFeed.prototype, 'reread', async function (this: EventFeed, retry: Retry) {
    reread.mock.restore();
    const event = await this.reread(retry);
    world.cutOff.add('n1');
    world.clock.advance(leaseMs);
    return event;
  });
  await world.run(30_000);
  assert.deepEqual([world.cutOff.size, world.requests.length], [1, 1]);
});

void test('a stopping node hands over its lease and its progress', async () => {
  const { world, runners } = await started('n1', 'n2');
  world.log(['a@far.example']);
  await world.run(1_000);
  await runners[0]!.stop();
  world.log(['b@far.example']);
  await world.run(3_000);
  assert.deepEqual(
    world.requests.map(({ node, json }) => `${node} ${json.recipient}`),
    ['n1 a@far.example', 'n2 b@far.example'],
  );
});

void test('rejected events back off, and hold up neither later events nor other webhooks', async () => {
  const { world, id } = await started('n1');
  await world.add({}, 'https://down.test/');
  world.answer = ({ url, json }) =>
    url.includes('down') ? refusedConnection : json.recipient.startsWith('bad') ? serverError : null;
  world.log([...addresses('bad', 200), 'good@far.example']);
  await world.run(1_500);
  assert.deepEqual(world.recipients(), ['good@far.example']);
  await world.run(30_000);
  assert.equal(
    world.requests.filter(({ url, json }) => url.includes('app') && json.recipient.startsWith('bad00007')).length,
    3,
  );
  assert.partialDeepStrictEqual(world.progress(id), { retrying: 200, probeMs: null });
  world.answer = ({ url }) => (url.includes('down') ? refusedConnection : null);
  await retryWebhook(world.context, id);
  await world.run(4_000);
  assert.deepEqual([world.accepted.length, world.progress(id).retrying], [201, 0]);
});

void test('a receiver that is down gets few requests, and its whole backlog when it is back', async () => {
  const { world, id, runners } = await started('n1', 'n2');
  world.answer = () => refusedConnection;
  const all = addresses('a', 500);
  for (const address of all) world.log([address]);
  await world.run(300_000, 1_000);
  assert.ok(world.requests.length < 25, `${world.requests.length} requests`);
  for (const node of runners)
    assert.partialDeepStrictEqual(node.levels(), { webhooksDown: 1, webhookDelaySeconds: 300 });
  world.answer = () => null;
  await world.run(62_000, 1_000);
  assert.deepEqual(world.recipients(), all);
  assert.partialDeepStrictEqual(world.progress(id), { retrying: 0, backlog: 0, dropped: 0, probeMs: null });
});

void test('a receiver that rejects everything counts as down before the retry table is full', async () => {
  const { world, id } = await started('n1');
  world.answer = () => serverError;
  for (let i = 0; i < 60; i++) world.log(addresses(`a${i}-`, 100));
  await world.run(1_750);
  const { retrying, probeMs, dropped } = world.progress(id);
  assert.ok(retrying > retriesBeforeOutage && retrying < retriesBeforeOutage + 50, String(retrying));
  assert.deepEqual([probeMs !== null, dropped], [true, 0]);
  await removeWebhook(world.context, id);
  const bench = world.benches.bench(webhookProgress.ref(id));
  bench.advance(1);
  assert.deepEqual(bench.rows(), []);
});

void test('Retry-After pauses the whole webhook', async () => {
  const { world } = await started('n1');
  world.answer = () => ({ error: 'HTTP status 429', isOutage: true, waitMs: 20_000 });
  world.log(['a@far.example']);
  await world.run(1_000);
  world.answer = () => null;
  world.log(['b@far.example']);
  await world.run(18_000);
  assert.equal(world.requests.length, 1);
  await world.run(4_000);
  assert.equal(world.accepted.length, 2);
});

void test('events that leave the log before they are accepted are counted as dropped', async () => {
  const { world, id, runners } = await started('n1');
  world.answer = () => serverError;
  world.log(['retried@far.example'], {}, undefined, 0);
  await world.run(1_500);
  world.cutOff.add('n1');
  world.policy = { ...world.policy, retentionMs: 1 };
  world.log(addresses('unread', 5), {}, undefined, 0);
  world.trimLog();
  world.cutOff.clear();
  await world.run(5_000);
  // The log has an `accepted` entry for each unread recipient too.
  assert.partialDeepStrictEqual(world.progress(id), { dropped: 11, retrying: 0, oldestMs: null });
  assert.ok(runners[0]!.levels().webhookDropAgeSeconds! <= 5);
});

void test("a backlog keeps a small sender's events, and counts the evicted ones of a flood as dropped", async () => {
  const { world, id } = await started('n1');
  world.cutOff.add('n1');
  world.policy = { ...world.policy, eventsMax: 64 };
  world.log(['kept@far.example'], {}, undefined, 0);
  world.log(addresses('flood', 5), {}, { origin: 'api', sender: 'a2' }, 0);
  world.trimLog();
  world.cutOff.clear();
  await world.run(5_000);
  assert.deepEqual([world.recipients(), world.progress(id).dropped], [['kept@far.example'], 10]);
});

void test('the jump of the sequence numbers at a restore is not counted', () => {
  assert.deepEqual([entriesBetween(5, 9), entriesBetween(5, 9 + 2 ** 32), entriesBetween(9, 5 + 2 ** 32)], [4, 4, 0]);
});

void test('a replay repeats the events since its time with their ids, and the sender cannot undo it', async () => {
  const { world, id } = await started('n1');
  world.log(addresses('old', 3), {}, undefined, 0);
  const oldMs = world.clock.nowMs();
  await world.run(2_000);
  const sinceMs = world.clock.nowMs();
  world.log(addresses('new', 3), {}, undefined, 0);
  // An overtaken notice has an earlier time than the entries before it.
  world.clock.jump(oldMs - sinceMs);
  world.log(addresses('late', 9), { type: 'deferred' }, undefined, 0);
  world.clock.jump(sinceMs - oldMs);
  await world.run(2_000);
  const first = world.accepted.splice(0).slice(3);
  assert.equal(await replayWebhook(world.context, id, sinceMs), 24);
  await world.run(5_000);
  assert.deepEqual(idsOf(world.accepted), idsOf(first));
  assert.equal(world.progress(id).cursors[0], world.benches.bench(partitionRef(0)).query({ kind: 'bounds' }).lastSeq);
});

void test('a disabled webhook continues where it stopped, unless its backlog is skipped', async () => {
  const { world, id } = await started('n1');
  const setEnabled = async (isEnabled: boolean, skipsBacklog = false): Promise<void> => {
    await updateWebhook(world.context, id, { isEnabled }, skipsBacklog);
    await world.refresh();
    await world.run(4_000);
  };
  world.answer = ({ json }) => (json.recipient.startsWith('bad') ? serverError : null);
  await setEnabled(false);
  world.log(['bad@far.example', 'kept@far.example']);
  await world.run(2_000);
  assert.equal(world.requests.length, 0);
  await setEnabled(true);
  await setEnabled(false);
  world.log(['skipped@far.example']);
  world.answer = () => null;
  await setEnabled(true, true);
  assert.deepEqual(world.recipients(), ['kept@far.example']);
  assert.deepEqual(world.benches.bench(webhookProgress.ref(id)).rows('r'), []);
});

void test('a report that arrives after its successor changes nothing', async () => {
  const { world, id } = await started();
  const bench = world.benches.bench(webhookProgress.ref(id));
  const {
    lease,
    retrying: _retrying,
    retryBeforeMs: _before,
    ...report
  } = bench.ask({ kind: 'claim', node: 'n1' })!.progress;
  for (const step of [2, 1]) {
    bench.ask({
      kind: 'report',
      lease: lease!.id,
      step,
      report: { ...report, sent: step },
      retries: [],
      settled: [],
      isLast: false,
    });
  }
  assert.equal(world.progress(id).sent, 2);
});

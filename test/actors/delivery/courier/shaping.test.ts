/** The courier's queue client against real queue actors, without sockets. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { courierLimits } from '../../../../actors/delivery/courier/limits.ts';
import { ProviderFinder } from '../../../../actors/delivery/courier/provider-finder.ts';
import { type Begun, QueueClient } from '../../../../actors/delivery/courier/queue-client.ts';
import type { DeliveryDomainCommand } from '../../../../actors/delivery/delivery-domain/protocol.ts';
import type { Answer, MxRecord } from '../../../../actors/base/dns/resolver.ts';
import type { ActorRef } from '../../../../runtime/actor/actor.ts';
import { openLogger } from '../../../../runtime/observe/logger.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import { AccountHolds } from '../../../../actors/delivery/courier/account-holds.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { resultOf, sampleOutgoing, to } from '../../../support/queue-bench.ts';
import { ShapedBench } from '../../../support/shaping-bench.ts';

const securedMs = 1_000;
const site = 'mx:google.com';
const googleMx: Answer<MxRecord> = {
  status: 'found',
  records: [{ exchange: 'smtp.google.com', priority: 1 }],
  ttl: 60,
  authenticated: false,
};

function world(values: Readonly<Record<string, string>> = {}, mx = () => Promise.resolve<Answer<MxRecord>>(googleMx)) {
  const all = Object.fromEntries(Object.entries(values).map(([key, value]) => [key, { value, isDefault: false }]));
  const queues = new Map<string, ShapedBench>();
  const queue = (key: string): ShapedBench => queues.get(key) ?? queues.set(key, new ShapedBench({}, key)).get(key)!;
  const ask = (ref: ActorRef, command: DeliveryDomainCommand) => Promise.resolve(queue(ref.key).ask(command));
  const clock = new FakeClock();
  const askedAgain: string[] = [];
  const settings = () => all;
  const isOurs = (domain: string) => Promise.resolve(domain === 'here.example');
  const finder = new ProviderFinder({
    resolver: { mx },
    clock,
    settings,
    isOurs,
    waitMs: 3_000,
    askAgain: (key) => void askedAgain.push(key),
  });
  const backlog = { holdsUpToMs: securedMs, pausesForwardsUpToMs: 0 };
  const client = new QueueClient({
    core: { ask, query: () => Promise.resolve({ ...backlog }) } as unknown as CoreApi,
    courier: { node: 'n1', start: 'first' },
    principal: { kind: 'node', id: 'n1' },
    clock,
    limits: courierLimits,
    log: openLogger({ node: 'n1', level: 'silent' }),
    settings,
    isStopping: () => false,
    hasGivenUp: () => false,
    takeReports: () => undefined,
    isShaped: () => Promise.resolve(true),
    findProvider: (key) => finder.find(key),
    countShaping: () => undefined,
    askAgainLater: () => undefined,
  });
  return {
    client,
    backlog,
    queue,
    queues,
    clock,
    finder,
    askedAgain,
    state: (key: string) => queue(key).query({ kind: 'shaping' }),
  };
}

const throttledBy = ({ jobs }: Begun, mx: string) =>
  jobs.map((job) => {
    const result = resultOf(job, 'deferred');
    return {
      ...result,
      mx,
      recipients: [{ ...result.recipients[0]!, code: 421, enhanced: '4.7.28', text: 'slow down' }],
    };
  });

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

void test('domains and lanes with the same MX share a configured limit, for all mail', async () => {
  const { client, queue, state } = world({ 'providers.google.com.concurrency': '2' });
  const keys = ['a.example', 'b.example/2', 'c.example/2'];
  for (const key of keys) queue(key).sendFrom('ann', 'transactional', 9);
  const first = (await client.begin(keys[0]!))!;
  assert.equal((await client.begin(keys[1]!))?.jobs.length, 5);
  assert.equal(await client.begin(keys[2]!), null);
  assert.deepEqual(
    [site, 'b.example', 'c.example'].map((key) => state(key).connections),
    [2, 1, 0],
  );
  await first.permits.end();
  assert.deepEqual(queue(site).called(), ['c.example/2']);
  assert.equal((await client.begin(keys[2]!))?.jobs.length, 5);
});

void test("built-in limits hold bulk mail, and other mail never asks the provider's site", async () => {
  const { client, queue, queues } = world();
  queue('a.example').sendFrom('ann', 'transactional', 6);
  const begun = (await client.begin('a.example'))!;
  const next = await client.finish(
    begun,
    begun.jobs.map((job) => resultOf(job, 'delivered')),
    20,
  );
  assert.equal(next?.jobs.length, 1);
  assert.equal(queues.has(site), false);
  let sent = 0;
  for (let i = 0; i < 7; i++) {
    queue(`d${i}.example`).sendFrom('news', 'bulk', 5);
    sent += (await client.begin(`d${i}.example`))?.jobs.length ?? 0;
  }
  assert.equal(sent, 25, 'the first batches of five connections');
  queue('d6.example').sendFrom('ann', 'transactional');
  assert.equal((await client.begin('d6.example'))?.jobs.length, 1);
});

void test("the first batch keeps to the provider's messages per connection", async () => {
  const { client, queue } = world({ 'providers.google.com.mailsPerConnection': '2' });
  queue('a.example').sendFrom('ann', 'transactional', 6);
  assert.equal((await client.begin('a.example'))?.jobs.length, 2);
});

void test('a throttling relay slows a domain only briefly', async () => {
  const { client, queue, state } = world({ relay: 'relay.example:25' });
  queue('a.example').sendFrom('news', 'bulk');
  const begun = (await client.begin('a.example'))!;
  await client.finish(begun, throttledBy(begun, 'relay.example'), 0);
  assert.equal(state('a.example').slowedPerMinute, 60);
  queue('a.example').advance(600_000);
  assert.equal(state('a.example').slowedPerMinute, null);
});

void test('a provider slows down only for replies from its own servers', async () => {
  for (const [mx, expected] of [
    ['smtp.google.com', 60],
    ['mx.a.example', null],
  ] as const) {
    const { client, queue, state } = world();
    queue('a.example').sendFrom('news', 'bulk');
    const begun = (await client.begin('a.example'))!;
    await client.finish(begun, throttledBy(begun, mx), 0);
    await begun.permits.end();
    for (const key of [site, 'a.example']) queue(key).advance(1_800_000);
    assert.deepEqual([state(site).slowedPerMinute, state('a.example').slowedPerMinute], [expected, 60]);
  }
});

void test("a dialogue with a server outside the provider returns the provider's slot and ends", async () => {
  const { client, queue, state } = world();
  queue('a.example').sendFrom('news', 'bulk', 9);
  const begun = (await client.begin('a.example'))!;
  begun.permits.noteHost('smtp.google.com');
  assert.equal(state(site).connections, 1);
  begun.permits.noteHost('slow.a.example');
  assert.equal(state(site).connections, 0);
  assert.equal(
    (
      await client.finish(
        begun,
        begun.jobs.map((job) => resultOf(job, 'delivered')),
        20,
      )
    )?.dialogue,
    null,
  );
});

void test('a slow MX lookup continues in the background, and a failed one allows a single attempt', async () => {
  const lookup = Promise.withResolvers<Answer<MxRecord>>();
  const { client, queue, clock, finder, askedAgain } = world({}, () => lookup.promise);
  assert.equal((await finder.find('here.example'))?.provider, null, 'a local domain needs no lookup');
  queue('a.example').sendFrom('news', 'bulk', 9);
  const waiting = client.begin('a.example');
  await settled();
  clock.advance(3_000);
  assert.equal(await waiting, null);
  lookup.resolve({ status: 'failed', text: 'timeout' });
  await settled();
  assert.deepEqual(askedAgain, ['a.example']);
  assert.equal((await client.begin('a.example'))?.jobs.length, 1);
});

void test('mail that reaches its queue after its account was secured is held until it is released', async () => {
  const { client, queue } = world();
  const bench = queue('late.example');
  const arrive = (mailId: string, checkedAtMs: number): void => {
    const message = { ...sampleOutgoing({ mailId }), checkedAtMs };
    bench.notify({ kind: 'enqueue', message, recipients: [to('x@late.example', { forwarder: 'bob' })] });
  };
  const begun = async () => (await client.begin('late.example', 9))?.jobs.map(({ mailId }) => mailId);
  arrive('first', securedMs);
  assert.equal(await begun(), undefined);
  arrive('second', securedMs);
  arrive('new', securedMs + 1);
  assert.deepEqual([await begun(), bench.states()], [['new'], ['held', 'held', 'attempting']]);
  bench.ask({ kind: 'control', action: 'release', filter: { accountId: 'bob' }, preview: false });
  assert.deepEqual(await begun(), ['first', 'second']);
});

void test('a forward that reaches its queue during a suspension leaves when that ends', async () => {
  const { client, queue, backlog } = world();
  const bench = queue('late.example');
  const message = { ...sampleOutgoing({ mailId: 'late' }), checkedAtMs: securedMs + 1 };
  backlog.pausesForwardsUpToMs = message.checkedAtMs;
  bench.notify({ kind: 'enqueue', message, recipients: [to('x@late.example', { forwarder: 'bob' })] });
  await client.begin('late.example');
  assert.deepEqual(bench.states(), ['held']);

  backlog.pausesForwardsUpToMs = 0;
  bench.ask({ kind: 'control', action: 'release', filter: { accountId: 'bob' }, preview: false, isPause: true });
  // The first attempt still finds the pause in the cache.
  for (const _ of [1, 2]) await client.begin('late.example');
  assert.deepEqual(bench.states(), ['attempting']);
});

void test('a query for holds that times out is not repeated meanwhile, or right afterwards', async (t) => {
  const [clock, answer] = [new FakeClock(), Promise.withResolvers<never>()];
  const query = t.mock.fn(() => answer.promise);
  const holds = new AccountHolds({
    core: { query } as unknown as CoreApi,
    clock,
    principal: { kind: 'node', id: 'n1' },
  });
  const check = () => holds.holderOf({ holdChecks: [{ accountId: 'ann', acceptedMs: 1 }] });
  const first = check();
  clock.advance(1_500);
  const second = check();
  answer.reject(new Error('timed out'));
  assert.deepEqual([await first, await second, await check(), query.mock.callCount()], [null, null, null, 1]);
});

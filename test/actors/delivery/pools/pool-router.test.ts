import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PoolRouter, type PoolTicket } from '../../../../actors/delivery/courier/pools/pool-router.ts';
import { Sources } from '../../../../actors/delivery/courier/sources.ts';
import type { Job } from '../../../../actors/delivery/delivery-domain/protocol.ts';
import { ipPools, type PoolPolicy } from '../../../../actors/delivery/pools/protocol.ts';
import { openLogger } from '../../../../runtime/observe/logger.ts';
import { BenchCore, nextTurn } from '../../../support/bench-core.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { minuteMs, QueueBench, resultOf, to } from '../../../support/queue-bench.ts';

const queue = 'far.example/pool-news';
const address = '192.0.2.2';
const job = { itemId: 'item', attemptId: 'attempt', recipients: [to('bob@far.example')] } as unknown as Job;

/** n1 has no source address, and n2 has the pool. */
async function setUp(changes: Partial<PoolPolicy> | null) {
  const [core, clock] = [new BenchCore(), new FakeClock()];
  const actor = core.bench(ipPools);
  if (changes !== null) actor.ask({ kind: 'configure', pool: 'news', changes });
  const due: string[] = [];
  const feature = { isOn: true };
  const routerOf = (node: string, sources: { name: string; address: string }[]) =>
    new PoolRouter({
      core,
      clock,
      node,
      sources,
      log: openLogger({ node, level: 'info', sink: () => undefined }),
      isOn: () => Promise.resolve(feature.isOn),
      isClosed: () => closed.has(node),
      due: (key) => due.push(`${node} ${key}`),
    });
  const closed = new Set<string>();
  const pass = async (ms: number): Promise<void> => {
    for (let passed = 0; passed < ms; passed += 250) {
      clock.advance(250);
      actor.advance(250);
      await nextTurn();
    }
  };
  const [n1, n2] = [routerOf('n1', []), routerOf('n2', [{ name: 'news', address }])];
  await pass(250);
  const admit = async (router: PoolRouter) => (await router.admit(queue, 'news', 10)) as PoolTicket;
  return { core, feature, n1, n2, due, closed, pass, admit };
}

void test('a queue is offered to the node of its pool, and returns when that node is drained', async () => {
  const { n1, n2, due, closed, pass, admit } = await setUp({});
  assert.equal((await admit(n1)).firstMailsMax, 0);
  await pass(750);
  assert.deepEqual(due.splice(0), [`n2 ${queue}`]);
  assert.equal((await admit(n2)).assign([job])[0]?.source, 'news');
  closed.add('n2');
  await pass(5_000);
  assert.deepEqual(due, [`n1 ${queue}`]);
  const fallback = await admit(n1);
  assert.equal(fallback.assign([job])[0]?.source, null);
  closed.clear();
  await pass(5_000);
  assert.equal(await fallback.take(10), 0);
});

void test('only messages that reached a server use the allowance, and none is sent without a permit', async () => {
  const { core, n2, admit } = await setUp({ warmUp: [5] });
  const ticket = await admit(n2);
  assert.equal(ticket.firstMailsMax, 5);
  const [pinned] = ticket.assign([job, job, job]);
  ticket.ended({ ...resultOf(job, 'delivered'), source: address });
  ticket.ended({ ...resultOf(job, 'delivered'), source: null, recipients: [] });
  // One is used and one is still in hand.
  assert.equal(await ticket.take(10), 3);
  ticket.ended({ ...resultOf(job, 'deferred'), source: address });
  await ticket.close();
  core.isDown = true;
  assert.equal((await admit(n2)).firstMailsMax, 0);
  core.isDown = false;
  assert.equal((await admit(n2)).firstMailsMax, 3);
  const sources = new Sources([]);
  assert.equal(sources.addressFor(pinned!.source, '198.51.100.1'), address);
  assert.equal(sources.canReach(pinned!.source, '2001:db8::25'), false);
});

void test('mail for queue.source stays on the node that leads its queue unless the pool has a policy', async () => {
  const plain = await setUp(null);
  assert.equal(await plain.n1.admit('far.example', 'news', 10), 'unrestricted');
  assert.equal((await plain.admit(plain.n1)).firstMailsMax, 0);
  const { n1 } = await setUp({ fallback: 'default' });
  assert.equal(((await n1.admit('far.example', 'news', 10)) as PoolTicket).firstMailsMax, 0);
});

void test('a node that has not yet seen the feature does not send the mail of a pool from its own address', async () => {
  const { feature, n1, admit } = await setUp({ fallback: 'wait' });
  feature.isOn = false;
  assert.equal((await admit(n1)).firstMailsMax, 0);
  assert.equal(await n1.admit('far.example', 'news', 10), 'unrestricted');
});

void test('mail that waits for its pool causes a delay notice and then expires', async () => {
  const { n1, closed, pass, admit } = await setUp({ fallback: 'wait' });
  assert.equal((await admit(n1)).isWaiting, undefined);
  closed.add('n2');
  await pass(5_000);
  assert.equal((await admit(n1)).isWaiting, true);
  const bench = new QueueBench({ delayWarnMs: 20 * minuteMs });
  const { courier, policy } = bench;
  const reportsAfter = (minutes: number): string[] => {
    for (let passed = 0; passed < minutes; passed++) bench.advance(minuteMs);
    const { reports } = bench.ask({ kind: 'begin', courier, policy, mailsMax: 0, waitsForPool: true });
    bench.ask({ kind: 'reported', reportIds: reports.map(({ reportId }) => reportId) });
    return reports.map(({ kind }) => kind);
  };
  bench.send();
  assert.deepEqual([0, 19, 2, 38, 2].map(reportsAfter), [[], [], ['delay'], [], ['failure']]);
  assert.deepEqual(bench.states(), []);
});

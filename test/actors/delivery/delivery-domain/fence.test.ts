/** The dot record, the fencing of attempts without it, and late results. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CourierId, DeliveryPolicy, Job, Work } from '../../../../actors/delivery/delivery-domain/protocol.ts';
import { minuteMs, QueueBench, resultOf } from '../../../support/queue-bench.ts';

const first: CourierId = { node: 'n1', start: 'first', recordsDots: true };
const restarted: CourierId = { ...first, start: 'second' };
const other: CourierId = { node: 'n2', start: 'other', recordsDots: true };

function bench(messages: number, policy: Partial<DeliveryPolicy> = {}) {
  const queue = new QueueBench(policy);
  for (let i = 0; i < messages; i++) queue.send();
  const as = (courier: CourierId): QueueBench => Object.assign(queue, { courier });
  return {
    queue,
    as,
    dot: ({ itemId, attemptId }: Job): boolean => queue.ask({ kind: 'recordDot', itemId, attemptId }).go,
    keepAlive: ({ dialogue }: Work): boolean => queue.ask({ kind: 'keepAlive', dialogue: dialogue! }).isOpen,
    ledger: () => queue.query({ kind: 'inDoubt', after: null, limit: 100 }).entries.map(({ cause }) => cause),
  };
}

void test('a silent courier loses its slot and its attempts without a dot record, which are not in doubt', () => {
  const { queue, as, dot, keepAlive, ledger } = bench(2, { concurrency: 1 });
  const work = as(first).begin();
  const [sent, unsent] = work.jobs as [Job, Job];
  assert.equal(dot(sent), true);
  queue.advance(3_900);
  assert.deepEqual(as(other).begin().jobs, []);
  queue.advance(100);
  const retries = as(other).begin().jobs;
  assert.deepEqual(
    retries.map(({ itemId, attempts }) => [itemId, attempts]),
    [[unsent.itemId, 0]],
  );
  assert.deepEqual([dot(unsent), keepAlive(work), ledger()], [false, false, []]);
  as(first).finish(work, [resultOf(sent, 'delivered'), resultOf(unsent, 'deferred')]);
  assert.deepEqual([queue.states(), dot(retries[0]!)], [['attempting'], true]);
});

void test('a restart fences at once, and puts only recorded dots in doubt', () => {
  const { queue, as, dot, ledger } = bench(2);
  const { jobs } = as(first).begin();
  dot(jobs[0]!);
  assert.equal(as(restarted).begin().jobs[0]?.itemId, jobs[1]!.itemId);
  assert.deepEqual([queue.states(), ledger()], [['inDoubt', 'attempting'], ['courierLost']]);
});

void test('an attempt of an older courier is never fenced, and ends in doubt', () => {
  const { queue, as, ledger } = bench(1);
  const [job] = as({ node: 'n1', start: 'old' }).begin().jobs;
  assert.equal(job!.needsDotRecord, undefined);
  queue.advance(5 * minuteMs);
  assert.deepEqual(as(other).begin().jobs, []);
  queue.advance(5 * minuteMs);
  assert.deepEqual([queue.states(), ledger()], [['inDoubt'], ['timeout']]);
});

void test('a dialogue that began without dot records keeps those attempts when it lapses', () => {
  const { queue, as } = bench(2);
  // An older leader ignores `recordsDots`, which leaves the same rows as an older courier.
  const work = as({ node: first.node, start: first.start }).begin(1);
  const [later] = as(first).finish(work, [], 1).jobs;
  queue.advance(4_000);
  assert.deepEqual(
    as(other)
      .begin()
      .jobs.map(({ itemId }) => itemId),
    [later!.itemId],
  );
  assert.deepEqual(as(other).begin().jobs, []);
});

void test('a slow attempt is not fenced while its courier keeps it alive or asks for work itself', () => {
  const { queue, as, dot, keepAlive } = bench(1);
  const work = as(first).begin();
  for (let i = 0; i < 20; i++) {
    queue.advance(3_000);
    assert.deepEqual([as(other).begin().jobs, keepAlive(work)], [[], true]);
  }
  queue.advance(30_000);
  assert.deepEqual([as(first).begin().jobs, dot(work.jobs[0]!)], [[], true]);
});

void test('a courier gets back the message of a dialogue that it never heard of', () => {
  const { queue, as } = bench(1);
  as(first).begin();
  queue.advance(34_000);
  assert.equal(as(first).begin().jobs.length, 1);
});

void test('each fence doubles the silence that the next attempt is allowed', () => {
  const { queue, as } = bench(1);
  as(first).begin();
  for (const [round, silenceMs] of [4_000, 8_000, 16_000].entries()) {
    const next = round % 2 === 0 ? other : first;
    queue.advance(silenceMs - 1);
    assert.equal(as(next).begin().jobs.length, 0);
    queue.advance(1);
    assert.equal(as(next).begin().jobs.length, 1);
  }
});

void test('a message that crashes every courier before its dot waits, and expires in the end', () => {
  const { queue, as } = bench(1);
  const crash = (start: number): number => as({ ...first, start: `s${start}` }).begin().jobs.length;
  assert.deepEqual([0, 1, 2, 3, 4, 5, 6].map(crash), [1, 1, 1, 1, 1, 1, 0]);
  queue.advance(60 * minuteMs);
  assert.deepEqual([[7, 8].map(crash), queue.states()], [[1, 0], []]);
});

void test('a late result cancels a retry that has begun, also for some of the recipients', () => {
  const { queue, as, dot } = bench(0, { concurrency: 1 });
  queue.send(['a@example.net', 'b@example.net']);
  const work = as(first).begin();
  dot(work.jobs[0]!);
  queue.advance(11 * minuteMs);
  const [retry] = as(other).begin().jobs;
  as(first).finish(work, [resultOf(work.jobs[0]!, { 'a@example.net': 'delivered' })]);
  assert.equal(dot(retry!), false);
  const [rest] = as(other).begin().jobs;
  assert.deepEqual(
    rest?.recipients.map(({ address }) => address),
    ['b@example.net'],
  );
});

void test('a partial late result also stops the retry of an older courier, which stays in doubt', () => {
  const { queue, as, dot } = bench(0);
  queue.send(['a@example.net', 'b@example.net']);
  const work = as(first).begin();
  dot(work.jobs[0]!);
  queue.advance(11 * minuteMs);
  const { itemId, attemptId } = as({ node: 'n2', start: 'old' }).begin().jobs[0]!;
  as(first).finish(work, [resultOf(work.jobs[0]!, { 'a@example.net': 'delivered' })]);
  assert.equal(queue.query({ kind: 'confirm', itemId, attemptId }).go, false);
  assert.deepEqual([queue.states(), queue.items()[0]!.recipients], [['inDoubt'], ['b@example.net']]);
});

void test('messages do not wait in a batch while deliveries are slow', () => {
  const { as } = bench(8);
  const work = as(first).begin(1);
  const slow = as(first).finish(work, [{ ...resultOf(work.jobs[0]!, 'delivered'), tookMs: 6_000 }], 3);
  assert.deepEqual([slow.jobs.length, as(first).finish(slow, [], 1).jobs.length], [1, 0]);
  assert.equal(as(first).finish(slow, [resultOf(slow.jobs[0]!, 'delivered')], 3).jobs.length, 3);
});

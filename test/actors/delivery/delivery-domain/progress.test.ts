/** Renewing a running attempt, and settling some of its recipients. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Work } from '../../../../actors/delivery/delivery-domain/protocol.ts';
import { minuteMs, QueueBench, resultOf } from '../../../support/queue-bench.ts';

const ledger = (queue: QueueBench) => queue.query({ kind: 'inDoubt', after: null, limit: 100 }).entries;

function renew(queue: QueueBench, { dialogue, jobs }: Work, leaseMs = 10 * minuteMs): readonly string[] {
  const attempts = jobs.map(({ itemId, attemptId }) => ({ itemId, attemptId }));
  return queue.ask({ kind: 'renew', dialogue: dialogue!, attempts, leaseMs }).attemptIds;
}

void test('a renewed attempt keeps its slot, and is in doubt one lease after the last renewal', () => {
  const queue = new QueueBench({ concurrency: 1 });
  queue.send();
  queue.send();
  const work = queue.begin(1);
  for (let round = 0; round < 5; round++) {
    queue.advance(9 * minuteMs);
    assert.deepEqual(renew(queue, work), [work.jobs[0]!.attemptId]);
    assert.equal(queue.begin().dialogue, null);
  }
  renew(queue, work, 1_000);
  queue.advance(10 * minuteMs - 1);
  assert.deepEqual(ledger(queue), [], 'a shorter lease takes nothing away');
  queue.advance(1);
  assert.equal(ledger(queue).length, 1);
});

void test('an attempt that is in doubt, or was replaced, cannot be renewed or settled', () => {
  const queue = new QueueBench();
  queue.send(['a@example.net', 'b@example.net']);
  const work = queue.begin();
  const result = resultOf(work.jobs[0]!, { 'a@example.net': 'delivered' });
  queue.advance(10 * minuteMs);
  assert.deepEqual([renew(queue, work), queue.ask({ kind: 'settle', result }).go], [[], false]);
  assert.deepEqual(queue.states(), ['inDoubt']);
  queue.advance(minuteMs);
  const { dialogue } = queue.begin();
  assert.deepEqual([renew(queue, { ...work, dialogue }), queue.ask({ kind: 'settle', result }).go], [[], false]);
});

void test('settled recipients are neither in doubt nor sent again when the courier dies', () => {
  const queue = new QueueBench();
  queue.send(['a@example.net', 'b@example.net', 'c@example.net']);
  const [job] = queue.begin().jobs;
  const result = resultOf(job!, { 'a@example.net': 'delivered', 'b@example.net': 'failed' });
  assert.equal(queue.ask({ kind: 'settle', result }).go, true);
  assert.equal(queue.query({ kind: 'confirm', itemId: job!.itemId, attemptId: job!.attemptId }).go, true);
  queue.advance(11 * minuteMs);
  assert.deepEqual(ledger(queue)[0]?.recipients, ['c@example.net']);
  const again = queue.begin().jobs.flatMap(({ recipients }) => recipients.map(({ address }) => address));
  assert.deepEqual(again, ['c@example.net']);
});

void test('a result that is settled twice and then finished is reported once', () => {
  const queue = new QueueBench();
  queue.send(['a@example.net', 'b@example.net']);
  const work = queue.begin();
  const result = resultOf(work.jobs[0]!, { 'a@example.net': 'failed' });
  queue.ask({ kind: 'settle', result });
  queue.ask({ kind: 'settle', result });
  assert.equal(queue.finish(work, [result]).dialogue, null);
  assert.deepEqual([queue.summary().reports, queue.items()[0]?.recipients], [1, ['b@example.net']]);
});

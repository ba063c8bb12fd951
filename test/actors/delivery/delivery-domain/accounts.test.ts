import assert from 'node:assert/strict';
import { test } from 'node:test';
import { queueRestore } from '../../../../actors/delivery/delivery-domain/restore.ts';
import { minuteMs, QueueBench, resultOf, sampleOutgoing, to } from '../../../support/queue-bench.ts';

const sample = sampleOutgoing();
const message = { ...sample, checkedAtMs: 1, envelope: { ...sample.envelope, submitter: 'ann' } };

const control = (queue: QueueBench, action: 'hold' | 'release' | 'drop', accountId: string): number =>
  queue.ask({ kind: 'control', action, filter: { accountId }, preview: false }).count;

void test('the forwards of one account are held without the other recipients of the message', () => {
  const queue = new QueueBench();
  const recipients = [to('a@x'), to('b@x', { forwarder: 'bob' }), to('c@x', { forwarder: 'cy' })];
  queue.ask({ kind: 'enqueue', message, recipients });
  assert.deepEqual([control(queue, 'hold', 'bob'), queue.states()], [1, ['queued', 'held', 'queued']]);
  assert.equal(control(queue, 'drop', 'ann'), 3);
});

void test('a hold by account refuses the final dot, and holds whatever the attempt leaves', () => {
  const queue = new QueueBench();
  for (let i = 0; i < 3; i++) queue.send(['a@x', 'b@x'], message);
  const work = queue.begin();
  const [split, delivered, lost] = work.jobs;
  assert.equal(control(queue, 'hold', 'ann'), 3);
  assert.equal(queue.ask({ kind: 'recordDot', itemId: lost!.itemId, attemptId: lost!.attemptId }).go, false);
  queue.finish(work, [resultOf(split!, { 'a@x': 'inDoubt' }), resultOf(delivered!, 'delivered')]);
  queue.advance(20 * minuteMs);
  assert.deepEqual(queue.states(), ['held', 'held', 'held']);
  assert.deepEqual([control(queue, 'release', 'ann'), queue.tryAll('delivered')], [3, 3]);
});

void test('only mail that waits is reported to its account, and the total survives a restore', async () => {
  const queue = new QueueBench();
  const reported = (): unknown[] => {
    queue.advance(minuteMs);
    return queue.takeTold().map(({ key, notice }) => [key, notice['amount']]);
  };
  queue.send(['a@x'], message);
  queue.advance(2_000);
  queue.tryAll('delivered');
  assert.deepEqual(reported(), []);
  for (let i = 0; i < 250; i++) queue.send(['a@x'], message);
  assert.deepEqual(reported(), [['ann', { count: 250, bytes: 250 * message.body.sizeBytes }]]);
  await queueRestore.actor(queue.restoredActor());
  control(queue, 'release', 'ann');
  for (let i = 0; i < 3; i++) queue.tryAll('delivered');
  assert.deepEqual(reported(), [['ann', { count: 0, bytes: 0 }]]);
});

void test('an entry that a restore has lost leaves the total of its account', async () => {
  const queue = new QueueBench();
  for (let i = 0; i < 3; i++) queue.send(['a@x'], message);
  queue.advance(minuteMs);
  const actor = queue.restoredActor();
  actor.delete(queue.rows('i')[0]!.key);
  await queueRestore.actor(actor);
  queue.advance(minuteMs);
  assert.partialDeepStrictEqual(queue.takeTold().at(-1)?.notice, { amount: { count: 2 } });
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs, resultOf } from '../../../support/queue-bench.ts';
import { ShapedBench } from '../../../support/shaping-bench.ts';

const throttling = { code: 421, enhanced: '4.7.28', text: 'Too many messages, slow down' };

function answerWith(queue: ShapedBench, reply: typeof throttling): void {
  queue.sendFrom('ann', 'bulk');
  const work = queue.begin(1);
  const result = resultOf(work.jobs[0]!, 'deferred');
  queue.finish(work, [{ ...result, recipients: [{ ...result.recipients[0]!, ...reply }] }]);
}

const slowedTo = (queue: ShapedBench): number | null => queue.query({ kind: 'shaping' }).slowedPerMinute;

/** Borrows up to `perSecond` permits each second, and returns how many it got. */
function use(site: ShapedBench, seconds: number, perSecond: number): number {
  let total = 0;
  for (let second = 0; second < seconds; second++) {
    site.advance(1_000);
    const { place, mails } = site.borrow('example.net/2', 'none', null, perSecond);
    site.lend('example.net/2', 0, place);
    total += mails;
  }
  return total;
}

void test('a throttling reply halves the measured rate, which then recovers gradually', () => {
  const queue = new ShapedBench({ slowsDown: true });
  assert.equal(use(queue, 40, 100), 4_000);
  answerWith(queue, throttling);
  assert.ok(Math.abs(slowedTo(queue)! - 3_000) < 150, String(slowedTo(queue)));
  const periods = [5, 5, 5, 20, 5].map((seconds) => use(queue, seconds, 100) / seconds);
  assert.ok(
    periods[0]! < 55 && periods[0]! < periods[1]! && periods[1]! < periods[2]! && periods[2]! < 70,
    periods.join(),
  );
  assert.equal(periods[4], 100);
  queue.advance(10 * minuteMs);
  assert.equal(slowedTo(queue), null);
});

void test('replies to attempts at the old rate do not halve it again, but later ones do, down to a floor', () => {
  const queue = new ShapedBench({ slowsDown: true });
  answerWith(queue, throttling);
  answerWith(queue, throttling);
  assert.equal(slowedTo(queue), 60);
  const limits = Array.from({ length: 6 }, () => {
    queue.advance(10_000);
    answerWith(queue, throttling);
    return slowedTo(queue);
  });
  assert.deepEqual(limits, [34, 19, 11, 6, 6, 6]);
});

void test('recovery stops at the configured limit', () => {
  const queue = new ShapedBench({ slowsDown: true, perMinute: 60 });
  answerWith(queue, throttling);
  assert.equal(slowedTo(queue), 30);
  queue.advance(minuteMs);
  assert.equal(slowedTo(queue), null);
  assert.ok(use(queue, 60, 100) <= 62);
});

void test('other failures slow nothing down, and neither does throttling with queue.slowDown off', () => {
  const queue = new ShapedBench({ slowsDown: true });
  answerWith(queue, { code: 450, enhanced: '4.7.1', text: 'Greylisted, try again later' });
  answerWith(queue, { code: 452, enhanced: '4.2.2', text: 'Mailbox full' });
  answerWith(queue, { code: 452, enhanced: '4.5.3', text: 'Too many recipients' });
  answerWith(queue, { code: 450, enhanced: '4.2.1', text: 'The user is receiving mail too quickly' });
  answerWith(queue, { ...throttling, code: 550, enhanced: '5.7.28' });
  assert.equal(slowedTo(queue), null);
  const off = new ShapedBench();
  answerWith(off, throttling);
  assert.equal(slowedTo(off), null);
});

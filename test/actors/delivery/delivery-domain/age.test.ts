/** What counts as the age of a queued message: not a hold, a pause or a wrong clock. The lifetime is one hour. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, minuteMs } from '../../../../runtime/base/durations.ts';
import { QueueBench, resultOf } from '../../../support/queue-bench.ts';

const yearMs = 365 * dayMs;

const control = (queue: QueueBench, action: 'hold' | 'release' | 'drop', filter = {}) =>
  queue.ask({ kind: 'control', action, filter, preview: false });

for (const isReached of [true, false]) {
  const where = isReached ? 'a server that defers' : 'an unreachable server';

  /** Fails every attempt for some minutes. Returns how many messages are left. */
  const leftAfter = (queue: QueueBench, minutes: number): number => {
    for (let minute = 0; minute < minutes; minute++) {
      const work = queue.begin(100);
      queue.finish(
        work,
        work.jobs.map((job) => resultOf(job, 'deferred', isReached)),
      );
      queue.advance(minuteMs);
    }
    return queue.items().length;
  };
  const halfExpired = (): QueueBench => {
    const queue = new QueueBench();
    for (let i = 0; i < 20; i++) queue.send();
    assert.equal(leftAfter(queue, 30), 20);
    return queue;
  };

  void test(`a hold or a pause does not count as age, with ${where}`, () => {
    const [held, paused] = [halfExpired(), halfExpired()];
    control(held, 'hold');
    paused.ask({ kind: 'pause' });
    for (const queue of [held, paused]) queue.advance(7 * dayMs);
    control(held, 'release');
    paused.ask({ kind: 'resume' });
    for (const queue of [held, paused]) {
      assert.equal(queue.items()[0]!.expiresAtMs, queue.nowMs + 30 * minuteMs);
      assert.deepEqual([leftAfter(queue, 28), leftAfter(queue, 5)], [20, 0]);
    }
  });

  void test(`a released message does not delay the expiry of later ones, with ${where}`, () => {
    const queue = halfExpired();
    control(queue, 'hold', { itemIds: [queue.items()[0]!.itemId] });
    leftAfter(queue, 20);
    control(queue, 'release');
    assert.deepEqual([leftAfter(queue, 13), leftAfter(queue, 20)], [1, 0]);
  });

  for (const byMs of [yearMs, -yearMs]) {
    void test(`a clock that is ${byMs > 0 ? 'ahead' : 'behind'} for a while changes no lifetime, with ${where}`, () => {
      const queue = halfExpired();
      queue.jump(byMs);
      queue.send();
      assert.equal(leftAfter(queue, 10), 21, 'nothing bounces');
      queue.jump(-byMs);
      assert.deepEqual(
        [18, 5, 20, 20].map((minutes) => leftAfter(queue, minutes)),
        [21, 1, 1, 0],
      );
    });
  }

  void test(`a confirmed jump expires old mail, with ${where}`, () => {
    const queue = halfExpired();
    queue.jump(7 * dayMs);
    leftAfter(queue, 5);
    queue.confirmTime();
    assert.equal(leftAfter(queue, 7), 0);
  });
}

void test('retries, running attempts, reports and the rate limit recover from a clock that was ahead', () => {
  const queue = new QueueBench({ perMinute: 60_000, concurrency: 1 });
  queue.jump(yearMs);
  for (let i = 0; i < 250; i++) queue.send();
  queue.tryAll('deferred');
  const work = queue.begin(1);
  assert.equal(queue.finish(work, [resultOf(work.jobs[0]!, 'failed')], 1).reports.length, 1);
  queue.jump(-yearMs);
  assert.equal(queue.begin().reports.length, 1);
  queue.advance(12 * minuteMs);
  assert.deepEqual(
    [1, 2, 3].map(() => queue.tryAll('delivered')),
    [100, 100, 49],
  );
});

void test('a drop can still be undone after a jump', () => {
  const queue = new QueueBench();
  queue.send();
  control(queue, 'drop');
  queue.jump(yearMs);
  queue.advance(59 * minuteMs);
  assert.equal(queue.items().length, 1);
  queue.advance(24 * 60 * minuteMs);
  assert.equal(queue.items().length, 0);
});

void test('a jump does not drop a message whose attempt is still running', () => {
  const queue = new QueueBench({ inDoubt: 'drop' });
  queue.send();
  queue.begin();
  queue.jump(yearMs);
  queue.advance(minuteMs);
  assert.deepEqual(queue.states(), ['held']);
});

void test('mail expires in a queue that is paused every night', () => {
  const queue = new QueueBench();
  queue.send();
  const left = [1, 2, 3].map(() => {
    queue.ask({ kind: 'pause' });
    queue.advance(dayMs);
    queue.ask({ kind: 'resume' });
    queue.advance(25 * minuteMs);
    queue.tryAll('deferred');
    return queue.items().length;
  });
  assert.deepEqual(left, [1, 1, 0]);
});

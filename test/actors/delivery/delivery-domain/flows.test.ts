import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs, QueueBench } from '../../../support/queue-bench.ts';
import { localParts, ShapedBench, streamMail } from '../../../support/shaping-bench.ts';

void test('transactional mail passes a bulk backlog, at a cost that does not depend on the backlog', () => {
  const rowsRead = [100, 1_000].map((backlog) => {
    const queue = new ShapedBench();
    queue.sendFrom('news', 'bulk', backlog);
    const first = queue.begin(2);
    queue.sendFrom('reset', 'transactional');
    const next = queue.end(first, 'delivered', 2);
    assert.deepEqual(localParts(next), ['reset1', 'news3']);
    assert.deepEqual(next.due, { transactional: 0, bulk: backlog - 3 });
    return queue.rowsRead;
  });
  assert.equal(rowsRead[0], rowsRead[1]);
});

void test('senders take turns, and one that arrives late gets no credit for its absence', () => {
  const queue = new ShapedBench();
  queue.sendFrom('ann', 'bulk', 50);
  queue.end(queue.begin(20), 'delivered');
  queue.sendFrom('bob', 'bulk', 50);
  queue.sendFrom('cy', 'bulk');
  assert.deepEqual(localParts(queue.begin(7)), ['ann21', 'bob1', 'cy1', 'ann22', 'bob2', 'ann23', 'bob3']);
});

void test('a transactional retry passes bulk retries that were due before it', () => {
  const queue = new ShapedBench();
  queue.sendFrom('news', 'bulk', 500);
  for (let i = 0; i < 5; i++) queue.end(queue.begin(100), 'deferred');
  queue.advance(1_000);
  queue.sendFrom('reset', 'transactional');
  queue.end(queue.begin(1), 'deferred');
  assert.equal(queue.summary().nextDueMs, queue.nowMs - 1_000 + minuteMs);
  queue.advance(minuteMs);
  assert.deepEqual(localParts(queue.begin(2)), ['reset1', 'news1']);
});

void test('a deferred bulk message is announced when its retry is due', () => {
  const queue = new ShapedBench();
  queue.sendFrom('news', 'bulk');
  queue.end(queue.begin(), 'deferred');
  const before = queue.announcements;
  queue.advance(minuteMs - 1);
  assert.equal(queue.announcements, before);
  queue.advance(1);
  assert.equal(queue.announcements, before + 1);
});

void test('bulkMax limits only the bulk mail of a batch', () => {
  const queue = new ShapedBench();
  queue.sendFrom('news', 'bulk', 5);
  queue.sendFrom('reset', 'transactional', 2);
  const { courier, policy } = queue;
  assert.deepEqual(localParts(queue.ask({ kind: 'begin', courier, policy, mailsMax: 9, bulkMax: 1 })), [
    'reset1',
    'reset2',
    'news1',
  ]);
});

void test('a rerouted message keeps its position', () => {
  const queue = new ShapedBench();
  queue.sendFrom('news', 'bulk', 3);
  const filter = { itemIds: [queue.items()[0]!.itemId] };
  queue.ask({ kind: 'control', action: 'reroute', route: 'mx.example.org:25', filter, preview: false });
  assert.deepEqual(localParts(queue.begin()), ['news1', 'news2', 'news3']);
});

void test('until shaping is on only the old index is written, and its mail is ranked afterwards', () => {
  const queue = new QueueBench();
  queue.begin();
  queue.send(['news@example.net'], streamMail('news', 'bulk'));
  queue.send(['reset@example.net'], streamMail('reset', 'transactional'));
  assert.deepEqual(new Set(queue.rows().map(({ key }) => key[0])), new Set(['d', 'h', 'i', 's']));
  queue.policy = { ...queue.policy, isShaped: true };
  assert.deepEqual(localParts(queue.begin()), ['reset', 'news']);
});

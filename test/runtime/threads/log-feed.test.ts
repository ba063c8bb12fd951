/** The bounds of a log feed while the log thread is absent or stalled. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BroadcastChannel } from 'node:worker_threads';
import { feedChannelName, feedSlot, LogFeed } from '../../../runtime/threads/log-feed.ts';

void test('log feed: it holds early lines, bounds the backlog of a stalled log thread, and counts the rest', () => {
  const state = new Int32Array(new SharedArrayBuffer(12));
  const feed = new LogFeed('unread', state);
  const add = (count: number): [number, number] => {
    for (let i = 0; i < count; i++) feed.add('line');
    feed.flush();
    return [state[feedSlot.backlog]!, state[feedSlot.dropped]!];
  };
  assert.deepEqual(add(12_000), [0, 2_000]);
  state[feedSlot.isOpen] = 1;
  assert.deepEqual(add(0), [10_000, 2_000]);
  assert.deepEqual(add(100_000), [50_000, 62_000]);
  state[feedSlot.backlog] = 0;
  assert.deepEqual(add(1), [1, 62_000]);
});

void test('log feed: held lines are sent at each start of the log thread', async (t) => {
  const state = new Int32Array(new SharedArrayBuffer(12));
  const feed = new LogFeed('held', state);
  const channel = new BroadcastChannel(feedChannelName('held'));
  t.after(() => channel.close());
  for (const line of ['first', 'second']) {
    state[feedSlot.isOpen] = 0;
    feed.add(line);
    state[feedSlot.isOpen] = 1;
    assert.equal(Atomics.notify(state, feedSlot.isOpen), 1);
    const event = await new Promise((resolve) => (channel.onmessage = resolve));
    assert.deepEqual((event as MessageEvent).data, { items: [line], lines: 1 });
  }
});

void test('log feed: the bounds count lines, because one turn of "queue hold" can have 10,000', () => {
  const state = new Int32Array(new SharedArrayBuffer(12));
  const feed = new LogFeed('unread', state);
  const addTurns = (count: number): [number, number] => {
    for (let i = 0; i < count; i++) feed.add({}, 10_000);
    return [state[feedSlot.backlog]!, state[feedSlot.dropped]!];
  };
  assert.deepEqual(addTurns(3), [0, 20_000]);
  state[feedSlot.isOpen] = 1;
  feed.flush();
  assert.deepEqual(addTurns(1), [20_000, 20_000]);
  assert.deepEqual(addTurns(10), [50_000, 90_000]);
});

// Tier: heavy
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import type { Worker } from 'node:worker_threads';
import { type Clock, systemClock } from '../../../runtime/base/clock.ts';
import { LimitedThread } from '../../../runtime/threads/limited-thread.ts';

const limits = { cpuMs: 20_000, memoryBytes: 96 * 2 ** 20 };
const threadOf = (clock: Clock = systemClock, file = 'limited-thread.child.ts') =>
  new LimitedThread<string | Int32Array, number>('test', new URL(file, import.meta.url), clock);

void test('a request that exceeds a limit or crashes fails alone', async () => {
  const thread = threadOf();
  const outcomes = await Promise.all([
    thread.ask('loop', { ...limits, cpuMs: 30 }),
    ...['buffer', 'heap', 'throw', 'hang', 'good'].map((request) => thread.ask(request, limits)),
  ]);
  assert.deepEqual(
    outcomes.map((outcome) => ('failure' in outcome ? outcome.failure : null)),
    ['cpu', 'memory', 'memory', 'crash', 'crash', null],
  );
});

void test('time without the CPU does not count', async () => {
  const gate = new Int32Array(new SharedArrayBuffer(4));
  let waitedMs = 0;
  const after: Clock['after'] = (delayMs, wake) => {
    waitedMs += delayMs;
    if (waitedMs > 400) Atomics.notify(gate, 0);
    return systemClock.after(delayMs, wake);
  };
  assert.ok('answer' in (await threadOf({ ...systemClock, after }).ask(gate, { ...limits, cpuMs: 200 })));
});

void test('a thread that cannot start is a transient error', async () => {
  await assert.rejects(threadOf(systemClock, 'missing.ts').ask('good', limits), {
    code: 'workerLost',
    transient: true,
  });
});

void test('an idle thread ends, and the next request starts another', async () => {
  const thread = threadOf();
  const started = once(process, 'worker');
  await thread.ask('good', limits);
  const [worker] = (await started) as [Worker];
  worker.ref();
  await once(worker, 'exit');
  assert.ok('answer' in (await thread.ask('good', limits)));
});

import assert from 'node:assert/strict';
import { availableParallelism } from 'node:os';
import { type TestContext, test } from 'node:test';
import { until } from '../../../drill/harness/wait.ts';
import { systemClock } from '../../../runtime/base/clock.ts';
import { EdgeWorker } from '../../../runtime/threads/edge-worker.ts';
import { heavyJobsMax, runHeavyJob } from '../../../runtime/threads/pool-permits.ts';
import { PlainTarget } from './plain-target.ts';

async function hoarder(t: TestContext, name: string) {
  const ignore = (): void => undefined;
  const log = { info: ignore, warn: ignore, error: ignore };
  const entry = new URL('./hoarding-edge.ts', import.meta.url);
  const worker = new EdgeWorker({ name, entry, clock: systemClock, log }, ignore);
  t.after(() => worker.kill());
  const started = new Int32Array(new SharedArrayBuffer(4));
  await worker.start(new PlainTarget(), started);
  return { worker, started: () => Atomics.load(started, 0) };
}

void test('heavy jobs get a quarter of the pool and leave one core', () => {
  assert.deepEqual(
    [1, 2, 4, 64].map((cores) => heavyJobsMax(cores, '16')),
    [1, 1, 3, 4],
  );
  assert.deepEqual(
    [undefined, '', 'many', '1', '64'].map((size) => heavyJobsMax(64, size)),
    [1, 1, 1, 1, 16],
  );
});

void test('all threads share one bound, and the permits of a dead worker return', { timeout: 60_000 }, async (t) => {
  const bound = heavyJobsMax(availableParallelism(), process.env['UV_THREADPOOL_SIZE']);
  const first = await hoarder(t, 'first');
  await until('the first worker holds all permits', () => first.started() >= bound, 60_000);
  const second = await hoarder(t, 'second');
  await second.worker.control.stats();
  assert.deepEqual([first.started(), second.started()], [bound, 0]);

  await first.worker.kill();
  await until('the second worker holds all permits', () => second.started() >= bound, 60_000);
  let hasRun = false;
  const onCore = runHeavyJob('core', async () => void (hasRun = true));
  await second.worker.control.stats();
  assert.deepEqual([second.started(), hasRun], [bound, false]);

  await second.worker.kill();
  await onCore;
});

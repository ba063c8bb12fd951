/** Long computations share a thread by client, one in each pass of the event loop. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '../../../runtime/base/clock.ts';
import { pacer } from '../../../runtime/threads/pacer.ts';

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

void test('one computation continues in each pass, and a client with many does not hold up another', async () => {
  let nowMs = 0;
  const wakes: (() => void)[] = [];
  const clock: Clock = {
    nowMs: () => nowMs,
    monotonicMs: () => nowMs,
    after: () => assert.fail('It needs no timer.'),
    soon: (wake) => void wakes.push(wake),
  };
  const steps: string[] = [];
  const compute = async (client: string): Promise<void> => {
    const pause = pacer(clock, client);
    for (let count = 0; count < 2; count++) {
      nowMs += 20;
      await pause();
      steps.push(client);
    }
  };
  const all = ['ann', 'ann', 'ann', 'ann', 'bob'].map(compute);

  const passes: string[] = [];
  await settled();
  while (wakes.length > 0) {
    for (const wake of wakes.splice(0)) wake();
    await settled();
    passes.push(steps.splice(0).join('+'));
  }
  await Promise.all(all);
  assert.equal(passes.join(' '), 'ann ann bob ann ann bob ann ann ann ann');
});

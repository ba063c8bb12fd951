import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runAnnounced, waitingKeysMax } from '../../../runtime/actor/announced-work.ts';

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Every run waits for `release`. The key `bad` then fails. */
function startRunner() {
  const listeners = new Set<(key: string) => void>();
  const started: string[] = [];
  const failed: string[] = [];
  const gate = Promise.withResolvers<void>();
  const watchAnnounced = (_kind: string, listener: (key: string) => void): (() => void) => {
    listeners.add(listener);
    return () => void listeners.delete(listener);
  };
  const run = async (key: string): Promise<void> => {
    started.push(key);
    await gate.promise;
    if (key === 'bad') throw new Error('no leader');
  };
  return {
    started,
    failed,
    stop: runAnnounced(
      { watchAnnounced },
      { kind: 'job', repeatMsMax: 0, run, failed: (_error, key) => void failed.push(key) },
    ),
    announce(...keys: string[]): Promise<void> {
      for (const key of keys) for (const listener of listeners) listener(key);
      return settled();
    },
    release(): Promise<void> {
      gate.resolve();
      return settled();
    },
  };
}

void test('keys run one at a time and wait once, and the running key can be announced again', async () => {
  const runner = startRunner();
  const announced = runner.announce('a', 'b', 'a');
  assert.equal(runner.started.length, 0);
  await announced;
  await runner.announce('b', 'a', 'a');
  assert.deepEqual(runner.started, ['a']);
  await runner.release();
  assert.deepEqual(runner.started, ['a', 'b', 'a']);
});

void test('a failure is reported, and the next key runs', async () => {
  const runner = startRunner();
  await runner.announce('bad', 'b');
  await runner.release();
  assert.deepEqual([runner.failed, runner.started], [['bad'], ['bad', 'b']]);
});

void test('nothing starts after the stop', async () => {
  const runner = startRunner();
  await runner.announce('a', 'b');
  runner.stop();
  await runner.announce('c');
  await runner.release();
  assert.deepEqual(runner.started, ['a']);
});

void test('the number of waiting keys is bounded', async () => {
  const runner = startRunner();
  await runner.announce(...Array.from({ length: waitingKeysMax + 5 }, (_, at) => String(at)));
  await runner.release();
  assert.equal(runner.started.length, waitingKeysMax);
});

import { deepEqual, equal, rejects } from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { abortAtDeadline, backoffMs, Sleeper, sleep, waitAtMost, withDeadline } from '../../../runtime/base/waiting.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const never = new Promise<never>(() => undefined);
const late = (): Error => new Error('late');

void test('back-off doubles up to its limit, after any number of failures', () => {
  deepEqual(
    [0, 1, 2, 3, 5_000].map((doublings) => backoffMs(100, doublings, 500)),
    [100, 200, 400, 500, 500],
  );
  equal(backoffMs(100, 10), 102_400);
  equal(backoffMs(0, 5_000, 500), 0);
});

void test('sleep ends after its delay or at an abort, and leaves no timer or listener', async () => {
  const clock = new FakeClock();
  const stop = new AbortController();
  const slept = sleep(clock, 100, stop.signal);
  clock.advance(99);
  equal(clock.alarms, 1);
  clock.advance(1);
  await slept;
  deepEqual(getEventListeners(stop.signal, 'abort'), []);

  const aborted = sleep(clock, 100, stop.signal);
  stop.abort(new Error('stopped'));
  await rejects(aborted, /stopped/);
  await rejects(sleep(clock, 100, stop.signal), /stopped/);
  equal(clock.alarms, 0);
});

void test('waking a sleeper ends only the current sleep', async () => {
  const clock = new FakeClock();
  const sleeper = new Sleeper(clock);
  sleeper.wake();
  const slept = sleeper.sleep(100);
  equal(clock.alarms, 1);
  sleeper.wake();
  await slept;
  equal(clock.alarms, 0);
});

void test('work that settles before its deadline decides the result, and leaves no timer or listener', async () => {
  const clock = new FakeClock();
  const { signal } = new AbortController();
  for (const wait of [
    (work: Promise<number>) => waitAtMost(clock, 100, work),
    (work: Promise<number>) => withDeadline(clock, 100, work, late),
    (work: Promise<number>) => abortAtDeadline(clock, 100, () => work, late, signal),
  ]) {
    equal(await wait(Promise.resolve(7)), 7);
    await rejects(wait(Promise.reject(new Error('failed'))), /failed/);
  }
  deepEqual([clock.alarms, getEventListeners(signal, 'abort')], [0, []]);
});

void test('a deadline ends the wait for work that never settles', async () => {
  const clock = new FakeClock();
  const waited = waitAtMost(clock, 100, never);
  const failed = rejects(withDeadline(clock, 100, never, late), /late/);
  clock.advance(100);
  equal(await waited, null);
  await failed;
});

void test('work is aborted at its deadline or at a stop, and does not start after a stop', async () => {
  const clock = new FakeClock();
  const stop = new AbortController();
  const signals: AbortSignal[] = [];
  const work = (signal: AbortSignal): Promise<never> => {
    signals.push(signal);
    return never;
  };
  const run = (msMax: number): Promise<never> => abortAtDeadline(clock, msMax, work, late, stop.signal);
  const ended = [rejects(run(100), /late/), rejects(run(200), /stopped/)];
  clock.advance(100);
  stop.abort(new Error('stopped'));
  await Promise.all([...ended, rejects(run(100), /stopped/)]);
  deepEqual(
    signals.map(({ reason }) => String(reason)),
    ['Error: late', 'Error: stopped'],
  );
  equal(clock.alarms, 0);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allServices, OnDemand } from '../../../runtime/node/service.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { nextTurn } from '../../support/bench-core.ts';

function world() {
  const events: string[] = [];
  const log = { error: (_fields: unknown, text?: string) => void events.push(text!) };
  const state = { isWanted: true, start: Promise.withResolvers<string>() };
  const clock = new FakeClock();
  const part = new OnDemand({
    name: 'the job',
    clock,
    log,
    isWanted: () => state.isWanted,
    start() {
      events.push('start');
      return state.start.promise;
    },
    changed: (job) => events.push(`change ${job}`),
    stop: async (job) => events.push(`stop ${job}`),
  });
  const update = async () => {
    part.update();
    await nextTurn();
  };
  return { events, log, state, clock, part, update };
}

void test('a part runs only while it is wanted, and updates during its start do not start a second one', async () => {
  const { events, state, part, update } = world();
  await update();
  await update();
  state.start.resolve('a');
  await nextTurn();
  assert.equal(part.running, 'a');
  state.isWanted = false;
  await update();
  await update();
  assert.deepEqual([events, part.running], [['start', 'change a', 'stop a'], null]);
});

void test('a stop during the start waits for it, and is permanent', async () => {
  const { events, state, part, update } = world();
  await update();
  const stopped = part.stop();
  state.start.resolve('a');
  await stopped;
  assert.deepEqual(events, ['start', 'stop a']);
  await update();
  assert.deepEqual(events, ['start', 'stop a']);
});

void test('a failed start is logged and retried', async () => {
  const { events, state, clock, part, update } = world();
  await update();
  state.start.reject(new Error('no memory'));
  await nextTurn();
  state.start = Promise.withResolvers();
  state.start.resolve('b');
  clock.advance(10_000);
  await nextTurn();
  assert.deepEqual([events, part.running], [['start', 'could not start the job', 'start'], 'b']);
});

void test('services stop once, also beside one that fails, and do not start after that', async () => {
  const { events, log } = world();
  const failing = { stop: () => Promise.reject(new Error('stuck')) };
  const services = allServices(
    [failing, { start: () => events.push('start'), stop: async () => void events.push('stop') }],
    log,
  );
  await Promise.all([services.stop(), services.stop()]);
  services.start(null as never, null as never);
  assert.deepEqual(events, ['stop', 'a background service failed to stop']);
});

void test('the readings and alert levels of all services are combined', async () => {
  const services = allServices(
    [
      { readings: () => ({ a: 1 }), levels: async () => null },
      {},
      { readings: async () => ({ b: 2 }), levels: async () => ({ c: 3 }) },
    ],
    world().log,
  );
  assert.deepEqual(await services.readings(), { a: 1, b: 2 });
  assert.deepEqual(await new Map(services.inspections).get('alertLevels')!(undefined), { c: 3 });
});

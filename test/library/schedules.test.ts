/** Schedules on one engine with a fake clock. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kindGateOf } from '../../cluster/membership/kind-rollout.ts';
import { readPage } from '../../library/operations/actor-pages.ts';
import { defineActor, nextCronTime, setSchedule, type Turn } from '../../library/runtime.ts';
import { listDeadLetters } from '../../runtime/actor/dead-letters.ts';
import { shardOf } from '../../runtime/actor/shard.ts';
import { dayMs, hourMs, minuteMs } from '../../runtime/base/durations.ts';
import { keyspace } from '../../runtime/store/keys.ts';
import { shardCount } from '../support/engine-world.ts';
import { actorWorld } from './actor-world.ts';

const request = { shard: shardOf('job', 'a', shardCount), kind: 'job', key: 'a', by: 'ann' };

async function jobs(options?: Parameters<typeof actorWorld>[1]) {
  const code = { inTimer: (_turn: Turn): void => undefined };
  const job = defineActor({
    name: 'job',
    commands: {
      start: (turn, cron: string) => setSchedule(turn, '$tick', { cron }, 'payload'),
      wrapped: (turn) => setSchedule({ ...turn, setTimer: () => undefined }, '$tick', { cron: '@daily' }),
      once: (turn) => turn.setTimer('$tick', turn.nowMs + 1_000, 'payload'),
    },
    queries: { runs: (view) => view.range<number>({ limit: 1_000 }).map(({ value }) => value) },
    timer(turn, name, payload) {
      assert.deepEqual([name, payload], ['$tick', 'payload']);
      turn.put(turn.newId(), turn.nowMs);
      code.inTimer(turn);
    },
  });
  const world = await actorWorld([job], options);
  const a = world.actor(job, 'a');
  const runs = () => world.run(a.query('runs'));
  const core = { ...world, log: { serves: () => true } } as never;
  return {
    ...world,
    a,
    code,
    runs,
    count: async () => (await runs()).length,
    start: (cron = '* * * * *') => world.run(a.ask('start', cron)),
    async timers(): Promise<{ dueMs: number }[]> {
      const page = await readPage(core, world.clock, { ...request, section: 'timers', after: null, limit: 10 });
      return page.items.map((item) => JSON.parse(item) as { dueMs: number });
    },
  };
}

void test('a schedule repeats and is shown, until a timer replaces it', async () => {
  const world = await jobs();
  await world.start();
  await world.pass(minuteMs, 3);
  assert.equal(await world.count(), 3);

  const schedule = { cron: '* * * * *', timeZone: 'UTC' };
  const dueMs = nextCronTime(schedule, world.clock.nowMs());
  assert.deepEqual(await world.timers(), [{ name: '$tick', dueMs, payload: 'payload', schedule }]);

  await world.run(world.a.ask('once'));
  await world.pass(minuteMs, 3);
  assert.equal(await world.count(), 4);
  assert.deepEqual(await world.timers(), []);
});

void test('a handler that throws keeps its occurrence, and a handler can end its schedule', async () => {
  const world = await jobs();
  world.code.inTimer = () => assert.fail('bug');
  await world.start('@hourly');
  await world.pass(hourMs);

  // Setting the same schedule again must not drop the occurrence that is due.
  world.code.inTimer = (turn) => turn.clearTimer('$tick');
  await world.start('@hourly');
  await world.pass(1_000);
  assert.equal(await world.count(), 1);
  assert.deepEqual(await world.timers(), []);
  assert.equal(world.countRows(keyspace.state), 1);
});

void test('a pause and a cancel stop a schedule, and the missed occurrences run once', async () => {
  const world = await jobs();
  const control = await world.engine.control();
  await world.start();
  await world.run(control.pause(request));
  await world.pass(minuteMs, 5);
  assert.equal(await world.count(), 0);
  void control.resume(request);
  await world.settle();
  assert.equal(await world.count(), 1);

  await world.run(control.cancel({ ...request, sort: 'timers', name: '$tick', dryRun: false, after: null }));
  await world.pass(minuteMs, 5);
  assert.equal(await world.count(), 1);

  const [letter] = listDeadLetters(world.store, 1);
  await world.run(world.engine.retryDeadLetter(letter!.shard, letter!.index));
  await world.pass(1);
  assert.equal(await world.count(), 2);
  await world.pass(minuteMs, 2);
  assert.equal(await world.count(), 4);
});

void test('a clock that jumps years ahead and back causes one run, and the schedule keeps its time of day', async () => {
  const world = await jobs();
  await world.start('0 9 * * *');
  world.clock.jump(1_000.3 * dayMs);
  await world.pass(minuteMs, 3);
  assert.equal(await world.count(), 1);

  world.clock.jump(-1_000.3 * dayMs);
  await world.pass(minuteMs, 3);
  const [timer] = await world.timers();
  assert.equal(timer!.dueMs, nextCronTime({ cron: '0 9 * * *' }, world.clock.nowMs()));
});

void test('a clock that goes back a little repeats no occurrence', async () => {
  const world = await jobs();
  await world.start('@hourly');
  await world.pass((await world.timers())[0]!.dueMs - world.clock.nowMs());
  world.clock.jump(-10 * minuteMs);
  await world.pass(minuteMs, 69);
  assert.equal(await world.count(), 1);
  await world.pass(minuteMs, 2);
  assert.equal(await world.count(), 2);
});

void test('a schedule is refused until all nodes run 0.4.0, and so are a bad expression and a wrapped turn', async () => {
  const map = { features: ['job@1', 'level-0-3-0'], nodes: [] };
  const world = await jobs({ kindGate: kindGateOf(['job@1'], { map, isAccepted: true } as never) });
  await assert.rejects(world.start(), { code: 'kindNotReady', transient: true, message: /0\.4\.0/ });
  await world.run(world.a.ask('once'));

  map.features = ['job@1', 'level-0-4-0'];
  await world.start();
  await assert.rejects(world.start('0 0 30 2 *'), { code: 'badArgument' });
  await assert.rejects(world.run(world.a.ask('wrapped')), { code: 'badArgument' });
});

void test('the turn of a test gets the first occurrence', () => {
  const calls: unknown[] = [];
  const turn = { nowMs: 0, setTimer: (...call: unknown[]) => void calls.push(call) };
  setSchedule(turn as never, 'tick', { cron: '@daily' }, 7);
  assert.deepEqual(calls, [['tick', dayMs, 7]]);
});

/** Calls: their arguments, caller IDs, the queue, watches and closing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ActorClient } from '../../library/actor-client.ts';
import { defineActor } from '../../library/define-actor.ts';
import { ActorError } from '../../library/errors.ts';
import { dayMs, hourMs } from '../../runtime/base/durations.ts';
import { systemRandom } from '../../runtime/base/random.ts';
import { keyspace } from '../../runtime/store/keys.ts';
import { actorWorld } from './actor-world.ts';

const counter = defineActor({
  name: 'counter',
  commands: {
    add(turn, amount: number) {
      const value = (turn.get<number>('value') ?? 0) + amount;
      if (value < 0) throw new ActorError('negative', 'The value would be negative.');
      turn.put('value', value);
      return value;
    },
    echo: (_turn, input: unknown) => input,
  },
  queries: { value: (view) => view.get<number>('value') ?? 0, rows: (view) => view.range({ limit: 9 }).length },
});

async function counterWorld(options?: Parameters<typeof actorWorld>[1]) {
  const world = await actorWorld([counter], options);
  const handle = world.actor(counter, 'a');
  const add = (amount: number, id?: string) => world.run(handle.ask('add', amount, { id }));
  const burst = (length: number) => Array.from({ length }, () => handle.ask('add', 1));
  return { ...world, handle, add, burst };
}

const codesOf = (calls: readonly Promise<unknown>[]): Promise<string[]> =>
  Promise.all(
    calls.map((call) =>
      call.then(
        () => 'ok',
        (error: unknown) => (error as ActorError).code,
      ),
    ),
  );

void test('a call with a bad argument is rejected', async () => {
  const { actor, handle } = await counterWorld();
  for (const options of [
    null,
    'id',
    { ID: 'a' },
    { id: '' },
    { id: 7 },
    { id: '\0' },
    { timeoutMs: NaN },
    { timeoutMs: Infinity },
  ]) {
    await assert.rejects(handle.ask('add', 1, options as never), { name: 'ActorError', code: 'badArgument' });
  }
  await assert.rejects(handle.ask('constructor' as 'add', 1), { code: 'unknownHandler' });
  await assert.rejects(handle.ask('add', NaN), { code: 'badValue' });
  await assert.rejects(actor(counter, 7 as never).query('value'), { code: 'badActorKey' });
  await assert.rejects(actor({ ...counter, name: 'cut' }, 'a').query('value'), { code: 'kindNotListed' });
  assert.throws(() => handle.watch('add' as 'value'), { code: 'unknownHandler' });
});

void test('an ID repeats the first answer, for the same command and input only', async () => {
  const world = await counterWorld();
  const { add, handle } = world;
  assert.deepEqual(await Promise.all([add(1, 'x'), add(1, 'x'), add(1), add(1, 'x')]), [1, 1, 2, 1]);
  await assert.rejects(add(2, 'x'), { code: 'idReused' });
  await assert.rejects(world.run(handle.ask('echo', 1, { id: 'x' })), { code: 'idReused' });
  for (const input of [
    { a: 1, b: 2 },
    { b: 2, a: 1 },
  ])
    assert.deepEqual(await world.run(handle.ask('echo', input, { id: 'y' })), input);
  await assert.rejects(add(-3, 'z'), { code: 'negative' });
  assert.deepEqual([await add(1), await add(-3, 'z'), await handle.query('rows')], [3, 0, 1]);
});

void test('IDs are kept for a day, and then removed with their timer', async () => {
  const world = await counterWorld();
  await world.run(
    Promise.all(Array.from({ length: 1_100 }, (_, at) => world.handle.ask('add', 0, { id: `old${at}` }))),
  );
  const skip = (ms: number) => {
    world.clock.jump(ms);
    return world.pass(60_000, 4);
  };
  await skip(3 * hourMs);
  await world.add(1, 'recent');
  await skip(23.5 * hourMs);
  assert.deepEqual([world.countRows(keyspace.state), await world.add(1, 'recent')], [3, 1]);
  await skip(26 * hourMs);
  assert.deepEqual([keyspace.state, keyspace.timer].map(world.countRows), [1, 0]);
});

void test('an unconfirmed jump of the clock removes no ID', async () => {
  const world = await counterWorld();
  const { clock } = world;
  await world.add(1, 'x');
  const earliestMs = clock.nowMs();
  Object.assign(clock, { range: () => ({ nowMs: clock.nowMs(), latestMs: clock.nowMs(), earliestMs }) });
  clock.jump(30 * dayMs);
  await world.pass(60_000, 2);
  assert.equal(await world.add(1, 'x'), 1);
});

void test('a burst waits in order, beyond the default timeout but not beyond its own', async () => {
  const world = await counterWorld();
  const calls = Promise.all(world.burst(4_000));
  const limited = codesOf([world.handle.ask('add', 1, { timeoutMs: 100 })]);
  await world.turn();
  for (let step = 0; step < 8; step++) {
    world.clock.advance(20_000);
    await world.commit();
  }
  assert.ok((await world.run(calls)).every((value, at) => value === at + 1));
  assert.deepEqual([await limited, await world.handle.query('value')], [['notReached'], 4_000]);
});

void test('a burst leaves room at the actor for the calls of another node', async () => {
  const world = await counterWorld();
  const other = new ActorClient({ kinds: [counter], cluster: world.cluster, clock: world.clock, random: systemRandom });
  const calls = Promise.all(world.burst(4_000));
  // This is too short for a retry.
  const [code] = await world.run(codesOf([other.actor(counter, 'a').ask('add', 1, { timeoutMs: 1 })]));
  await world.run(calls);
  assert.deepEqual([code, await world.handle.query('value')], ['ok', 4_001]);
});

void test('a call is retried while the actor is busy or the node restarts, until its timeout', async () => {
  const world = await counterWorld({ limits: { backlogCommandsMax: 2 } });
  world.client.use(null);
  const expired = codesOf(world.burst(2));
  await world.pass(31_000);
  const calls = Promise.all(world.burst(6));
  world.client.use(world.cluster);
  await world.pass(200, 5);
  assert.deepEqual(
    [await expired, await calls],
    [
      ['notReached', 'notReached'],
      [1, 2, 3, 4, 5, 6],
    ],
  );
});

void test('a full disk refuses commands with a transient error, and answers queries', async () => {
  const { add, handle } = await counterWorld({ isStorageFull: () => true });
  await assert.rejects(add(1), { code: 'storageFull', transient: true });
  assert.equal(await handle.query('value'), 0);
});

void test('drain finishes the accepted calls, and close reports which may have run', async () => {
  const drained = await counterWorld();
  const accepted = codesOf(drained.burst(501));
  await drained.run(drained.client.drain());
  assert.deepEqual(new Set(await accepted), new Set(['ok']));
  await assert.rejects(drained.add(1), { code: 'nodeClosed' });
  const closed = await counterWorld();
  const interrupted = codesOf(closed.burst(501));
  closed.client.close();
  assert.deepEqual((await interrupted).slice(-2), ['outcomeUnknown', 'nodeClosed']);
});

void test('a watch yields each different answer, and polls after a transient error', async () => {
  const world = await counterWorld();
  const watch = world.handle.watch('value')[Symbol.asyncIterator]();
  assert.equal((await watch.next()).value, 0);
  const changed = watch.next();
  for (const amount of [0, 1, 1, 1]) await world.add(amount);
  assert.deepEqual([(await changed).value, (await watch.next()).value], [1, 3]);
  const polled = watch.next();
  world.deploy({ ...counter, queries: {} });
  await world.add(1);
  world.deploy(counter);
  await world.pass(5_000);
  assert.equal((await polled).value, 4);
  world.deploy({ ...counter, queries: { value: () => NaN } });
  await world.add(1);
  await assert.rejects(watch.next(), { code: 'badValue' });
});

void test('a watch with timeoutMs outlasts silence and a short outage, and ends in a longer one', async () => {
  const world = await counterWorld();
  const watch = world.handle.watch('value', undefined, { timeoutMs: 12_000 })[Symbol.asyncIterator]();
  await watch.next();
  let ending: unknown;
  void watch.next().catch((error: { code: string }) => (ending = error.code));
  await world.pass(5_000, 10);

  world.deploy({ ...counter, queries: {} });
  await world.pass(5_000, 2);
  world.deploy(counter);
  await world.pass(5_000, 4);
  assert.equal(ending, undefined);

  world.deploy({ ...counter, queries: {} });
  await world.pass(5_000, 4);
  assert.equal(ending, 'notReached');
  assert.throws(() => world.handle.watch('value', undefined, { timeoutMs: -1 }), { code: 'badArgument' });
});

for (const ending of ['return', 'abort', 'close', 'failure']) {
  void test(`a waiting watch ends on ${ending}, and leaves no timer`, async () => {
    const world = await counterWorld();
    await world.add(1);
    const { alarms } = world.clock;
    const stop = new AbortController();
    const watch = world.handle.watch('value', undefined, { signal: stop.signal })[Symbol.asyncIterator]();
    await watch.next();
    const waiting = watch.next();
    if (ending === 'return') await watch.return!();
    else if (ending === 'abort') stop.abort();
    else world.client.close(ending === 'close' ? undefined : new Error('broken'));
    if (ending === 'failure') await assert.rejects(waiting, { code: 'internal' });
    else assert.equal((await waiting).done, true);
    assert.equal(world.clock.alarms, alarms);
  });
}

void test('options in the place of the input, and a delay in the place of a time, are refused', async () => {
  const alarm = defineActor({
    name: 'alarm',
    commands: {
      set: (turn, { id } = { id: 'a' }) => turn.setTimer(id, turn.nowMs),
      delay: (turn) => turn.setTimer('a', 5000),
    },
    queries: { key: (view) => view.key },
    timer: () => undefined,
  });
  const world = await actorWorld([alarm]);
  const handle: any = world.actor(alarm, 'a');
  const calls = [handle.ask('set', { id: 'x' }), handle.ask('set', { id: 'x' }, {}), handle.ask('delay')];
  assert.deepEqual(await world.run(codesOf(calls)), ['badArgument', 'ok', 'badArgument']);
  assert.throws(() => handle.watch('key', { signal: AbortSignal.abort() }), { code: 'badArgument' });
});

/** Effects, timer payloads and error data, on one engine with a fake clock. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kindGateOf } from '../../cluster/membership/kind-rollout.ts';
import { EffectRunner } from '../../library/effect-runner.ts';
import { ActorError, defineActor, type Effect, type EffectContext } from '../../library/runtime.ts';
import { Dice } from '../../library/simulator/random.ts';
import { listDeadLetters } from '../../runtime/actor/dead-letters.ts';
import { nodeId } from '../../runtime/base/ids.ts';
import { keyspace } from '../../runtime/store/keys.ts';
import { shardCount } from '../support/engine-world.ts';
import { actorWorld } from './actor-world.ts';

const hang = (): Promise<never> => new Promise(() => undefined);

async function shop(charge: Effect, options?: Parameters<typeof actorWorld>[1]) {
  const calls: EffectContext[] = [];
  const code = { run: charge.run, isHandlerBroken: false };
  const run: Effect['run'] = (input, context) => {
    calls.push(context);
    return code.run(input, context);
  };
  const order = defineActor({
    name: 'order',
    effects: { charge: { ...charge, run }, mail: { run: () => 'sent' } },
    commands: {
      place: (turn, count: number) => Array.from({ length: count }, () => turn.effect('charge', 5)),
      mail: (turn) => turn.effect('mail'),
      refuse(turn) {
        turn.effect('charge', 5);
        throw new ActorError('no', 'No.');
      },
      remind: (turn, payload: unknown) => turn.setTimer('$effect:a', turn.nowMs + 1_000, payload),
      forget: (turn) => turn.clearTimer('$effect:a'),
    },
    queries: { seen: (view) => view.range<unknown>({ limit: 1_000 }).map(({ value }) => value) },
    results: {
      charge(turn, result, input, key) {
        turn.put(turn.newId(), [result, input, key]);
        if (code.isHandlerBroken) throw new Error('bug');
      },
      mail: (turn, result) => turn.put(turn.newId(), result),
    },
    failures: { charge: (turn, error) => turn.put(turn.newId(), error.data ?? error.code) },
    timer(turn, _name, payload) {
      if (code.isHandlerBroken) throw new Error('bug');
      turn.put(turn.newId(), payload ?? 'none');
    },
  });

  const random = new Dice('effects');
  const world = await actorWorld([order], { random, ...options });
  /** A runner on a clock that never fires stands for a node that is paused. */
  const startRunner = (after = world.clock.after.bind(world.clock)) =>
    new EffectRunner({
      ...world,
      clock: {
        after,
        soon: (wake) => world.clock.soon(wake),
        nowMs: () => 0,
        monotonicMs: () => world.clock.monotonicMs(),
      },
      kinds: [order],
      node: nodeId('n1'),
      router: world.engine,
      shardCount,
      serves: () => true,
      random,
      log: { warn: () => undefined, error: () => undefined },
      fatal: (error) => void world.fatals.push(error),
    });
  const actor = world.actor(order, 'a');
  const letters = () => listDeadLetters(world.store, 10);
  return {
    ...world,
    order,
    calls,
    code,
    startRunner,
    letters,
    a: actor,
    place: async () => (await world.run(actor.ask('place', 1)))[0]!,
    seen: () => world.run(actor.query('seen')),
    retry: () => world.run(world.engine.retryDeadLetter(letters()[0]!.shard, letters()[0]!.index)),
    /** Starts a runner that takes the ready effects, and then neither times out nor claims more. */
    async startPausedRunner(): Promise<void> {
      const runner = startRunner(() => () => undefined);
      await world.settle();
      void runner.stop();
    },
  };
}

void test('an effect runs only after its commit, delivers one result, and leaves no row', async () => {
  const world = await shop({ run: () => 'paid' });
  world.startRunner();
  await assert.rejects(world.run(world.a.ask('refuse')), { code: 'no' });
  const placed = world.a.ask('place', 1);
  await world.turn();
  assert.equal(world.calls.length, 0);

  const [key] = await world.run(placed);
  assert.deepEqual(await world.seen(), [['paid', 5, key]]);
  assert.deepEqual(
    world.calls.map((call) => [call.idempotencyKey, call.attempt, call.actorKey]),
    [[key, 1, 'a']],
  );
  assert.deepEqual([keyspace.state, keyspace.timer, keyspace.term].map(world.countRows), [1, 0, 0]);
});

void test('failures back off and end in a dead letter, whose retry has the same key', async () => {
  const world = await shop({ run: () => Promise.reject(new Error('down')), attemptsMax: 3 });
  world.startRunner();
  const key = await world.place();
  for (const [stepMs, calls] of [
    [700, 1],
    [300, 2],
    [1_400, 2],
    [600, 3],
    [9_000, 3],
  ] as const) {
    await world.pass(stepMs);
    assert.equal(world.calls.length, calls);
  }
  assert.match(world.letters()[0]!.error.text, /effect "charge" of "order" threw Error: down/);

  world.code.run = () => 'paid';
  await world.retry();
  assert.deepEqual(await world.seen(), ['effectFailed', ['paid', 5, key]]);
  assert.deepEqual(
    world.calls.map((call) => [call.idempotencyKey, call.attempt]),
    [1, 2, 3, 4].map((n) => [key, n]),
  );
  assert.deepEqual(world.letters(), []);
});

void test('an ActorError and a bad result fail at once, and a drop leaves nothing', async () => {
  const data = { bytes: Uint8Array.of(1), text: 'a\nb' };
  const cases: [Effect['run'], unknown][] = [
    [() => Promise.reject(new ActorError('declined', 'No.', { data })), data],
    [() => Promise.reject(new ActorError('declined', 'No.', { data: 'x'.repeat(20_000) })), 'valueTooLarge'],
    [() => new Map(), 'badValue'],
    [() => 'x'.repeat(2 ** 20), 'valueTooLarge'],
  ];
  for (const [run, expected] of cases) {
    const world = await shop({ run });
    world.startRunner();
    await world.place();
    assert.deepEqual(await world.seen(), [expected]);

    const { shard, index } = world.letters()[0]!;
    await world.run(world.engine.dropDeadLetter(shard, index));
    assert.deepEqual([keyspace.state, keyspace.timer, keyspace.deadLetter].map(world.countRows), [1, 0, 0]);
  }
});

void test('hanging functions fill only their own slots, until their deadline, and actors take turns', async () => {
  const world = await shop({ run: hang, concurrency: 3, timeoutMs: 1_000 });
  world.startRunner();
  await world.run(world.a.ask('place', 40));
  await world.run(world.actor(world.order, 'b').ask('place', 1));
  await world.run(world.a.ask('mail'));
  assert.deepEqual(await world.seen(), ['sent']);
  assert.equal(world.calls.length, 3);

  await world.pass(1_000);
  await world.pass(999);
  assert.deepEqual(
    world.calls.map(({ signal }) => signal.aborted),
    [true, true, true, false, false, false],
  );
  assert.ok(world.calls.some(({ actorKey }) => actorKey === 'b'));

  world.code.run = () => 'paid';
  await world.pass(1_000, 5);
  assert.equal((await world.seen()).length, 41);
});

void test('a result whose handler throws is kept, and its retry does not run the effect again', async () => {
  const world = await shop({ run: () => 'paid' });
  world.startRunner();
  world.code.isHandlerBroken = true;
  const key = await world.place();
  await world.pass(1_000, 6);
  assert.deepEqual(await world.seen(), []);
  assert.equal(world.letters()[0]!.notice.notice.kind, 'result of charge');

  world.code.isHandlerBroken = false;
  await world.retry();
  assert.deepEqual(await world.seen(), [['paid', 5, key]]);
  assert.equal(world.calls.length, 1);
});

void test('a lease keeps other nodes out; after it, a late failure is ignored and only one result counts', async () => {
  const answers = [1, 2, 3].map(() => Promise.withResolvers<string>());
  const world = await shop({ run: (_input, { attempt }) => answers[attempt - 1]!.promise, attemptsMax: 1 });
  const key = await world.place();
  for (const attempt of [1, 2, 3]) {
    await world.pass(2_000);
    await Promise.all([world.startPausedRunner(), world.startPausedRunner()]);
    await world.pass(34_000);
    await world.startPausedRunner();
    assert.equal(world.calls.length, attempt);
  }

  answers[0]!.reject(new ActorError('late', 'Late.'));
  await world.settle();
  answers[1]!.resolve('second');
  answers[2]!.resolve('third');
  await world.settle();
  assert.deepEqual(await world.seen(), [['second', 5, key]]);
  assert.deepEqual([world.letters(), world.bugs], [[], []]);
});

void test('an effect that stops its node every time becomes a dead letter', async () => {
  const world = await shop({ run: hang, timeoutMs: 1 });
  await world.place();
  for (let attempt = 0; attempt <= 20; attempt++) {
    await world.startPausedRunner();
    await world.pass(6_000);
  }
  assert.deepEqual(await world.seen(), ['effectInterrupted']);
  assert.equal(world.calls.length, 20);
});

void test('a stop keeps the results that arrive in time, and hands the other effects on without a failure', async () => {
  const answer = Promise.withResolvers<string>();
  const world = await shop({ run: () => answer.promise, attemptsMax: 1 });
  const runner = world.startRunner();
  const quick = await world.place();
  world.code.run = hang;
  const slow = await world.place();

  const stopped = runner.stop();
  answer.resolve('first');
  await world.pass(1_000, 4);
  await stopped;
  assert.deepEqual(
    world.calls.map(({ signal }) => signal.aborted),
    [false, true],
  );

  world.code.run = () => 'second';
  world.startRunner();
  await world.settle();
  assert.deepEqual(await world.seen(), [
    ['first', 5, quick],
    ['second', 5, slow],
  ]);
});

void test('a slow claim is repeated, so that it does not use up an attempt', async () => {
  const world = await shop({ run: hang, timeoutMs: 1_000, attemptsMax: 1 });
  world.code.run = () => new Promise((resolve) => void world.clock.after(300, () => resolve('paid')));
  const key = await world.place();
  world.startRunner();
  for (let turn = 0; turn < 5; turn++) await world.turn();

  await world.pass(2_900);
  await world.pass(100, 6);
  assert.deepEqual(await world.seen(), [['paid', 5, key]]);
  assert.equal(world.calls.length, 1);
});

void test('a result that needs space outlasts a full disk', async () => {
  const receipt = 'paid'.repeat(1_000);
  const answer = Promise.withResolvers<string>();
  let isFull = false;
  const world = await shop({ run: () => answer.promise }, { isStorageFull: () => isFull });
  world.startRunner();
  const key = await world.place();
  isFull = true;
  answer.resolve(receipt);
  await world.pass(10_000, 6);
  assert.deepEqual(await world.seen(), []);

  isFull = false;
  await world.pass(1_000);
  assert.deepEqual(await world.seen(), [[receipt, 5, key]]);
  assert.equal(world.calls.length, 1);
});

void test('a leader that lacks the effect loses neither a retry nor a result', async () => {
  const answer = Promise.withResolvers<string>();
  const world = await shop({ run: () => answer.promise });
  world.startRunner();
  await world.place();
  world.code.run = () => Promise.reject(new Error('down'));
  await world.place();

  world.deploy(defineActor({ name: 'order' }));
  answer.resolve('paid');
  await world.pass(10_000, 6);
  assert.equal(world.calls.length, 2);

  world.code.run = () => 'paid';
  world.deploy(world.order);
  await world.pass(10_000, 4);
  assert.equal((await world.seen()).length, 2);
  assert.equal(world.calls.length, 3);
});

void test('effects and timer payloads wait until no node runs 0.2.0', async () => {
  const features = ['order@1', 'level-0-2-0'];
  const map = { features, nodes: [{ id: 'n2', started: { features } }] };
  const world = await shop({ run: hang }, { kindGate: kindGateOf(features, { map: map as never, isAccepted: true }) });
  const refusal = { code: 'kindNotReady', transient: true, message: /0\.3\.0.*upgrade n2/ };
  await assert.rejects(world.place(), refusal);
  await assert.rejects(world.run(world.a.ask('remind', 1)), refusal);
  await world.run(world.a.ask('remind', undefined));

  features.push('level-0-3-0');
  await world.place();
});

void test('a timer has its latest payload, keeps it while the handler throws, and leaves no row', async () => {
  const world = await shop({ run: hang });
  for (const payloads of [
    [1, { n: 2 }],
    [3, undefined],
  ]) {
    for (const payload of payloads) await world.run(world.a.ask('remind', payload));
    world.code.isHandlerBroken = true;
    await world.pass(1_000);
    world.code.isHandlerBroken = false;
    await world.pass(30_000);
  }
  await world.run(world.a.ask('remind', 4));
  await world.run(world.a.ask('forget'));
  assert.deepEqual(await world.seen(), [{ n: 2 }, 'none']);
  assert.equal(world.countRows(keyspace.state), 2);
});

void test('a field named data in a subclass of ActorError is not sent', async () => {
  class Declined extends ActorError {
    readonly data = new Map();
  }
  const kind = defineActor({
    name: 'card',
    commands: {
      pay() {
        throw new Declined('declined', 'No.');
      },
    },
  });
  const world = await actorWorld([kind]);
  await assert.rejects(
    world.run(world.actor(kind, 'a').ask('pay')),
    (error: ActorError) => error.code === 'declined' && !('data' in error),
  );
});

void test('an invalid effect is refused with the reason', () => {
  const cases: [object, RegExp][] = [
    [{ effects: [] }, /Invalid effects/],
    [{ effects: { a: hang } }, /use defineEffect/],
    [{ effects: { 'a b': { run: hang } } }, /invalid name/],
    [{ effects: { a: { run: hang, retries: 1 } } }, /unknown property "retries"/],
    [{ effects: { a: { run: hang, concurrency: 0 } } }, /Invalid concurrency/],
    [{ results: { a: () => undefined } }, /no effect "a"/],
  ];
  for (const [parts, message] of cases) {
    assert.throws(() => defineActor({ name: 'a', ...parts }), { code: 'badActorDefinition', message });
  }
});

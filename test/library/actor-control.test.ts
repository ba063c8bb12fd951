/** Pause, resume and cancel, and the status of failing timers, on one engine with a fake clock. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EffectRunner } from '../../library/effect-runner.ts';
import { defineActor, type Turn } from '../../library/runtime.ts';
import { Dice } from '../../library/simulator/random.ts';
import { waitingPrefix } from '../../runtime/actor/control/pause-rows.ts';
import { actorProblems } from '../../runtime/actor/control/problems.ts';
import type { SortOfWork } from '../../runtime/actor/control/protocol.ts';
import { listDeadLetters } from '../../runtime/actor/dead-letters.ts';
import { shardOf } from '../../runtime/actor/shard.ts';
import { nodeId } from '../../runtime/base/ids.ts';
import { below, keyspace } from '../../runtime/store/keys.ts';
import { MemoryDisk } from '../../runtime/store/memory-store.ts';
import { shardCount } from '../support/engine-world.ts';
import { actorWorld } from './actor-world.ts';

const shard = shardOf('job', 'a', shardCount);
const neighbour = Array.from({ length: 100 }, (_, at) => `b${at}`).find(
  (key) => shardOf('job', key, shardCount) === shard,
)!;
const request = { shard, kind: 'job', key: 'a', by: 'ann' };

function record(turn: Turn, value: unknown): void {
  const [last] = turn.range({ limit: 1, reverse: true });
  turn.put(((last?.key[0] as number | undefined) ?? 0) + 1, value);
}

async function jobs(options?: Parameters<typeof actorWorld>[1]) {
  const code = { isBroken: false, work: (input: string): unknown => input };
  const started: string[] = [];
  const job = defineActor({
    name: 'job',
    effects: {
      work: {
        concurrency: 1,
        run(input: string) {
          started.push(input);
          return code.work(input);
        },
      },
    },
    commands: {
      note: (turn, text: string) => record(turn, text),
      send(turn, [key, name, ...texts]: [string, 'note' | 'clear' | 'other', ...string[]]): void {
        for (const text of texts) turn.tell(job, key, name, text);
      },
      remind(turn, names: string[]) {
        for (const name of names) turn.setTimer(name, turn.nowMs + 1_000, `timer ${name}`);
      },
      forget: (turn, name: string) => turn.clearTimer(name),
      work: (turn, input: string) => turn.effect('work', input),
    },
    notices: {
      note(turn, text: string) {
        if (text === 'bad') throw new Error('bad notice');
        record(turn, text);
      },
      other: (turn, text: string) => record(turn, text),
      clear: (turn, name: string) => turn.clearTimer(name),
    },
    queries: { seen: (view) => view.range<string>({ limit: 2_000 }).map(({ value }) => value) },
    results: { work: (turn, result) => record(turn, `result ${result as string}`) },
    timer(turn, name, payload) {
      if (code.isBroken) throw new Error('no such customer');
      record(turn, payload ?? name);
    },
  });

  const random = new Dice('control');
  const world = await actorWorld([job], { random, ...options });
  const control = await world.engine.control();
  const { engine, run } = world;
  const letters = () => listDeadLetters(world.store, 1_000);
  return {
    ...world,
    code,
    started,
    control,
    letters,
    a: world.actor(job, 'a'),
    b: world.actor(job, neighbour),
    seen: (key = 'a') => run(world.actor(job, key).query('seen')),
    tell: (name: 'note' | 'clear' | 'other', ...texts: string[]) =>
      run(world.actor(job, 'sender').ask('send', ['a', name, ...texts])),
    tellNeighbour: (text: string) => run(world.actor(job, 'sender').ask('send', [neighbour, 'note', text])),
    pause: () => run(control.pause(request)),
    async resume(): Promise<void> {
      void control.resume(request);
      await world.settle();
    },
    cancel: async (sort: SortOfWork, more = {}) =>
      (await run(control.cancel({ ...request, sort, name: null, dryRun: false, after: null, ...more }))).names,
    async retryAll(): Promise<void> {
      for (const letter of letters()) await run(engine.retryDeadLetter(letter.shard, letter.index));
    },
    problems: () => actorProblems(engine.pausedActors, engine.failingTimers),
    startRunner: () =>
      new EffectRunner({
        ...world,
        kinds: [job],
        node: nodeId('n1'),
        router: engine,
        shardCount,
        serves: () => true,
        random,
        log: { warn: () => undefined, error: () => undefined },
        fatal: (error) => void world.fatals.push(error),
      }),
  };
}

void test('a paused actor answers queries and finished commands, and refuses new ones', async () => {
  const world = await jobs();
  const id = { caller: 'client', seq: 1 };
  const note = { kind: 'note', input: '"first"' };
  world.ask('job', 'a', note, { id });
  await world.settle();

  assert.deepEqual(await world.pause(), { changed: true, exists: true, notices: 0 });
  assert.equal((await world.pause()).changed, false);
  await assert.rejects(world.run(world.a.ask('note', 'second')), { code: 'actorPaused', transient: true });
  const repeated = world.ask('job', 'a', note, { id });
  assert.deepEqual(await world.seen(), ['first']);
  assert.equal(repeated.outcome?.ok, true);
});

void test('notices and timers wait without blocking their shard, and run in order after a restart', async () => {
  const disk = new MemoryDisk();
  const before = await jobs({ disk });
  const timers = Array.from({ length: 200 }, (_, at) => `t${1_000 + at}`);
  await before.run(before.a.ask('remind', ['cleared', ...timers]));
  await before.pass(1);
  await before.run(before.b.ask('remind', ['own']));
  await before.pause();

  await before.tell('note', 'one');
  await before.tell('clear', 'cleared');
  await before.tellNeighbour('passed');
  await before.pass(1_000);
  await before.pass(20, 5);
  await before.tell('note', 'two');
  assert.deepEqual(await before.seen(neighbour), ['passed', 'timer own']);
  assert.deepEqual(await before.seen(), []);
  before.tree.halt();

  const after = await jobs({ disk });
  await after.settle();
  const [problem] = after.problems();
  assert.match(problem!.what, /^actor job a was paused by ann at .*; 3 notices wait$/);
  assert.equal(problem!.cure, 'run: ringpost actor resume job a');

  await after.resume();
  assert.deepEqual(await after.seen(), ['one', ...timers.map((name) => `timer ${name}`), 'two']);
  assert.deepEqual(after.problems(), []);
  assert.deepEqual([keyspace.timer, keyspace.timerName].map(after.countRows), [0, 0]);
  assert.deepEqual(after.store.range({ ...below(waitingPrefix(shard)), limit: 1 }), []);
});

void test('a pause right after a resume repeats nothing', async () => {
  const world = await jobs();
  await world.pause();
  await world.tell('note', 'one', 'two');

  void world.control.resume(request);
  await world.turn();
  await world.pause();
  await world.tell('note', 'three');
  await world.resume();
  assert.deepEqual(await world.seen(), ['one', 'two', 'three']);
});

void test('a waiting notice that fails keeps its place, also through a second pause, and ends as a dead letter', async () => {
  const world = await jobs();
  await world.pause();
  await world.tell('note', 'one', 'bad', 'two');
  await world.resume();
  await assert.rejects(world.run(world.a.ask('note', 'early')), { code: 'actorPaused' });
  assert.match(world.problems()[0]!.what, /was resumed, and has not caught up yet; 2 notices wait/);

  await world.pause();
  await world.pass(10_000, 10);
  assert.deepEqual(world.letters(), []);
  await world.resume();
  await world.tell('note', 'three');
  await world.pass(10_000, 10);
  assert.deepEqual(await world.seen(), ['one', 'two', 'three']);
  assert.deepEqual(
    world.letters().map(({ error }) => error.code),
    ['handlerFailed'],
  );
});

void test('no effect starts during a pause, and a running one keeps its result and frees its slot', async () => {
  const world = await jobs();
  const running = Promise.withResolvers<string>();
  world.code.work = (input) => (input === 'first' ? running.promise : input);
  world.startRunner();
  await world.run(world.a.ask('work', 'first'));
  await world.run(world.a.ask('work', 'second'));
  await world.pause();

  running.resolve('first');
  await world.settle();
  await world.run(world.b.ask('work', 'other'));
  assert.deepEqual(await world.seen(neighbour), ['result other']);
  await world.pass(10_000, 10);
  assert.deepEqual(await world.seen(), []);

  await world.resume();
  assert.deepEqual(await world.seen(), ['result first', 'result second']);
  assert.deepEqual(world.started, ['first', 'other', 'second']);
});

void test('a cancel makes dead letters, whose retry brings everything back', async () => {
  const world = await jobs();
  await world.run(world.a.ask('remind', ['$x'], { id: 'has a timer of the library' }));
  const key = await world.run(world.a.ask('work', 'input'));
  await assert.rejects(world.cancel('notices'), { code: 'actorNotPaused', fix: /ringpost actor pause job a$/ });
  await world.pause();
  await world.tell('note', 'one');
  await world.tell('other', 'kept');
  await world.tell('note', 'two');
  await world.pass(1_000);

  assert.deepEqual(await world.cancel('notices', { dryRun: true }), ['note', 'other', 'note']);
  assert.deepEqual(world.letters(), []);
  assert.deepEqual(await world.cancel('notices', { name: 'note' }), ['note', 'note']);
  assert.deepEqual(await world.cancel('timers'), ['$x']);
  assert.deepEqual(await world.cancel('effects'), ['work']);
  assert.deepEqual(
    world.letters().map(({ notice, error }) => `${notice.notice.kind}: ${error.text}`),
    ['note', 'note', 'timer $x', 'effect work'].map((name) => `${name}: Cancelled by ann.`),
  );
  assert.equal((world.letters()[3]!.notice.notice as { id?: string }).id, key);
  await assert.rejects(world.retryAll(), { code: 'actorPaused' });

  world.startRunner();
  await world.resume();
  await world.pass(60_000);
  assert.deepEqual(await world.seen(), ['kept']);
  await world.retryAll();
  await world.pass(1_000);
  assert.deepEqual((await world.seen()).sort(), ['kept', 'one', 'result input', 'timer $x', 'two']);
});

void test('a retried timer does not replace a newer one of its name', async () => {
  const world = await jobs();
  await world.run(world.a.ask('remind', ['x']));
  await world.cancel('timers');
  await world.run(world.a.ask('remind', ['x']));
  await assert.rejects(world.retryAll(), { code: 'timerExists' });
  assert.equal(world.letters().length, 1);
});

void test('a cancel finds a timer whose entry is not committed yet', async () => {
  const world = await jobs();
  void world.a.ask('remind', ['x']);
  await world.turn();
  assert.deepEqual(await world.cancel('timers'), ['x']);
});

void test('a failing timer is a problem until it succeeds, is cleared or is cancelled', async () => {
  const world = await jobs();
  world.code.isBroken = true;
  await world.run(world.a.ask('remind', ['a b', 'c', 'd', 'e', 'f']));
  await world.pass(30_000, 2);

  const problems = world.problems();
  assert.match(problems[0]!.what, /^timer "a b" of job a has failed 2 times: .*no such customer.*\[handlerFailed]$/);
  assert.match(problems[0]!.cure, /: ringpost actor cancel job a --timers --name 'a b'$/);
  assert.equal(problems[3]!.what, 'at least 2 more timers fail');
  assert.equal((world.bugs[0] as { what: string }).what, 'timer a b of job a');

  await world.cancel('timers', { name: 'a b' });
  await world.run(world.a.ask('forget', 'c'));
  assert.deepEqual(
    world.engine.failingTimers.map(({ name }) => name),
    ['d', 'e', 'f'],
  );
  world.code.isBroken = false;
  await world.pass(30_000);
  assert.deepEqual(world.problems(), []);
});

void test('a sample counts the turns of each actor, and names whom it tells', async () => {
  const world = await jobs();
  const sample = world.control.busiest(2_000);
  await world.run(world.a.ask('remind', ['x']));
  await world.tell('note', 'one', 'two');
  await world.pass(1_000, 2);

  assert.deepEqual(
    (await sample).map(({ key, commands, notices, timers, tells }) => ({ key, commands, notices, timers, tells })),
    [
      { key: 'a', commands: 1, notices: 2, timers: 1, tells: null },
      { key: 'sender', commands: 1, notices: 0, timers: 0, tells: { kind: 'job', key: 'a' } },
    ],
  );
});

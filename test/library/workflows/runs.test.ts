/** Workflows on one engine with a fake clock. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EffectRunner } from '../../../library/effect-runner.ts';
import { ActorError, defineActor, defineWorkflow, type Flow, workflowRun } from '../../../library/runtime.ts';
import { Dice } from '../../../library/simulator/random.ts';
import { advancer } from '../../../library/workflows/advancer.ts';
import { programOf } from '../../../library/workflows/define-workflow.ts';
import { listDeadLetters } from '../../../runtime/actor/dead-letters.ts';
import { systemClock } from '../../../runtime/base/clock.ts';
import { nodeId } from '../../../runtime/base/ids.ts';
import { whenJobsAreDone } from '../../../runtime/base/waiting.ts';
import { keyspace } from '../../../runtime/store/keys.ts';
import { shardCount } from '../../support/engine-world.ts';
import { actorWorld } from '../actor-world.ts';

type Run = (flow: Flow<any, 'a' | 'b'>, input: any) => Promise<unknown>;

const nextTurn = (): Promise<void> => new Promise((resolve) => systemClock.soon(resolve));

const till = defineActor({
  name: 'till',
  commands: {
    add(turn, cents: number) {
      turn.put('cents', (turn.get<number>('cents') ?? 0) + cents);
      if (cents < 0) throw new ActorError('negative', 'No.', { data: cents });
      return 'added';
    },
  },
  queries: { cents: (view) => view.get<number>('cents') ?? 0, large: () => 'x'.repeat(300_000) },
});

/** The step `work` returns its input. For a text that starts with `held`, it waits for `release`. */
async function worldOf(first: Run, options: { historyMax?: number; keepMs?: number } = {}) {
  const done: unknown[] = [];
  const held = new Map<string, () => void>();
  const code = { run: first, executions: 0 };
  const work = async (input: any) => {
    done.push(input);
    if (String(input).startsWith('held')) await new Promise<void>((resolve) => held.set(input, resolve));
    if (input === 'failing') throw new Error('The service is down.');
    if (input === 'refused') throw new ActorError('no', 'Refused.', { data: 7 });
    return input === 'large' ? 'x'.repeat(300_000) : input;
  };
  const workflow = defineWorkflow({
    name: 'job',
    steps: { work: { run: work, concurrency: 1_000 }, other: { run: work } },
    signals: ['a', 'b'],
    ...options,
    run: (flow: any, input: any) => {
      code.executions++;
      return code.run(flow, input);
    },
  });

  const random = new Dice('workflows');
  const world = await actorWorld([workflow, till], { random });
  const effects: any = workflow.effects;
  const newAdvancer = () => advancer(programOf(effects.workflow)!, world.clock, whenJobsAreDone);
  let advance = newAdvancer();
  let advances = 0;
  const counted = (page: any, context: any) => {
    advances++;
    return advance(page, context);
  };
  const runner = new EffectRunner({
    ...world,
    kinds: [{ ...workflow, effects: { ...effects, workflow: { ...effects.workflow, run: counted } } }],
    node: nodeId('n1'),
    router: world.engine,
    shardCount,
    serves: () => true,
    random,
    log: { warn: () => undefined, error: () => undefined },
    fatal: (error) => void world.fatals.push(error),
  });

  /** The engine's own wait lets no tick run, so it ends at each advance. */
  async function pass(stepMs: number, steps = 1): Promise<void> {
    for (let step = 0; step < steps; step++) {
      world.clock.advance(stepMs);
      for (let before = -1; before < advances; await nextTurn()) {
        before = advances;
        await world.pass(0);
      }
    }
  }
  async function call<T>(pending: Promise<T>): Promise<T> {
    pending.catch(() => undefined);
    await pass(0);
    return await Promise.race([pending, nextTurn().then(() => Promise.reject(new Error('the call has not ended')))]);
  }

  const run = workflowRun(world, workflow, 'r');
  return {
    ...world,
    runner,
    done,
    code,
    call,
    pass,
    run,
    state: async () => (await call(run.state()))!,
    result: () => call(run.result()),
    letters: () => listDeadLetters(world.store, 10),
    release(input: string) {
      held.get(input)!();
      return pass(0);
    },
    /** Loses the executions, as a failover does. */
    deploy(next = code.run) {
      code.run = next;
      advance = newAdvancer();
    },
  };
}

void test('a run starts once, runs each step once, and is not replayed while its node keeps it', async () => {
  const world = await worldOf(async (flow, { id }) => [await flow.step('work', id), await flow.step('work', flow.id)]);
  assert.equal(await world.call(world.run.start({ id: 1 })), true);
  assert.equal(await world.call(world.run.start({ id: 1 })), false);
  await assert.rejects(world.call(world.run.start({ id: 2 })), { code: 'runExists' });

  assert.deepEqual(await world.result(), [1, 'r']);
  assert.deepEqual({ done: world.done, executions: world.code.executions }, { done: [1, 'r'], executions: 1 });
  await assert.rejects(world.call(world.run.signal('a')), { code: 'runEnded' });
  assert.equal(await world.call(world.run.cancel()), false);
});

void test('a run that does not exist, and a signal that it does not have, are refused', async () => {
  const world = await worldOf((flow) => flow.sleep(1_000));
  for (const call of [() => world.run.result(), () => world.run.signal('a'), () => world.run.cancel()])
    await assert.rejects(world.call<unknown>(call()), { code: 'noSuchRun' });

  await assert.rejects(world.call(world.run.start('x'.repeat(300_000))), { code: 'valueTooLarge' });
  await world.call(world.run.start(null));
  await assert.rejects(world.call(world.run.signal('c' as 'a')), { code: 'badArgument', message: /use a, b/ });
  const deep = JSON.parse('['.repeat(61) + ']'.repeat(61));
  await assert.rejects(world.call(world.run.signal('a', deep)), { code: 'badValue' });
  await world.call(world.run.signal('a', deep[0]));
  await assert.rejects(world.call(world.run.delete()), { code: 'runStillRunning' });
  await assert.rejects(world.call(world.run.result({ signal: AbortSignal.abort() })), { name: 'AbortError' });
});

void test('signals wait in order, a wait times out, and a late signal goes to the next wait', async () => {
  const world = await worldOf(async (flow) => {
    await flow.sleep(1_000);
    const seen = [];
    for (let count = 0; count < 4; count++) seen.push((await flow.waitForSignal('a', { timeoutMs: 5_000 })) ?? 'none');
    return [...seen, await flow.waitForSignal(['a', 'b'])];
  });
  await world.call(world.run.start(null));
  for (const value of [1, 2]) await world.call(world.run.signal('a', value));
  await world.call(world.run.signal('b', Uint8Array.of(0)));
  await world.pass(1_000, 7);
  world.deploy();
  await world.call(world.run.signal('a', 3));

  const a = (value: number) => ({ name: 'a', value });
  assert.deepEqual(await world.result(), [a(1), a(2), 'none', a(3), { name: 'b', value: Uint8Array.of(0) }]);
  assert.equal(world.countRows(keyspace.timerName), 1, 'only the expiry is left');
});

void test('the function gets the failure of a step, which leaves no dead letter', async () => {
  const world = await worldOf(async (flow) => {
    const large = await flow.step('work', 'large').catch(({ code }) => code);
    await flow.step('work', large);
    await flow.step('work', 'refused');
  });
  await world.call(world.run.start(null));

  await assert.rejects(world.result(), { code: 'no', data: 7, transient: false });
  assert.equal((await world.state()).status, 'failed');
  assert.deepEqual(world.done, ['large', 'valueTooLarge', 'refused']);
  assert.deepEqual(world.letters(), []);
});

void test('a call runs a command once, and a refused one changes nothing', async () => {
  const world = await worldOf(async (flow) => [
    await flow.ask(till, 't', 'add', 5),
    await flow.ask(till, 't', 'add', -3).catch(({ code, data }) => [code, data]),
    await flow.query(till, 't', 'large').catch(({ code }) => code),
    await flow.waitForSignal('a').then(() => flow.query(till, 't', 'cents')),
  ]);
  await world.call(world.run.start(null));
  world.deploy();
  await world.call(world.run.signal('a'));

  assert.deepEqual(await world.result(), ['added', ['negative', -3], 'valueTooLarge', 5]);
});

void test('a cancellation waits for the steps in flight, starts no other, and is thrown once', async () => {
  const world = await worldOf(async (flow) => {
    const finished: unknown[] = [];
    const branch = async (name: string) => {
      finished.push(await flow.step('work', name));
      await flow.step('work', 'too late');
    };
    try {
      await Promise.all([branch('held 1'), branch('held 2'), flow.sleep(60_000)]);
    } catch (error) {
      await flow.step('work', `held undo ${finished.join()}`);
      await flow.step('work', 'undone');
      throw error;
    }
  });
  await world.call(world.run.start(null));
  assert.equal(await world.call(world.run.cancel('Out of stock.')), true);
  assert.equal((await world.state()).isCancelling, true);
  await world.release('held 2');
  await world.release('held 1');
  assert.equal(await world.call(world.run.cancel()), false);
  world.deploy();
  await world.release('held undo held 2,held 1');

  await assert.rejects(world.result(), { code: 'runCancelled', message: /Out of stock/ });
  assert.equal((await world.state()).status, 'cancelled');
  assert.deepEqual(world.done.slice(2), ['held undo held 2,held 1', 'undone']);
});

void test('withoutCancel holds a cancellation back, also across continueWith', async () => {
  const world = await worldOf(async (flow, isContinued) => {
    if (isContinued) return await flow.step('work', 'too late');
    return await flow.withoutCancel(async () => {
      await flow.waitForSignal('a');
      await flow.step('work', 'protected');
      await flow.continueWith(true);
    });
  });
  await world.call(world.run.start(false));
  await world.call(world.run.cancel());
  assert.equal((await world.state()).status, 'running');
  await world.call(world.run.signal('a'));

  await assert.rejects(world.result(), { code: 'runCancelled' });
  assert.deepEqual(world.done, ['protected']);
});

void test('withoutCancel can await a branch that a cancellation has held back', async () => {
  const world = await worldOf(async (flow) => {
    const branches = [
      flow.step('work', 'held first').then(() => flow.step('work', 'second')),
      flow.step('work', 'held failing').then(() => flow.step('work', 'large')),
    ];
    await Promise.race([branches[0], flow.step('work', 'held other')]);
    await flow.withoutCancel(() => Promise.allSettled(branches));
    return 'undone';
  });
  await world.call(world.run.start(null));
  await world.call(world.run.cancel());
  for (const step of ['held first', 'held other', 'held failing']) await world.release(step);

  assert.equal(await world.result(), 'undone');
  assert.deepEqual(world.done.slice(3), ['second', 'large']);
});

void test('a delay counts from the latest event, also after a clock was ahead', async () => {
  const sleeper = defineWorkflow({
    name: 'a',
    signals: ['a'],
    run: (flow) => flow.waitForSignal('a').then(() => flow.sleep(5)),
  });
  const advance = advancer(programOf(sleeper.effects!['workflow']!)!, { monotonicMs: () => 0 }, whenJobsAreDone);
  const events = [
    { type: 'start', version: 1, atMs: 9_000 },
    { type: 'signal', name: 'a', atMs: 1_000 },
  ] as const;
  const decision: any = await advance({ previous: null, from: 0, events, bytes: 0, isLast: true }, {
    idempotencyKey: 'a',
  } as never);
  assert.deepEqual(decision.operations[1].timer, { fromMs: 1_000, delayMs: 5 });
});

void test('long replays take turns instead of evicting each other', async () => {
  const clock = { nowMs: 0, monotonicMs: () => clock.nowMs };
  const waiter = defineWorkflow({ name: 'a', run: (flow) => flow.sleep(5) });
  const advance = advancer(programOf(waiter.effects!['workflow']!)!, clock, whenJobsAreDone);
  const page = (id: string, previous: string | null, isLast = false) => {
    const events = previous === null ? ([{ type: 'start', version: 1, atMs: 0 }] as const) : [];
    return advance({ previous, from: 0, events, bytes: 2 ** 24, isLast }, {
      idempotencyKey: id,
      actorKey: id,
    } as never);
  };

  const firstPages = await Promise.allSettled(Array.from({ length: 17 }, (_, at) => page(`${at}`, null)));
  assert.equal(firstPages.filter(({ status }) => status === 'rejected').length, 1);
  assert.equal(typeof (await page('0 again', '0', true)), 'object');
  assert.equal(await page('16', null), 'behind');
  await assert.rejects(page('17', null), { code: 'busy' });
  clock.nowMs += 11_000;
  assert.equal(await page('17', null), 'behind');
});

const twoSteps: Run = async (flow) => {
  await flow.step('work', 1);
  await flow.waitForSignal('a');
  return await flow.step('work', (await flow.waitForSignal('b')).value);
};
const changes: Record<string, [Run, string, RegExp]> = {
  'another step': [(flow) => flow.step('other', 1), 'historyMismatch', /1 was the step "work".*the step "other"/],
  'another input': [(flow) => flow.step('work', 2), 'historyMismatch', /another input/],
  'a removed wait': [(flow) => flow.step('work', 1), 'historyMismatch', /2 was a wait for "a".*none there/],
  'a bug': [async () => (null as any).x, 'workflowThrew', /TypeError/],
  'a caught misuse': [
    (flow) => flow.step('wrok').catch(() => 1),
    'workflowThrew',
    /Invalid step: "wrok". Fix: use work, other/,
  ],
  'a foreign promise': [() => new Promise(() => undefined), 'historyMismatch', /none there/],
};
for (const [name, [changed, code, message]] of Object.entries(changes)) {
  void test(`code with ${name} stops the run, which loses nothing`, async () => {
    const world = await worldOf(twoSteps);
    await world.call(world.run.start(null));
    world.deploy(changed);
    await world.call(world.run.signal('a'));

    await assert.rejects(world.result(), { code: 'runStopped', transient: true, message });
    assert.equal((await world.state()).error?.code, code);
    await world.call(world.run.signal('b', 'sent meanwhile'));
    assert.equal(world.letters().length, 1);

    world.deploy(twoSteps);
    if (name === 'a bug') assert.equal(await world.call(world.run.resume()), true);
    const { shard, index } = world.letters()[0]!;
    await world.call(Promise.resolve(world.engine.retryDeadLetter(shard, index)));
    assert.equal(await world.result(), 'sent meanwhile');
    assert.deepEqual({ done: world.done, letters: world.letters() }, { done: [1, 'sent meanwhile'], letters: [] });
  });
}

void test('a function that awaits something else stops, also beside a wait of its own', async () => {
  const outside = Promise.withResolvers<void>();
  const alone = await worldOf(() => outside.promise);
  const beside = await worldOf((flow) => Promise.race([flow.waitForSignal('a'), outside.promise]));
  for (const world of [alone, beside]) await world.call(world.run.start(null));
  outside.resolve();
  await nextTurn();
  await beside.call(beside.run.signal('b'));

  for (const world of [alone, beside]) assert.equal((await world.state()).error?.code, 'workflowStalled');
});

void test('many parallel steps and large values are started and replayed in pages', async () => {
  const inputs = Array.from({ length: 450 }, (_, at) => (at % 100 === 0 ? `${at}`.padEnd(200_000) : `${at}`));
  const world = await worldOf(async (flow) => {
    const results = await Promise.all(inputs.map((input) => flow.step('work', input)));
    await flow.waitForSignal('a');
    return results.every((result, at) => result === inputs[at]);
  });
  await world.call(world.run.start(null));
  world.deploy();
  await world.call(world.run.signal('a'));

  assert.equal(await world.result(), true);
  assert.deepEqual({ steps: world.done.length, executions: world.code.executions }, { steps: 450, executions: 2 });
});

void test('a history is bounded, and continueWith deletes it', async () => {
  const count: Run = async (flow, { left, every }) => {
    for (; left > 0; left--) {
      if (flow.historyLength >= every) await flow.continueWith({ left, every });
      await flow.step('work', left);
    }
  };
  const endless = await worldOf(count, { historyMax: 5 });
  await endless.call(endless.run.start({ left: 23, every: 100 }));
  assert.deepEqual([(await endless.state()).error?.code, endless.done.length], ['historyTooLong', 5]);

  const continued = await worldOf(count, { historyMax: 5 });
  await continued.call(continued.run.start({ left: 23, every: 5 }));
  assert.deepEqual([(await continued.state()).status, continued.done.length], ['completed', 23]);
  assert.ok(continued.countRows(keyspace.state) < 12);
});

void test('signals that a run does not take are bounded, and expire with it', async () => {
  const world = await worldOf(async (flow) => void (await flow.waitForSignal('b')), { keepMs: 60_000 });
  await world.call(world.run.start(null));
  const send = (count: number) => Promise.all(Array.from({ length: count }, () => world.run.signal('a')));
  await world.call(send(999));
  await world.call(world.run.signal('b'));
  await world.pass(30_000);
  assert.equal(await world.call(world.run.start(null)), false);

  await world.pass(60_000, 3);
  assert.deepEqual([world.countRows(keyspace.state), world.countRows(keyspace.timerName)], [0, 0]);
  assert.equal(await world.call(world.run.start(null)), true);
  await world.call(send(1_000));
  await assert.rejects(world.call(world.run.signal('a')), { code: 'tooManySignals', transient: true });
});

void test('a step of a deleted run has no effect on the next run with its ID', async () => {
  const world = await worldOf((flow, input) => flow.step('work', input));
  await world.call(world.run.start('held 1'));
  await world.call(world.run.delete({ force: true }));
  await world.call(world.run.start('held 2'));
  await world.release('held 1');
  assert.equal((await world.state()).status, 'running');

  await world.release('held 2');
  assert.equal(await world.result(), 'held 2');
});

void test('a step of a deleted run gets no further attempt, and nothing is left', async () => {
  const world = await worldOf((flow) => Promise.all([flow.step('work', 'failing'), flow.sleep(86_400_000)]));
  await world.call(world.run.start(null));
  await world.call(world.run.delete({ force: true }));
  await world.pass(1_000, 10);

  assert.deepEqual(world.done, ['failing']);
  assert.deepEqual([world.countRows(keyspace.state), world.countRows(keyspace.timerName)], [0, 0]);
});

void test('a mistake in a definition names the fix', () => {
  const run = () => Promise.resolve();
  const mistakes = [{ run: null }, { step: {} }, { steps: { workflow: { run } } }, { steps: { a: run } }];
  for (const mistake of [...mistakes, { signals: 'a' }, { signals: ['a b'] }, { version: 0 }, { name: '' }])
    assert.throws(() => defineWorkflow({ name: 'a', run, ...mistake } as never), { code: 'badActorDefinition' });
  assert.throws(() => workflowRun({ actor: () => null as never }, till as never, 'a'), { code: 'badArgument' });
});

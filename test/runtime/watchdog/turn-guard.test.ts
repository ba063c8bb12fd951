/** The guard in one engine, with handlers that throw the interruption themselves. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ActorKind } from '../../../runtime/actor/actor.ts';
import { listDeadLetters } from '../../../runtime/actor/dead-letters.ts';
import { Interruption, type Watchdog } from '../../../runtime/actor/turn-guard.ts';
import { systemRandom as random } from '../../../runtime/base/random.ts';
import { engineWorld } from '../../support/engine-world.ts';

const watchdog: Watchdog = {
  earlier: { strikes: [], hasCrashed: false, during: null },
  run: (handler) => handler(),
  save: () => undefined,
};

async function worldWith(poisoned: 'activate' | 'timer') {
  const runs = { count: 0 };
  const hang = (): never => {
    runs.count++;
    throw new Interruption('did not return');
  };
  const kind: ActorKind = {
    kind: 'probe',
    rowVersion: 1,
    command: (turn) => turn.setTimer('tick', turn.nowMs),
    query: () => null,
    [poisoned]: hang,
  };
  const world = await engineWorld([kind], { watchdog, random });
  const ask = async (): Promise<string> => {
    const asked = world.ask('probe', 'a', { kind: 'start' });
    await world.settle();
    return asked.outcome!.ok ? 'ok' : asked.outcome!.error.code;
  };
  const pass = async (stepMs: number, steps: number): Promise<void> => {
    for (let step = 0; step < steps; step++) {
      world.clock.advance(stepMs);
      await world.settle();
    }
  };
  return { world, runs, ask, pass };
}

void test('an endless activation fails its command, which is held back for a minute after three attempts', async () => {
  const { world, runs, ask, pass } = await worldWith('activate');
  for (let attempt = 0; attempt < 6; attempt++) assert.equal(await ask(), 'turnInterrupted');
  assert.equal(runs.count, 3);

  await pass(61_000, 1);
  await ask();
  await ask();
  assert.equal(runs.count, 4);
  assert.deepEqual(world.fatals, []);
});

void test('an endless timer is held back until every node can retry its dead letter', async () => {
  const { world, runs, ask, pass } = await worldWith('timer');
  let isUpgraded = false;
  world.engine.guard.cluster = { struck: () => undefined, isUpgraded: () => isUpgraded };
  const letters = (): string[] => listDeadLetters(world.store, 10).map(({ notice }) => notice.notice.kind);
  await ask();
  await pass(100, 10);
  assert.deepEqual({ runs: runs.count, letters: letters() }, { runs: 3, letters: [] });

  isUpgraded = true;
  await pass(100, 10);
  assert.deepEqual({ runs: runs.count, letters: letters() }, { runs: 3, letters: ['timer tick'] });
});

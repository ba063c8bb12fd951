import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ActorKind } from '../../../runtime/actor/actor.ts';
import { dayMs, minuteMs } from '../../../runtime/base/durations.ts';
import { MemoryDisk } from '../../../runtime/store/memory-store.ts';
import { engineWorld, type EngineWorld } from '../../support/engine-world.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const yearMs = 365 * dayMs;

/** Stores the time in two rows, repairs one row per turn, and counts a timer of ten minutes. */
const stamps: ActorKind = {
  kind: 'stamps',
  rowVersion: 1,
  command(turn) {
    for (const name of ['a', 'b']) turn.put([name], turn.nowMs);
    turn.setTimer('later', turn.nowMs + 10 * minuteMs);
    return turn.nowMs;
  },
  query: (view) => [['a', 'b'].some((name) => view.get<number>([name])! > view.nowMs), view.get(['fired']) ?? 0],
  timer: (turn) => turn.put(['fired'], (turn.get<number>(['fired']) ?? 0) + 1),
  repairTimes(turn, cursor) {
    turn.put([cursor ?? 'a'], Math.min(turn.get<number>([cursor ?? 'a'])!, turn.nowMs));
    return cursor === null ? 'b' : undefined;
  },
};

async function advance(world: EngineWorld, minutes: number): Promise<void> {
  for (let step = 0; step < 2 * minutes; step++) {
    await world.settle();
    world.clock.advance(minuteMs / 2);
  }
  await world.settle();
}

for (const restarts of [false, true]) {
  void test(`actors, rows and timers recover from a clock that was ahead${restarts ? ', after a restart' : ''}`, async () => {
    const disk = new MemoryDisk();
    let world = await engineWorld([stamps], { disk });
    const keys = Array.from({ length: 40 }, (_, i) => `k${i}`);
    const states = () => [...new Set(keys.map((key) => String(world.query('stamps', key, { kind: 'state' }))))];
    world.clock.jump(yearMs);
    for (const key of keys) world.ask('stamps', key, { kind: 'stamp' });
    await world.settle();
    world.clock.jump(-yearMs);
    assert.deepEqual(states(), ['true,0']);
    if (restarts) {
      world.tree.halt();
      world = await engineWorld([stamps], { disk, clock: new FakeClock() });
    }
    await advance(world, 9);
    assert.deepEqual(states(), ['false,0'], 'the rows are repaired');
    await advance(world, 3);
    assert.deepEqual(states(), ['false,1']);
    const asked = world.ask('stamps', 'k0', { kind: 'stamp' }, { id: { caller: 'later', seq: 1 } });
    await world.settle();
    assert.deepEqual(asked.outcome, { ok: true, answer: world.clock.nowMs() });
    assert.deepEqual([world.bugs, world.fatals], [[], []]);
  });
}

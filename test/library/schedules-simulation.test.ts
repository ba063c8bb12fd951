/** Schedules under faults: no occurrence runs twice or early, a schedule never ends by itself, and a cleared one never runs. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ActorError, defineActor, setSchedule } from '../../library/runtime.ts';
import { type SimulateOptions, type Simulation, simulate } from '../../library/testing.ts';
import { onlyInLongRun } from '../support/long-run.ts';

const periodMs = 2_000;
const job = defineActor({
  name: 'job',
  commands: {
    start(turn) {
      if (turn.get('startMs') === undefined) turn.put('startMs', turn.nowMs);
      setSchedule(turn, 'tick', { cron: '*/2 * * * * *', timeZone: 'Europe/Berlin' });
    },
    stop(turn) {
      turn.clearTimer('tick');
      return turn.get<number[]>('runs')?.length ?? 0;
    },
  },
  queries: { times: (view) => [view.get<number>('startMs')!, ...(view.get<number[]>('runs') ?? [])] },
  timer: (turn) => turn.put('runs', [...(turn.get<number[]>('runs') ?? []), turn.nowMs]),
});
const keys = ['a', 'b', 'c', 'd'];

const ask = (simulation: Simulation, key: string, command: 'start' | 'stop'): Promise<unknown> =>
  simulation
    .actor(job, key)
    .ask(command)
    .catch((error: ActorError) => (error.transient ? ask(simulation, key, command) : Promise.reject(error)));

const model: SimulateOptions<unknown> = {
  kinds: [job],
  async workload(simulation) {
    for (let round = 0; round < 4; round++) {
      await Promise.all(keys.map((key) => ask(simulation, key, 'start')));
      await simulation.sleep(simulation.random() * 5_000);
    }
    return await ask(simulation, 'a', 'stop');
  },
  async invariant({ actor }, runsAtStop) {
    for (const key of keys) {
      const periods = (await actor(job, key).query('times')).map((atMs) => Math.floor(atMs / periodMs));
      const steps = periods.slice(1).map((period, at) => period - periods[at]!);
      assert.ok(
        steps.every((step) => step >= 1),
        'a run without a new occurrence',
      );
      if (key === 'a') assert.equal(steps.length, runsAtStop);
      else assert.deepEqual(steps.slice(-10), Array(10).fill(1), 'an occurrence was missed without a fault');
    }
  },
};

void test('each occurrence runs at most once under faults, and exactly once after them', () =>
  simulate({ ...model, runs: 2 }));

void test('schedules hold in 100 seeds', onlyInLongRun, () => simulate({ ...model, runs: 100 }));

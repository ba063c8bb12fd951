/** The limits of effects under faults: the outside service never sees more than the limit, and every effect ends. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ActorError, defineActor, defineEffect, type EffectLimit } from '../../library/runtime.ts';
import { mockEffect, type SimulateOptions, simulate } from '../../library/testing.ts';
import { onlyInLongRun } from '../support/long-run.ts';

const timeoutMs = 1_500;
const keys = Array.from({ length: 8 }, (_, at) => `key-${at}`);
const callsPerKey = 3;

/** @param checked the bounds that the service asserts */
function model(limit: EffectLimit, checked: EffectLimit = limit): SimulateOptions<void> {
  const caller = defineActor({
    name: 'caller',
    effects: { call: defineEffect({ run: (): void => undefined, timeoutMs, backoffMs: 20, limit }) },
    commands: {
      start(turn) {
        for (let at = 0; at < callsPerKey; at++) turn.effect('call');
      },
    },
    results: { call: (turn) => turn.put('done', (turn.get<number>('done') ?? 0) + 1) },
    queries: { done: (view) => view.get<number>('done') },
  });

  return {
    kinds: [caller],
    async workload(simulation) {
      const { actor, nowMs, random, sleep } = simulation;
      const attempts: { startMs: number; endMs: number; signal: AbortSignal }[] = [];
      mockEffect(simulation, caller, 'call', async (_input, { signal }) => {
        // The service keeps working after its caller has crashed.
        const tookMs = random() * timeoutMs * 0.9;
        attempts.push({ startMs: nowMs(), endMs: nowMs() + tookMs - 1, signal });
        const running = attempts.filter((each) => each.endMs > nowMs() && !each.signal.aborted);
        const recent = attempts.filter((each) => each.startMs > nowMs() - 1_000);
        assert.ok(running.length <= (checked.running ?? Infinity), 'too many run');
        assert.ok(recent.length <= (checked.perSecond ?? Infinity), 'too many start');
        await sleep(tookMs);
      });

      const start = (key: string): Promise<void> =>
        actor(caller, key)
          .ask('start', undefined, { id: key })
          .catch((error: ActorError) => (error.transient ? start(key) : Promise.reject(error)));
      await Promise.all(keys.map(start));
      await sleep(15_000);
    },
    async invariant({ actor }) {
      for (const key of keys) assert.equal(await actor(caller, key).query('done'), callsPerKey);
    },
  };
}

for (const limit of [{ running: 2 }, { perSecond: 3 }, { running: 3, perSecond: 3 }]) {
  const name = `the limit ${JSON.stringify(limit)} holds`;
  void test(`${name} under faults`, () => simulate({ ...model(limit), runs: 2 }));
  void test(`${name} in 50 seeds`, onlyInLongRun, () => simulate({ ...model(limit), runs: 50 }));
}

void test('the model notices one permit too many', async () => {
  await assert.rejects(simulate({ ...model({ running: 3 }, { running: 2 }), runs: 1 }), /too many run/);
  await assert.rejects(simulate({ ...model({ perSecond: 4 }, { perSecond: 3 }), runs: 1 }), /too many start/);
});

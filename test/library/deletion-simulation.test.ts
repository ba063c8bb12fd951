/**
 * Compares actors that are filled and deleted under faults with a model. These must always hold:
 *
 * - An actor has all rows that were written since its last deletion, and nothing that a row, timer or effect from before it made.
 * - Every timer and effect since the last deletion has its outcome, and every effect runs, deleted or not.
 * - A repeated command changes nothing, and a list has exactly the actors that the model has.
 */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ActorError, listActors } from '../../library/runtime.ts';
import { mockEffect, simulate, type Simulation } from '../../library/testing.ts';
import { onlyInLongRun } from '../support/long-run.ts';
import { drawer, type Step } from './fixtures/drawer.ts';

type Counts = Record<string, number>;

const keys = ['a', 'b', 'c'];

async function untilAnswered<Answer>({ sleep }: Simulation, call: () => Promise<Answer>): Promise<Answer> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!(error as ActorError).transient) throw error;
      await sleep(100);
    }
  }
}

function drawStep({ random }: Simulation, tag: string): Step {
  const count = random() < 0.4 ? 300 : 3;
  const choice = random();
  if (choice < 0.3) return ['delete'];
  if (choice < 0.6) return ['rows', `rows ${tag}`, count];
  return choice < 0.8 ? ['timers', `timers ${tag}`, count, Math.floor(random() * 400)] : ['effect', `effect ${tag}`];
}

/** Returns the rows that the actor must have in the end. */
async function drive(simulation: Simulation, key: string, unrun: Set<string>): Promise<Counts> {
  const actor = simulation.actor(drawer, key);
  const sent: Step[][] = [];
  const send = (at: number) => untilAnswered(simulation, () => actor.ask('take', sent[at]!, { id: `${at}` }));
  let model: Counts = {};

  for (let at = 0; at < 12; at++) {
    sent.push([0, 1].map((part) => drawStep(simulation, `${key}.${at}.${part}`)));
    for (const step of sent[at]!) {
      if (step[0] === 'delete') model = {};
      else model[step[1]] = step[2] ?? 1;
      if (step[0] === 'effect') unrun.add(step[1]);
    }
    await send(at);
    await send(Math.floor(simulation.random() * at));

    const counts = await untilAnswered(simulation, () => actor.query('counts'));
    for (const tag of Object.keys(counts)) assert.ok(tag in model, `"${tag}" has outlived a deletion`);
    for (const tag of Object.keys(model)) if (tag.startsWith('rows')) assert.equal(counts[tag], model[tag], tag);
    await simulation.sleep(simulation.random() < 0.5 ? 1 : 300);
  }
  return model;
}

const check = (seed: number, runs: number): Promise<void> =>
  simulate({
    kinds: [drawer],
    seed,
    runs,
    async workload(simulation) {
      const unrun = new Set<string>();
      mockEffect(simulation, drawer, 'work', async (tag) => {
        await simulation.sleep(simulation.random() * 400);
        unrun.delete(tag);
        return tag;
      });
      return { unrun, models: await Promise.all(keys.map((key) => drive(simulation, key, unrun))) };
    },
    async invariant(simulation, { unrun, models }) {
      assert.deepEqual(await Promise.all(keys.map((key) => simulation.actor(drawer, key).query('counts'))), models);
      assert.deepEqual([...unrun], []);

      const existing = keys.filter((_key, at) => Object.keys(models[at]!).length > 0);
      assert.deepEqual(await Array.fromAsync(listActors(simulation, drawer)), existing);
    },
  });

void test('deleted actors match their model under faults', () => check(1, 4));

void test('deleted actors match their model under faults, on more seeds', onlyInLongRun, () => check(5, 60));

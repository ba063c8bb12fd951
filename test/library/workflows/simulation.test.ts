/** Workflows in `ringpost/testing`: the order of the manual, a run of random operations, and planted faults. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkout, stock } from '../../../docs/examples/checkout.ts';
import {
  ActorError,
  defineActor,
  defineEffect,
  defineWorkflow,
  deleteActor,
  listRuns,
  setSchedule,
  workflowRun,
} from '../../../library/runtime.ts';
import { mockEffect, type Simulation, simulate } from '../../../library/testing.ts';
import { onlyInLongRun } from '../../support/long-run.ts';
import { OrderLedger } from './order-ledger.ts';

async function retried<T>(call: () => Promise<T>, ...expected: string[]): Promise<T | undefined> {
  for (;;) {
    try {
      return await call();
    } catch (error: any) {
      if (expected.includes(error.code)) return undefined;
      if (!error.transient) throw error;
    }
  }
}

const items = 7;
const ids = Array.from({ length: 8 }, (_, at) => `order-${at}`);

async function placeOrder(simulation: Simulation, id: string) {
  const { random, sleep } = simulation;
  const run = workflowRun(simulation, checkout, id);
  const cents = random() < 0.1 ? 501 : 500;
  const soon = (): Promise<void> => sleep(random() ** 3 * 2_000);
  await soon();
  await Promise.all([1, 2].map(() => retried(() => run.start({ item: 'tea', cents, waitMs: 1_500 }))));

  const pack = () => retried(() => run.signal('packed', `parcel of ${id}`, { id: 'packed' }), 'runEnded');
  const cancel = () => retried(() => run.cancel());
  const actions = [random() < 0.8 && pack, random() < 0.4 && cancel, random() < 0.2 && cancel];
  await Promise.all(actions.map((act) => soon().then(async () => act && (await act()))));
  return { id, cents };
}

async function orders(runs: number, seed = 1) {
  const courses = new Set<string>();
  const traces: string[] = [];
  await simulate({
    kinds: [checkout, stock],
    seed,
    runs,
    onRun: ({ trace }) => traces.push(trace),
    async workload(simulation) {
      const ledger = new OrderLedger();
      for (const service of ['charge', 'refund', 'ship'] as const) {
        mockEffect(simulation, checkout, service, async (input: unknown, { actorKey, idempotencyKey }) => {
          const answer = ledger.serve(service, actorKey, input, idempotencyKey);
          await simulation.sleep(simulation.random() * 200);
          if (simulation.random() < 0.1) throw new Error('connection reset');
          if (answer === null) throw new ActorError('declined', 'Declined.');
          return answer;
        });
      }
      await retried(() => simulation.actor(stock, 'tea').ask('add', items, { id: 'delivery' }));
      return { ledger, placed: await Promise.all(ids.map((id) => placeOrder(simulation, id))) };
    },
    async invariant(simulation, { ledger, placed }) {
      let shipped = 0;
      for (const { id, cents } of placed) {
        const state = (await workflowRun(simulation, checkout, id).state())!;
        courses.add(ledger.check(state, cents));
        if (state.status === 'completed') shipped++;
      }
      const completed = await Array.fromAsync(listRuns(simulation, checkout, { status: 'completed' }));
      assert.equal(completed.length, shipped);
      assert.equal(await simulation.actor(stock, 'tea').query('left'), items - shipped);
    },
  });
  return { courses, traces };
}

void test('each order is charged once, and shipped or refunded once, and a seed replays', async () => {
  const { courses, traces } = await orders(6);
  for (const course of ['completed', 'refunded', 'failed notPacked']) assert.ok(courses.has(course), course);
  assert.deepEqual((await orders(1, 3)).traces, [traces[2]]);
});

void test('the same holds in 1,000 seeds', onlyInLongRun, async () => {
  assert.equal((await orders(1_000)).courses.size, 6);
});

/** Takes numbered signals beside racing steps, and continues after every few. Its result shows each signal that it took. */
const collector = defineWorkflow({
  name: 'collector',
  steps: { echo: defineEffect({ timeoutMs: 500, backoffMs: 20, run: (text: string) => text }) },
  signals: ['number', 'end'],
  async run(flow, taken: number[]): Promise<number[]> {
    while (flow.historyLength < 12) {
      const { name, value } = await flow.waitForSignal<number>(['number', 'end']);
      if (name === 'end') return taken;

      taken.push(value);
      const first = await Promise.race([flow.step('echo', 'a'), flow.step('echo', 'b'), flow.sleep(50)]);
      await flow.step('echo', `${first ?? 'the timer'} came first`);
    }
    return await flow.continueWith(taken);
  },
});

const collect = (runs: number): Promise<void> =>
  simulate({
    kinds: [collector],
    runs,
    async workload(simulation) {
      mockEffect(simulation, collector, 'echo', (text) => simulation.sleep(simulation.random() * 100).then(() => text));
      const run = workflowRun(simulation, collector, 'a');
      const numbers = Array.from({ length: 12 }, (_, at) => at);
      await retried(() => run.start([]));
      for (const number of numbers) {
        await retried(() => run.signal('number', number, { id: String(number) }));
        await simulation.sleep(simulation.random() * 300);
      }
      await retried(() => run.signal('end', undefined, { id: 'end' }));
      assert.deepEqual(await run.result(), numbers);
    },
    invariant: () => true,
  });

void test('races replay alike, and no signal is lost or reordered when a run continues', () => collect(3));

void test('the same holds in 100 seeds', onlyInLongRun, () => collect(100));

void test('a schedule starts runs until its actor deletes itself, and their steps keep a limit', async () => {
  const report = defineWorkflow({
    name: 'report',
    steps: { render: defineEffect({ timeoutMs: 3_000, limit: { running: 1 }, run: (page: number) => page }) },
    run: (flow, pages: number[]) => Promise.all(pages.map((page) => flow.step('render', page))),
  });
  const planner = defineActor({
    name: 'planner',
    commands: { plan: (turn) => setSchedule(turn, 'reports', { cron: '* * * * * *' }) },
    timer(turn) {
      const count = (turn.get<number>('count') ?? 0) + 1;
      turn.put('count', count);
      turn.tell(report, `report-${count}`, 'start', [1, 2]);
      if (count === 3) deleteActor(turn);
    },
  });

  await simulate({
    kinds: [report, planner],
    faults: [],
    runs: 1,
    async workload(simulation) {
      let running = 0;
      mockEffect(simulation, report, 'render', async (page) => {
        assert.equal(++running, 1);
        await simulation.sleep(700);
        running--;
        return page;
      });
      await simulation.actor(planner, 'a').ask('plan');
    },
    async invariant(simulation) {
      const runs = await Array.fromAsync(listRuns(simulation, report), ({ id, status }) => `${id} ${status}`);
      assert.deepEqual(runs, ['report-1 completed', 'report-2 completed', 'report-3 completed']);
    },
  });
});

void test('a function that depends on a variable outside its history is caught without any fault', async () => {
  let executions = 0;
  const unsteady = defineWorkflow({
    name: 'unsteady',
    steps: { log: defineEffect({ run: (_line: string) => null }) },
    async run(flow) {
      const stamp = ++executions;
      for (let line = 0; line < 20; line++) await flow.step('log', `${stamp} ${line}`);
    },
  });
  const workload = async (simulation: Simulation) => {
    mockEffect(simulation, unsteady, 'log', () => null);
    await workflowRun(simulation, unsteady, 'a').start(undefined);
  };

  await assert.rejects(
    simulate({ kinds: [unsteady], nodes: 1, faults: [], runs: 1, workload, invariant: () => true }),
    (error: any) => error.cause.code === 'historyMismatch',
  );
});

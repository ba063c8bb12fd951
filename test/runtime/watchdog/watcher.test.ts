/** The watcher's verdict on a turn, from scripted readings. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slot, verdict } from '../../../runtime/watchdog/shared-state.ts';
import { followTurn } from '../../../runtime/watchdog/watcher.ts';

/** Follows a turn that ends after 1,000 checks and may use 10 s. Returns the verdict, or null. */
async function verdictOn(cpuMsAt: (check: number) => number, heapShareAt = (_check: number) => 0.1) {
  const state = new Int32Array(3);
  state[slot.turn] = 7;
  state[slot.limitMs] = 10_000;
  let checks = 0;
  let found: number | null = null;
  const core = {
    state,
    async wait() {
      if (++checks === 1_000) state[slot.turn] = 8;
    },
    cpuMs: () => cpuMsAt(checks),
    heapShare: async () => heapShareAt(checks),
    interrupt: async (_turn: number, reason: number) => void (found = reason),
  };
  await followTurn(core, 7);
  return found;
}

void test('a turn that uses up its CPU time or most of the free heap is interrupted', async () => {
  const filling = (check: number): number => 0.1 + check / 100;
  assert.equal(await verdictOn((check) => 50 * check), verdict.time);
  assert.equal(await verdictOn((check) => check, filling), verdict.memory);
});

void test('a turn that is blocked, starved or suspended, or that meets a full heap, is not', async () => {
  const starved = (check: number): number => 5 * check;
  const suspended = (check: number): number => (check < 10 ? 0 : 3_600_000);
  const full = (): number => 0.95;
  for (const cpuMsAt of [() => 0, () => Number.NaN, starved, suspended]) assert.equal(await verdictOn(cpuMsAt), null);
  assert.equal(await verdictOn(starved, full), null);
});

/** Waits for conditions that no event or promise announces. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { systemClock } from '../../runtime/base/clock.ts';
import type { FakeClock } from './fake-clock.ts';

/** Generous, because it only ends a test that would otherwise hang. */
const waitMsMax = 120_000;
/** Most conditions hold within a few turns. After these, the wait stops spinning and leaves the CPU to others. */
const spinningTurnsMax = 2_000;

/**
 * Resolves once the condition holds. The limit is in time, because no number of loop turns is sure to outlast a timer or a thread.
 * @throws {Error} when the condition does not hold within two minutes
 */
export async function until(isSo: () => boolean | Promise<boolean>, what = isSo.toString()): Promise<void> {
  const deadlineMs = systemClock.monotonicMs() + waitMsMax;
  for (let turns = 0; ; turns++) {
    const result = isSo();
    // A plain boolean is not awaited: some tests depend on the order of microtasks after the check.
    if (result instanceof Promise ? await result : result) return;
    if (systemClock.monotonicMs() > deadlineMs) throw new Error(`Timed out waiting for ${what}`);
    if (turns < spinningTurnsMax) await nextTurn();
    else await new Promise<void>((resolve) => void systemClock.after(1, resolve));
  }
}

/** Lets the loop go round, for what must not happen meanwhile. */
export async function loopTurns(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++) await nextTurn();
}

/** Time goes on, `stepMs` a turn of the loop, until `awaited` has settled. */
export async function passing<Value>(clock: FakeClock, awaited: Promise<Value>, stepMs = 1): Promise<Value> {
  const state = { isSettled: false };
  const settled = awaited.finally(() => {
    state.isSettled = true;
  });
  // Whoever awaits `settled` hears of a failure.
  settled.catch(() => undefined);
  while (!state.isSettled) {
    clock.advance(stepMs);
    await nextTurn();
  }
  return settled;
}

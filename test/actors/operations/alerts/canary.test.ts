import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Canary } from '../../../../actors/operations/alerts/canary.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

void test('the canary repeats a failed round soon, and pauses while the node is drained', async () => {
  const clock = new FakeClock();
  const rounds: number[] = [];
  let error: string | null = null;
  const probe = async (_node: string, round: number): Promise<string | null> => {
    rounds.push(round);
    return error;
  };
  const canary = new Canary({ clock, everyMs: () => 300_000, probe });
  const stateAfter = async (ms: number, isDrained = false): Promise<string> => {
    clock.advance(ms);
    canary.check('n1', isDrained);
    await Promise.resolve();
    return canary.check('n1', isDrained).state;
  };
  assert.equal(await stateAfter(0), 'ok');
  error = 'refused';
  assert.equal(await stateAfter(30_000), 'ok');
  assert.equal(await stateAfter(270_000), 'failed');
  assert.equal(await stateAfter(30_000, true), 'off');
  assert.equal(await stateAfter(0), 'failed');
  error = null;
  assert.equal(await stateAfter(30_000), 'ok');
  assert.deepEqual(rounds, [1, 2, 3, 3]);
});

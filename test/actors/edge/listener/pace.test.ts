/** Who is cut off for sending a mail too slowly. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { watchPace } from '../../../../actors/edge/listener/pace.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

void test('a client is not blamed for the time in which this machine stood still', () => {
  let stoodStillMs = 0;
  class SleepyClock extends FakeClock {
    override monotonicMs(): number {
      return super.monotonicMs() + stoodStillMs;
    }
  }
  const clock = new SleepyClock();
  let cuts = 0;
  watchPace(clock, () => cuts++);
  stoodStillMs = 60_000;
  clock.advance(20_000);
  assert.equal(cuts, 0);
  clock.advance(20_000);
  clock.advance(20_000);
  assert.equal(cuts, 0, 'a phone may be in a tunnel');
  clock.advance(20_000);
  assert.equal(cuts, 1, 'from then on it is the client');
});

/** When the groups whose entries were held back may send again. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CatchUpThrottle } from '../../../cluster/replication/wire/catch-up-throttle.ts';
import { mebibyte } from '../../../runtime/config/fields.ts';
import { FakeClock } from '../../support/fake-clock.ts';

void test('new entries are sent as soon as the link has room for them, and old ones when it is nearly empty', () => {
  const clock = new FakeClock();
  let underWayMib = 33;
  const resumed: unknown[] = [];
  const throttle = new CatchUpThrottle({
    outgoing: { bytesUnderWay: () => underWayMib * mebibyte },
    clock,
    event: (act) => act(),
    sendAgain: (group) => void resumed.push(group),
  });
  const resumedAt = (mib: number): unknown[] => {
    underWayMib = mib;
    clock.advance(1_000);
    return resumed.splice(0);
  };
  assert.deepEqual([throttle.mustWait('old', 'n2', true), throttle.mustWait('new', 'n2', false)], [true, true]);
  assert.deepEqual([33, 20, 20, 1, 1].map(resumedAt), [[], ['new'], [], ['old'], []]);
});

void test('old entries wait until their batches are loaded, and are then sent even if some were evicted again', () => {
  const loads: (() => void)[] = [];
  let resumed = 0;
  const throttle = new CatchUpThrottle({
    tree: { warm: (_rows, done) => void loads.push(done) },
    clock: new FakeClock(),
    event: (act) => act(),
    sendAgain: () => void resumed++,
  });
  const mustLoad = (): boolean => throttle.mustLoad({ shard: 1, entry: () => ({ batch: 7 }) }, 'n2', [{ index: 1 }]);
  assert.deepEqual([mustLoad(), mustLoad()], [true, true]);
  for (const done of loads) done();
  assert.deepEqual([mustLoad(), resumed], [false, 1]);
});

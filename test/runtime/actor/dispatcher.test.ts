/** How many commands share one slice, and so one frame and one disk sync. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Dispatcher, sliceCommandsMin, sliceMsMax } from '../../../runtime/actor/dispatcher.ts';
import { FakeClock } from '../../support/fake-clock.ts';

/** Returns the number of commands in the first slice, when 1,000 are waiting and each takes `commandMs`. */
function firstSlice(commandMs) {
  const clock = new FakeClock();
  const slices = [];
  let ran = 0;
  const endTurn = () => slices.push(ran);
  const dispatcher = new Dispatcher({ clock, mayRun: () => true, notices: [], endTurn, fatal: assert.fail });
  const command = () => {
    ran++;
    clock.advance(commandMs);
  };
  dispatcher.makeReady({ isReady: false, backlog: Array.from({ length: 1_000 }, () => command) });
  clock.runSoon();
  assert.equal(slices.length, 1);
  return slices[0];
}

void test('fast commands run for a millisecond', () => {
  assert.equal(firstSlice(1 / 128), 129);
});

void test('on a slow CPU a slice still has enough commands to share a commit', () => {
  assert.equal(firstSlice(0.25), sliceCommandsMin);
});

void test('slow commands do not delay heartbeats for long', () => {
  assert.equal(firstSlice(2), sliceMsMax / 2 + 1);
});

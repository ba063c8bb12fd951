import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkedClock, timeRangeOf } from '../../../runtime/base/clock.ts';
import { dayMs, hourMs, minuteMs } from '../../../runtime/base/durations.ts';
import { TimeKeeper } from '../../../runtime/node/time-keeper.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const yearMs = 365 * dayMs;
const startMs = 1_800_000_000_000;

/** All times are relative to the true time, which is also the saved one. */
function node(aheadMs = 0, peers: number[] = []) {
  const machine = new FakeClock(startMs + aheadMs);
  const clock = checkedClock(machine);
  const relative = (atMs: number) => atMs - startMs - machine.monotonicMs();
  const saved: number[] = [];
  const peerOffsets = () => peers.map((each) => startMs + each);
  const keeper = new TimeKeeper({ clock, savedMs: startMs, save: (atMs) => saved.push(relative(atMs)), peerOffsets });
  const range = () => {
    const { earliestMs, nowMs, latestMs } = timeRangeOf(clock);
    return [earliestMs, nowMs, latestMs].map(relative);
  };
  return { machine, keeper, saved, peers, range };
}

void test('a jump is unconfirmed from its first instant, is never saved, and ends when the clock is right again', () => {
  const { machine, keeper, saved, range } = node();
  machine.jump(yearMs);
  assert.deepEqual(range(), [0, yearMs, yearMs]);
  machine.advance(2 * hourMs);
  assert.deepEqual([keeper.jump?.byMs, [...new Set(saved)]], [yearMs, [0]]);
  machine.jump(-2 * yearMs);
  assert.deepEqual(range(), [-yearMs, -yearMs, 0]);
  machine.jump(yearMs);
  machine.advance(1_000);
  assert.deepEqual([keeper.jump, range()], [null, [0, 0, 0]]);
});

void test('a short stop needs no confirmation, a week is accepted after an hour, and a year after a day', () => {
  assert.equal(node(20 * minuteMs).keeper.jump, null);
  for (const [byMs, waitMs] of [
    [7 * dayMs, hourMs],
    [yearMs, dayMs],
    [-hourMs, dayMs],
  ] as const) {
    const { machine, keeper, range, saved } = node(byMs);
    machine.advance(waitMs - 1_000);
    assert.deepEqual(keeper.jump, { byMs, acceptedInMs: 1_000 });
    machine.advance(1_000);
    assert.deepEqual([...range(), saved.at(-1)], [byMs, byMs, byMs, byMs]);
  }
});

void test('a further jump starts the wait again, and an operator ends it', () => {
  const { machine, keeper, range } = node(dayMs);
  machine.advance(50 * minuteMs);
  machine.jump(dayMs);
  machine.advance(50 * minuteMs);
  assert.equal(keeper.confirm()?.byMs, 2 * dayMs);
  assert.deepEqual([range()[0], keeper.confirm()], [2 * dayMs, null]);
});

void test('a peer with the same time confirms it', () => {
  const { machine, peers, range } = node(7 * dayMs, [yearMs]);
  assert.equal(range()[0], 0);
  peers.push(7 * dayMs + 100);
  machine.advance(1_000);
  assert.equal(range()[0], 7 * dayMs);
});

void test('the one wrong clock of three is never used, also after a peer has failed', () => {
  for (const byMs of [yearMs, -yearMs]) {
    const { machine, peers, range } = node(0, [0, 0]);
    machine.jump(byMs);
    assert.deepEqual(range(), [0, 0, 0]);
    peers.pop();
    machine.advance(minuteMs);
    assert.deepEqual(range(), [0, 0, 0]);
    assert.deepEqual(node(0, [byMs]).range(), [0, 0, 0]);
    assert.deepEqual(node(byMs, [0, 0]).range(), [0, 0, 0]);
  }
});

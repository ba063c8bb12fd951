import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ChainPacer, windowTurns } from '../../../runtime/actor/chain-pacer.ts';
import { OutputGate } from '../../../runtime/actor/gate.ts';
import { logIndex } from '../../../runtime/base/ids.ts';
import { FakeClock } from '../../support/fake-clock.ts';

interface Conditions {
  readonly roundTripMs: number;
  /** The time for which each turn occupies the link. */
  readonly transferMs?: number;
  readonly isContended?: boolean;
  readonly isBehind?: boolean;
  readonly hasRoom?: boolean;
}

/** Returns the highest number of uncommitted turns in a chain of 200. */
function deepest({
  roundTripMs,
  transferMs = 0,
  isContended = false,
  isBehind = false,
  hasRoom = true,
}: Conditions): number {
  const clock = new FakeClock();
  const gate = new OutputGate(logIndex(0));
  const log = { noteBulkTurn: () => isBehind };
  const pacer = new ChainPacer({ clock, gate, log, hasRoom: () => hasRoom, isContended: () => isContended });
  const chain = { turns: 0, committed: 0, depth: 0, linkFreeMs: 0 };
  const turn = (): void => {
    const index = logIndex(++chain.turns);
    chain.depth = Math.max(chain.depth, index - chain.committed);
    chain.linkFreeMs = Math.max(chain.linkFreeMs, clock.monotonicMs()) + transferMs;
    clock.after(chain.linkFreeMs - clock.monotonicMs() + roundTripMs, () =>
      gate.committed(logIndex(++chain.committed)),
    );
    if (index < 200) pacer.schedule(index, turn);
  };

  turn();
  for (let ms = 0; ms < 60_000 && chain.committed < 200; ms++) {
    clock.runSoon();
    clock.advance(1);
  }
  assert.deepEqual([chain.turns, chain.committed, clock.alarms], [200, 200, 0]);
  return chain.depth;
}

void test('a chain fills a long round trip, up to its limit', () => {
  assert.equal(deepest({ roundTripMs: 80 }), windowTurns.max);
});

void test('a chain builds no queue on a slow link', () => {
  assert.ok(deepest({ roundTripMs: 80, transferMs: 100 }) <= 4);
});

void test('beside other commands, a chain waits for a fast commit, but not for a distant one', () => {
  assert.equal(deepest({ roundTripMs: 4, isContended: true }), 1);
  assert.ok(deepest({ roundTripMs: 80, isContended: true }) >= 7);
});

void test('a chain slows down while checkpoints are behind', () => {
  assert.equal(deepest({ roundTripMs: 20, isBehind: true }), 1);
});

void test('a chain waits for each commit while the node has many uncommitted bytes', () => {
  assert.equal(deepest({ roundTripMs: 80, hasRoom: false }), 1);
});

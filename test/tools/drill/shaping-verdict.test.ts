// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { providerLimits } from '../../../drill/shaping/provider.ts';
import type { Arrival } from '../../../drill/shaping/traffic.ts';
import { judgeShaping } from '../../../drill/shaping/verdict.ts';

const intervalMs = 60_000 / providerLimits.perMinute;
const even = Array.from(
  { length: 400 },
  (_, i): Arrival => ({ to: `u${i}@a.example`, atMs: i * intervalMs, connections: 1 }),
);
const expected = even.map(({ to }) => to);

const faultsOf = (arrivals: readonly Arrival[], slowestMs = 100, slowdown = { isKept: true, isLifted: true }): number =>
  judgeShaping(1, { backlog: 9, probes: 1, slowestMs }, { expected, arrivals, killedAtMs: 1_000, slowdown }).faults
    .length;

void test('the shaping drill fails on a lost message, an exceeded limit, or a slow transactional message', () => {
  assert.equal(faultsOf(even), 0);
  assert.equal(faultsOf(even.slice(1)), 1);
  assert.equal(faultsOf(even.map((each) => ({ ...each, atMs: each.atMs * 0.75 }))), 1);
  assert.equal(faultsOf(even.with(7, { ...even[7]!, connections: providerLimits.concurrency + 1 })), 1);
  assert.equal(faultsOf(even, 2_001), 1);
  assert.equal(faultsOf(even, 100, { isKept: false, isLifted: false }), 2);
});

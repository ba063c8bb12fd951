import assert from 'node:assert/strict';
import { test } from 'node:test';
import { largeStoreReport, type StepResult } from '../../../bench/large-store/report.ts';

const run = { store: 'mixed', scale: 1, readLimit: 0, version: 'new', isBaseline: false };
const costs = { seconds: 1, cpuSeconds: 1, readBytes: 0, faults: 0, coreFaults: 0, peakMib: 100 };

const joined = (seconds: number, more: Partial<StepResult> = {}): StepResult => ({
  ...run,
  step: 'join',
  measured: { ...costs, seconds },
  ...more,
});

const holds = (...results: StepResult[]): boolean[] =>
  largeStoreReport(results).verdicts.map((verdict) => verdict.holds);

void test('large-store compares a store with the smaller one of the same checkout and read limit', () => {
  const smaller = [joined(100, { isBaseline: true }), joined(100, { readLimit: 500 }), joined(10)];
  assert.deepEqual(holds(...smaller, joined(119, { scale: 10 })), [true, true]);
  assert.deepEqual(holds(...smaller, joined(121, { scale: 10 })), [true, false]);

  const { heads, rows } = largeStoreReport(smaller).tables[0]!;
  assert.deepEqual(
    rows.map((row) => row[heads.indexOf('speed-up')]),
    [Number.NaN, 10],
  );
});

void test('large-store reports a failed step and an election as missed', () => {
  assert.deepEqual(holds({ ...run, step: 'join', error: 'OOM kills: 1' }), [false, false]);
  assert.deepEqual(holds({ ...run, step: 'elections', measured: { ...costs, elections: 1 } }), [true, false]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clientsReport } from '../../../bench/scenarios/everyday.ts';

void test('everyday divides the medians of this checkout by those of the others, and judges one node', () => {
  const sides = [
    { label: 'dovecot', timesMs: { open: [80], move: [10] } },
    { label: 'old', timesMs: { open: [10], move: [320] } },
    { label: 'new', timesMs: { open: [10], move: [900, 80, 70] } },
  ];
  const { tables, verdicts } = clientsReport(sides, 1, 0);
  assert.deepEqual(tables[0]!.rows[1], ['move', 10, 320, 80, 8, 0.25]);
  assert.partialDeepStrictEqual(verdicts, [{ holds: true }, { holds: false }]);
  assert.deepEqual(clientsReport(sides, 3, 80).verdicts, []);
});

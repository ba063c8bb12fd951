/** The parts of `cost` that need no nodes. */
// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { zstdCompressSync } from 'node:zlib';
import { RealisticMail } from '../../../bench/load/realistic-mail.ts';
import { comparisonTable, mean } from '../../../bench/measure/comparison.ts';
import { cpuByThread } from '../../../bench/measure/thread-cpu.ts';

void test('realistic mail: has its exact size and valid lines, and compresses to about a third', () => {
  const message = new RealisticMail(10_240, 'a@load.example', 'Thu, 1 Jan 2026 12:00:00 +0000').message();
  const sizes = Array.from({ length: 100 }, () => {
    message.next('<b@bench.example>');
    const text = message.bytes.toString('latin1');
    assert.equal(text.indexOf('\r\n.\r\n'), 10_240 - 2);
    assert.doesNotMatch(text, /\r[^\n]|[^\r]\n/);
    return zstdCompressSync(message.bytes).length;
  });
  assert.equal(Math.round(10_240 / mean(sizes)), 3);
});

void test('CPU by thread: counts threads that started or exited between the snapshots', () => {
  const thread = (id: string, name: string, cpuMs: number) => [id, { name, cpuMs }] as const;
  const before = { totalMs: 30, threads: new Map([thread('1', 'core', 10), thread('2', 'smtp', 20)]) };
  const after = { totalMs: 100, threads: new Map([thread('1', 'core', 50), thread('3', 'smtp', 5)]) };
  assert.deepEqual(cpuByThread(before, after), { core: 40, smtp: 5, exited: 25 });
});

void test('comparison: divides by the baseline round by round, and shows the spread without one', () => {
  const [baseline, current] = [{ cpu: [100, 300] }, { cpu: [90, 210] }];
  assert.deepEqual(comparisonTable('', ['a', 'b'], [baseline, current], mean).rows, [
    ['cpu', 200, 150, 0.75, 0.7, 0.9],
  ]);
  assert.deepEqual(comparisonTable('', ['b'], [current], mean).rows, [['cpu', 150, 80]]);
});

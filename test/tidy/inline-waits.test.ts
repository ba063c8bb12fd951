import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { inlineWaits } from './inline-waits.ts';
import { plant } from './plant.ts';

void test('rule: an inline sleep, back-off or deadline is found, but no plain timer or power of two', () => {
  const source = [
    'await new Promise<void>((wake) => void this.#clock.after(pollMs, wake));',
    'const waitMs = retryMs.first * 2 ** failures;',
    'delayMs = Math.min(2 * delayMs, delayMsMax);',
    'const cancel = clock.after(msMax, () => late.resolve(null));',
    'await Promise.race([work, late.promise]).finally(cancel);',
    'clock.after(2 * pollMs, () => read(2 ** bits));',
  ];
  deepEqual(plant(inlineWaits, { 'runtime/a.ts': source.join('\n') }), [
    'runtime/a.ts:1 has its own sleep',
    'runtime/a.ts:2 has its own back-off',
    'runtime/a.ts:3 has its own back-off',
    'runtime/a.ts:4 has its own deadline',
  ]);
});

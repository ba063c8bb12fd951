/** The watchdog in real processes. `test/sim/poison/` covers the counting of attempts in a cluster. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { onlyInLongRun } from '../../support/long-run.ts';
import { tempDir } from '../../support/process-place.ts';

function runChild(data: string, ways: readonly string[], flags: readonly string[] = []) {
  const words = [...flags, join(import.meta.dirname, 'watchdog.child.ts'), data, ...ways];
  return spawnSync(process.execPath, words, { encoding: 'utf8', timeout: 300_000, killSignal: 'SIGKILL' });
}

const outcomesOf = (output: string): string[] => output.match(/(?<=^=> ).*/gm) ?? [];
const failed = (way: string): string => `${way}: turnInterrupted, transient: false, row: null`;

void test('a handler that loops or exits is interrupted and named, and one that is only blocked is not', (t) => {
  const ways = ['loop', 'polling', 'regex', 'exit', 'abort'];
  const { status, stdout } = runChild(tempDir(t), [...ways, 'blocked']);

  assert.deepEqual(outcomesOf(stdout), [...ways.map(failed), 'blocked: ok, row: blocked']);
  assert.match(stdout, /^command plan of loan loan-4711: the handler did not return.*\n +at loop \(.*child\.ts:\d+/m);
  assert.equal(status, 0);
});

void test('so is one that catches, yields, reads or fills the heap', onlyInLongRun, (t) => {
  const ways = ['catching', 'generator', 'reading'];
  assert.deepEqual(outcomesOf(runChild(tempDir(t), ways).stdout), ways.map(failed));

  const { stdout } = runChild(tempDir(t), ['memory'], ['--max-old-space-size=400']);
  assert.deepEqual(outcomesOf(stdout), [failed('memory')]);
  assert.match(stdout, /about to exhaust the memory/);
});

for (const [way, starts, options] of [
  ['boundExit', 5, {}],
  ['suddenMemory', 5, onlyInLongRun],
  ['spread', 4, onlyInLongRun],
] as const) {
  void test(`a notice that ends the process becomes a dead letter across restarts: ${way}`, options, (t) => {
    const data = tempDir(t);
    let output = '';
    let status: number | null = null;
    for (let start = 0; start < starts && status !== 0; start++) {
      const child = runChild(data, [`notice:${way}`], ['--max-old-space-size=64']);
      output += child.stdout;
      ({ status } = child);
    }

    assert.equal(status, 0);
    assert.match(output, /^notice plan of loan loan-4711: the /m);
    assert.match(output, /became a dead letter/);
  });
}

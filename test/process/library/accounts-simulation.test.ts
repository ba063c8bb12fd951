/** Runs the simulation example as it is, and with bugs that only faults reveal. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Edit } from '../../sim/mutants/mutants.ts';
import { planted } from '../../sim/mutants/plant.ts';
import { isLongRun, onlyInLongRun } from '../../support/long-run.ts';

const root = join(import.meta.dirname, '../../..');
const [actors, simulation] = ['accounts.ts', 'accounts-simulation.ts'];
const noFaults: Edit = { file: simulation, find: 'kinds: [account],', put: 'kinds: [account], faults: [],' };

const bugs: Readonly<Record<string, readonly Edit[]>> = {
  'a retry without an ID': [{ file: simulation, find: "'transfer', transfer, options", put: "'transfer', transfer" }],
  'scheduled transfers that are kept in memory': [
    { file: actors, find: 'export const account', put: 'const scheduled = new Map();\nexport const account' },
    { file: actors, find: "turn.put(['scheduled', id], transfer)", put: 'scheduled.set(id, transfer)' },
    { file: actors, find: "turn.get<Transfer>(['scheduled', id])", put: 'scheduled.get(id)' },
    { file: actors, find: "turn.delete(['scheduled', id])", put: 'scheduled.delete(id)' },
  ],
};

/** Runs an edited copy of the example in a new process. Returns the seeds that passed, and the report of a failure. */
function runExample(edits: readonly Edit[], seed: number, runs: number) {
  const cwd = mkdtempSync(join(tmpdir(), 'ringpost-simulation-'));
  try {
    mkdirSync(join(cwd, 'node_modules'));
    symlinkSync(root, join(cwd, 'node_modules/ringpost'));
    for (const name of [actors, simulation]) {
      const source = readFileSync(join(root, 'docs/examples', name), 'utf8');
      writeFileSync(join(cwd, name), edits.filter(({ file }) => file === name).reduce(planted, source));
    }
    const { status, stdout, stderr } = spawnSync(process.execPath, [simulation, `${seed}`, `${runs}`], {
      cwd,
      encoding: 'utf8',
      timeout: 600_000,
    });
    return { passed: stdout.split('passed').length - 1, failure: status === 0 ? null : stderr.replaceAll(cwd, '') };
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

void test('the correct example passes', () => {
  const runs = isLongRun ? 100 : 3;
  assert.deepEqual(runExample([], 1, runs), { passed: runs, failure: null });
});

for (const [i, [name, edits]] of Object.entries(bugs).entries()) {
  void test(`the simulation finds ${name}, and the seed replays the failure`, i === 0 ? {} : onlyInLongRun, () => {
    const { passed, failure } = runExample(edits, 1, 100);
    const seed = passed + 1;
    assert.match(String(failure), new RegExp(`cents instead of .*seed: ${seed}, runs: 1.*trace: '\\w{16}'`, 's'));
    assert.deepEqual(runExample(edits, seed, 1), { passed: 0, failure });
    assert.deepEqual(runExample([...edits, noFaults], seed, 1), { passed: 1, failure: null });
  });
}

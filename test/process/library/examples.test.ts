/** The example programs of the manual, run as a user runs them. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryRoot } from '../../../drill/harness/child.ts';
import { tempDir } from '../../support/process-place.ts';

const run = (name: string, cwd: string) =>
  execFileSync(process.execPath, [join(repositoryRoot, 'docs/examples', name)], {
    cwd,
    encoding: 'utf8',
    timeout: 120_000,
  });

void test('the counter keeps its value between runs, and its process ends', (t) => {
  const directory = tempDir(t);
  assert.equal(run('counter.ts', directory), 'visits: 1\n');
  assert.equal(run('counter.ts', directory), 'visits: 2\n');
});

void test('the transfers arrive, and a second run moves no money', (t) => {
  const directory = tempDir(t);
  assert.match(run('transfers.ts', directory), /savings: 4000\nchecking: 6000\n$/);
  assert.equal(run('transfers.ts', directory), 'savings: 4000\nchecking: 6000\n');
});

void test('the guide shows the counter that runs', () => {
  const code = readFileSync(join(repositoryRoot, 'docs/examples/counter.ts'), 'utf8');
  const guide = readFileSync(join(repositoryRoot, 'docs/applications/runtime.md'), 'utf8');
  assert.ok(guide.includes(code.slice(code.indexOf('import')).replace('ringpost/runtime', 'ringpost-runtime')));
});

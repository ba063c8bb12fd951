/** The hook that strips types below node_modules, and its cache. */
import assert from 'node:assert/strict';
import { chmodSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { tempDir } from '../../support/process-place.ts';
import { type Ending, tree } from './launch.ts';
import { run } from './round-trip.ts';

const printing = (text: string): string => `const text: string = '${text}'; console.log(text);`;
const printed = (text: string): Ending => ({ code: 0, signal: null, out: `${text}\n`, errors: '' });
const entriesIn = (cwd: string): string[] => globSync('stripped-*/*', { cwd }).map((path) => join(cwd, path));

function installedTree(t: TestContext, files: Readonly<Record<string, string>> = {}) {
  const command = tree(t, 'node_modules/ringpost', { 'app/main.ts': printing('one'), ...files });
  const start = (env: NodeJS.ProcessEnv = {}): Promise<Ending> =>
    run({ command: [process.execPath, command], options: { env } }, []);
  return { home: dirname(dirname(command)), start };
}

void test('strip types: a changed source is stripped again', async (t) => {
  const { home, start } = installedTree(t);
  assert.deepEqual(await start(), printed('one'));
  writeFileSync(join(home, 'app/main.ts'), printing('two'));
  assert.deepEqual(await start(), printed('two'));
});

void test('strip types: a damaged cache entry is replaced', async (t) => {
  const { home, start } = installedTree(t);
  await start();
  const cache = join(home, 'node_modules/.cache/ringpost');
  const entry = entriesIn(cache).find((path) => readFileSync(path).includes('one')) ?? assert.fail('nothing is cached');
  const intact = readFileSync(entry);
  for (const damaged of [Buffer.alloc(0), Buffer.alloc(intact.length), intact.subarray(0, 24)]) {
    writeFileSync(entry, damaged);
    assert.deepEqual(await start(), printed('one'));
    assert.deepEqual(readFileSync(entry), intact);
  }
});

void test("strip types: a read-only package uses the user's cache, unless others can write to it", async (t) => {
  // A file in place of the directory makes it unwritable for root too.
  const { start } = installedTree(t, { 'node_modules/.cache': '' });
  for (const [mode, isUsed] of [
    [0o700, true],
    [0o777, false],
  ] as const) {
    const home = tempDir(t);
    mkdirSync(join(home, '.cache'));
    chmodSync(join(home, '.cache'), mode);
    assert.deepEqual(await start({ HOME: home }), printed('one'));
    assert.equal(entriesIn(join(home, '.cache/ringpost')).length > 0, isUsed);
  }
  assert.deepEqual(await start({ HOME: join(tempDir(t), 'missing') }), printed('one'));
});

void test('strip types: a syntax error names its file', async (t) => {
  const { code, errors } = await installedTree(t, { 'app/main.ts': 'const = ;' }).start();
  assert.equal(code, 1);
  assert.match(errors, /Cannot load .*app\/main\.ts/);
});

/** The JavaScript copy that the library builds below node_modules, with a small package in place of the real sources. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { tempDir } from '../../support/process-place.ts';
import { type Ending, olderNode, root, tree } from './launch.ts';
import { expectSuccess, run } from './round-trip.ts';

const threadSource = (text: string): string => `import { name } from 'ws'; console.log('${text}' as string, name);`;
const printed = (text: string): Ending => ({ code: 0, signal: null, out: `${text} dependency\n`, errors: '' });
const copyOf = (path: string) => ({ [path]: readFileSync(join(root, path), 'utf8') });

const files = {
  ...copyOf('package.json'),
  ...copyOf('runtime/threads/type-stripping.ts'),
  '../ws/index.js': "exports.name = 'dependency';",
  'cluster/thread.ts': threadSource('one'),
  'library/runtime.ts': `
    import { Worker } from 'node:worker_threads';
    import { typeStrippingOptions } from '../runtime/threads/type-stripping.ts';
    export const startNode = (): Worker => new Worker(new URL('../cluster/thread.ts', import.meta.url), typeStrippingOptions);`,
};
const importing = ['--input-type=module', '--eval', "import { startNode } from 'ringpost/runtime'; startNode();"];

function install(t: TestContext, more: Readonly<Record<string, string>> = {}) {
  const home = join(tree(t, 'my project/node_modules/ringpost', { ...files, ...more }), '../..');
  return { home, project: join(home, '../..'), dist: join(home, 'dist') };
}

const start = (cwd: string, env: NodeJS.ProcessEnv = {}, words = importing, node = process.execPath): Promise<Ending> =>
  run({ command: [node], options: { cwd, env: { HOME: '/nonexistent', ...env } } }, words);

void test('library build: concurrent first starts share one copy, and a changed source gets another', async (t) => {
  const { home, project, dist } = install(t);
  for (const ending of await Promise.all([1, 2, 3].map(() => start(project)))) assert.deepEqual(ending, printed('one'));
  assert.equal(readdirSync(dist).length, 1);
  writeFileSync(join(home, 'cluster/thread.ts'), threadSource('two'));
  assert.deepEqual(await start(project), printed('two'));
});

void test('library build: a copy that was made in advance is readable by all, and moves with its project', async (t) => {
  const { project, dist } = install(t);
  await expectSuccess(start(project, { NODE_OPTIONS: '--require ringpost/runtime' }, ['--eval', '0']));
  const copies = readdirSync(dist);
  assert.equal(statSync(join(dist, copies[0]!)).mode & 0o777, 0o755);
  const moved = `${project} moved`;
  renameSync(project, moved);
  assert.deepEqual(await start(moved, {}, ['--eval', "require('ringpost/runtime').startNode()"]), printed('one'));
  assert.deepEqual(readdirSync(dist.replace(project, moved)), copies);
});

void test('library build: a read-only package uses the cache of the user, or reports that there is none', async (t) => {
  // A file in place of the directory stops root too.
  const { project } = install(t, { dist: '' });
  const HOME = tempDir(t);
  assert.deepEqual(await start(project, { HOME }), printed('one'));
  assert.equal(readdirSync(join(HOME, '.cache/ringpost')).length, 1);
  assert.match((await start(project)).errors, /code: 'libraryNotBuilt'/);
});

void test('library build: a failed build leaves no files', async (t) => {
  const { project, dist } = install(t, { 'runtime/truncated.ts': 'export const {' });
  assert.match((await start(project)).errors, /code: 'libraryNotBuilt'/);
  assert.deepEqual(readdirSync(dist), []);
});

void test('library build: other files of the package still resolve by their paths', async (t) => {
  const dashboard = 'packaging/monitoring/grafana-dashboard';
  const { project } = install(t, { [`${dashboard}.json`]: '{}' });
  const paths = ['package', 'package.json', dashboard, 'bin/ringpost.mjs', 'runtime/threads/type-stripping.ts'];
  await expectSuccess(
    start(project, {}, ['--eval', paths.map((path) => `require.resolve('ringpost/${path}')`).join()]),
  );
});

void test('library build: a require hook of the application never gets the modules of the library', async (t) => {
  const script =
    "require.extensions['.js'] = () => process.exit(3); import('ringpost/runtime').then((library) => library.startNode())";
  const { project } = install(t, { 'library/runtime.ts': "export const startNode = () => console.log('started');" });
  assert.equal(await expectSuccess(start(project, {}, ['--eval', script])), 'started\n');
});

const older = olderNode();

void test('library build: an older Node is refused', {
  skip: older === null && 'needs a Node before 24',
}, async (t) => {
  const { project, dist } = install(t);
  assert.match((await start(project, {}, importing, older!)).errors, /code: 'nodeTooOld'/);
  assert.equal(existsSync(dist), false);
});

/** Runs one suite of `files.ts`: `node test/run.ts SUITE [--quick | --long] [options of node --test]`. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { entryPointsOf, filesOf, type Part, suites } from './files.ts';

const [suite = '', ...options] = process.argv.slice(2);
const part: Part = (['quick', 'long'] as const).find((name) => options.includes(`--${name}`)) ?? 'all';
const files = entryPointsOf(filesOf(suite, part));
if (files.length === 0) {
  const problem = Object.hasOwn(suites, suite)
    ? `The suite "${suite}" has no ${part} part. Fix: run it without --${part}.`
    : `Unknown suite "${suite}". Fix: use one of ${Object.keys(suites).join(', ')}.`;
  process.stderr.write(`${problem}\n`);
  process.exit(2);
}

const root = join(import.meta.dirname, '..');
const words = [
  ...['--import', './test/support/seeds.ts', '--test', '--test-reporter=spec'],
  // Real clusters that share two cores starve each other, and `unit` has only one.
  `--test-concurrency=${['unit', 'heavy'].includes(suite) ? 3 : 1}`,
  // A guard against hangs. The simulator may run at low priority.
  `--test-timeout=${suite === 'unit' ? 600_000 : 1_800_000}`,
  ...options.filter((option) => option !== `--${part}`),
  ...files.map((file) => join('test', file)),
];
// The other suites start programs as other users, or test an installed package with its own cache.
const sharesCache = ['unit', 'heavy', 'process', 'sim', 'tools'].includes(suite);
const env = {
  ...(sharesCache ? { NODE_COMPILE_CACHE: join(root, 'node_modules/.cache/ringpost') } : {}),
  ...process.env,
  RINGPOST_TEST_SUITE: suite,
  ...(part === 'long' ? { RINGPOST_TEST_LONG: '1' } : {}),
};
const runner = spawn(process.execPath, words, { cwd: root, env, stdio: 'inherit' });
process.on('SIGTERM', () => runner.kill());
runner.on('exit', (status) => process.exit(status ?? 1));

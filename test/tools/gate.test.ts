/** `.ci/run` itself, in a small checkout whose long tests only record that they ran. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { repositoryRoot } from '../../drill/harness/child.ts';
import { until } from '../../drill/harness/wait.ts';
import { tempDir } from '../support/process-place.ts';

const copied = [
  ...['.ci', 'package.json', '.gitignore', 'drill/harness/tools.ts'],
  ...['gate', 'run.ts', 'files.ts', 'support/compile-cache.ts', 'support/long-run.ts'].map((path) => `test/${path}`),
];

/** Files beside the checkout make a test fail, hang or edit the source. */
const testSource = (name: string): string =>
  [
    '// Tier: heavy',
    "import '../support/long-run.ts';",
    "import fs from 'node:fs';",
    `fs.appendFileSync('../ran', '${name}' + (process.env.GATE_SAMPLE ?? ''));`,
    `if (fs.existsSync('../fail-${name}')) throw new Error('planted in ${name}');`,
    `if (fs.existsSync('../edit-${name}')) fs.appendFileSync('source.ts', 'edited');`,
    `if (fs.existsSync('../hang-${name}')) fs.watch('..', () => {}) && fs.symlinkSync('/proc/' + process.pid + '/cwd', '../alive');`,
  ].join('\n');

function checkoutFor(t: TestContext) {
  const outside = tempDir(t);
  const cwd = join(outside, 'checkout');
  for (const path of copied) cpSync(join(repositoryRoot, path), join(cwd, path), { recursive: true });
  mkdirSync(join(cwd, 'node_modules/.bin'), { recursive: true });
  symlinkSync(process.execPath, join(cwd, 'node_modules/.bin/node'));
  for (const lock of ['package-lock.json', 'node_modules/.package-lock.json'])
    writeFileSync(join(cwd, lock), '{"packages":{}}');
  writeFileSync(join(cwd, 'test/support/seeds.ts'), '');
  mkdirSync(join(cwd, 'test/app'));
  for (const name of 'abc') writeFileSync(join(cwd, `test/app/${name}.test.ts`), testSource(name));
  writeFileSync(join(cwd, 'source.ts'), 'first');
  execFileSync('git', ['init', '--quiet'], { cwd });

  function start(words: readonly string[], variables = {}) {
    writeFileSync(join(outside, 'ran'), '');
    const env = { PATH: process.env['PATH'], HOME: outside, npm_config_update_notifier: 'false', ...variables };
    const child = spawn(join(cwd, '.ci/run'), [...words, 'heavy-long'], {
      cwd,
      env,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const ended = Promise.all([once(child, 'exit'), text(child.stdout)]).then(([[status], output]) => ({
      status,
      output,
      ran: readFileSync(join(outside, 'ran'), 'utf8'),
    }));
    return { child, ended };
  }

  async function expectRun(words: readonly string[], ran: string, status: number): Promise<string> {
    const result = await start(words).ended;
    assert.deepEqual([result.ran, result.status], [ran, status], result.output);
    return result.output;
  }

  return { outside, cwd, start, expectRun };
}

void test('the long run', async (t) => {
  const { outside, cwd, start, expectRun } = checkoutFor(t);

  await t.test('ends its test when it is interrupted, and continues with that test', async () => {
    writeFileSync(join(outside, 'hang-b'), '');
    const { child, ended } = start(['--long']);
    await until('the second test runs', () => existsSync(join(outside, 'alive')), 120_000);
    child.kill('SIGTERM');
    assert.partialDeepStrictEqual(await ended, { ran: 'ab', status: 143 });
    await until('the second test has ended', () => !existsSync(join(outside, 'alive')), 60_000);
    assert.match(
      await expectRun(['--status'], '', 1),
      /^passed .*a\.test\.ts.*\nnot run .*b\.test\.ts\nnot run .*c\.test/,
    );

    rmSync(join(outside, 'hang-b'));
    await expectRun(['--long'], 'bc', 0);
    execFileSync('git', ['add', '.'], { cwd });
    await expectRun(['--status'], '', 0);
  });

  await t.test('keeps results apart by the variables that tests read', async () => {
    assert.match((await start(['--status'], { GATE_SAMPLE: '1' }).ended).output, /^0 passed, 0 failed, 3 not run/m);
  });

  await t.test('runs only a changed test file again, and keeps its failure until --retry', async () => {
    appendFileSync(join(cwd, 'test/app/c.test.ts'), '\n');
    writeFileSync(join(outside, 'fail-c'), '');
    await expectRun(['--long'], 'c', 1);
    rmSync(join(outside, 'fail-c'));
    await expectRun([], 'abc', 0);
    const [, log] = /c\.test\.ts failed in an earlier run: see (\S+)\. /.exec(await expectRun(['--long'], '', 1))!;
    assert.match(readFileSync(log!, 'utf8'), /planted in c/);

    writeFileSync(join(cwd, 'new.ts'), '');
    assert.match(await expectRun(['--status'], '', 1), /^0 passed, 1 failed, 2 not run/m);
    rmSync(join(cwd, 'new.ts'));
    await expectRun(['--long', '--retry'], 'c', 0);
    await expectRun(['--status'], '', 0);
  });

  await t.test('runs all again after a change to the source, and keeps no result of a tree that changed', async () => {
    writeFileSync(join(cwd, 'source.ts'), 'second');
    writeFileSync(join(outside, 'edit-c'), '');
    await expectRun(['--long'], 'abc', 1);
    writeFileSync(join(cwd, 'source.ts'), 'second');
    assert.match(await expectRun(['--status'], '', 1), /^2 passed, 0 failed, 1 not run/m);
  });
});

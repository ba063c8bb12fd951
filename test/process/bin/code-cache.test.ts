/** A node changes the options of V8 after its start. Compiled code is saved only under the options with which the next start reads it. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, globSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { RingpostNode } from '../../../drill/harness/process-node.ts';
import { until } from '../../../drill/harness/wait.ts';
import { ownedBy, tempDir } from '../../support/process-place.ts';

const moduleUrl = new URL('../../../runtime/threads/code-cache.ts', import.meta.url).href;

void test('compiled code is not saved once the options of V8 have changed', (t) => {
  const filesSavedAfter = (step: string): number => {
    const cache = tempDir(t);
    const program = `(await import('${moduleUrl}')).cachedScript('1', 'file:///a.bundle'); ${step}`;
    execFileSync(process.execPath, ['--input-type=module', '--eval', program], { env: { NODE_COMPILE_CACHE: cache } });
    return globSync('*/bundle-*', { cwd: cache }).length;
  };

  assert.equal(filesSavedAfter(''), 1);
  assert.equal(filesSavedAfter("(await import('node:v8')).setFlagsFromString('--invocation-count-for-turbofan=7')"), 0);
});

void test('a running node changes the options of V8', async (t) => {
  const changed = join(tempDir(t), 'changed');
  const watcher = `
    import { writeFileSync } from 'node:fs';
    import { cachedDataVersionTag } from 'node:v8';
    const tag = cachedDataVersionTag();
    setInterval(() => cachedDataVersionTag() === tag || writeFileSync(${JSON.stringify(changed)}, ''), 100).unref();`;
  const preload = `--import=data:text/javascript,${encodeURIComponent(watcher)}`;
  const environment = { NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} ${preload}` };

  ownedBy(t, await RingpostNode.start({ dataDir: join(tempDir(t), 'node'), environment }));

  await until('the options of V8 have changed', () => existsSync(changed), 20_000);
});

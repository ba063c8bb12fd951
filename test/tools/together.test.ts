/** Test files that share a process keep their own tests and hooks. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

const pause = 'await new Promise(setImmediate);';

const fileWith = (name: string, top: string): string => `
  import { after, before, test } from 'node:test';
  ${top}
  console.log('step: load ${name}');
  before(() => console.log('step: before ${name}'));
  after(() => console.log('step: after ${name}'));
  test('${name}', (t) => console.log('step: test ${name} in', /\\w+\\.test\\.ts/.exec(t.fullName)?.[0]));`;

void test('a file keeps its tests and hooks, although it or a shared import awaits at its top', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'ringpost-together-'));
  const files = {
    'package.json': '{ "type": "module" }',
    'slow.ts': pause,
    'a.test.ts': fileWith('a', "import './slow.ts';"),
    'b.test.ts': fileWith('b', "import './slow.ts';"),
    'c.test.ts': fileWith('c', `import './slow.ts'; ${pause}`),
    'd.test.ts': fileWith('d', ''),
    'together.ts': `
      import { runTogether } from '${import.meta.resolve('../support/together.ts')}';
      runTogether(import.meta.dirname);`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder.path, name), text);

  const { status, stdout } = spawnSync(process.execPath, [join(folder.path, 'together.ts')], {
    env: {},
    encoding: 'utf8',
  });

  const names = ['a', 'b', 'c', 'd'];
  assert.deepEqual(stdout.match(/(?<=step: ).*/g), [
    ...names.map((name) => `load ${name}`),
    ...names.flatMap((name) => [`before ${name}`, `test ${name} in ${name}.test.ts`, `after ${name}`]),
  ]);
  assert.equal(status, 0, stdout);
});

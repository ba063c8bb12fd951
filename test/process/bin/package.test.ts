/** The output of `npm pack`, unpacked below node_modules. Real installs are in `install.network.test.ts`. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, globSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { tempDir } from '../../support/process-place.ts';
import { importsOf } from '../../tidy/syntax.ts';
import { root } from './launch.ts';
import { assertRoundTrip, expectSuccess, run } from './round-trip.ts';

interface Manifest {
  readonly dependencies: Readonly<Record<string, string>>;
  readonly scripts: Readonly<Record<string, string>>;
}

const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as Manifest;

/** Returns the imports of the program and of the drill that an installed package could not resolve. */
function unresolvedImports(home: string): string[] {
  const sources = globSync('{bin,app,library,runtime,actors,cluster}/**/*.{ts,mjs}', {
    cwd: home,
    exclude: ['**/*.d.ts'],
  });
  const reached = new Set([...sources, 'drill/main.ts', 'drill/sink/main.ts']);
  const unresolved: string[] = [];
  for (const path of reached) {
    for (const { specifier, target, isTypeOnly } of importsOf({ path, text: readFileSync(join(home, path), 'utf8') })) {
      if (isTypeOnly || specifier.startsWith('node:')) continue;
      const isDependency = Object.keys(manifest.dependencies).some((name) => `${specifier}/`.startsWith(`${name}/`));
      if (target !== null && existsSync(join(home, target))) reached.add(target);
      else if (!isDependency) unresolved.push(`${path} imports ${specifier}`);
    }
  }
  return unresolved;
}

void test('package: it has no script that npm runs for an install from a tarball or from git', () => {
  const special = ['build', 'prepare', 'prepack', 'preinstall', 'install', 'postinstall'];
  assert.deepEqual(
    special.filter((name) => name in manifest.scripts),
    [],
  );
});

void test('package: the packed sources run below node_modules', async (t) => {
  const project = tempDir(t);
  const home = join(project, 'node_modules/ringpost');
  mkdirSync(home, { recursive: true });
  const packed = execFileSync('npm', ['pack', '--silent', '--offline', '--pack-destination', project], { cwd: root });
  execFileSync('tar', ['-xzf', join(project, packed.toString().trim()), '--strip-components=1', '-C', home]);
  for (const name of new Set(Object.keys(manifest.dependencies).map((each) => each.split('/')[0]!))) {
    symlinkSync(join(root, 'node_modules', name), join(project, 'node_modules', name));
  }
  const installed = { command: [process.execPath, join(home, 'bin/ringpost.mjs')], options: { cwd: project } } as const;
  // It makes its certificates in a thread of their own.
  const rotateCa = (): Promise<string> => expectSuccess(run(installed, ['ca', 'rotate']));

  await t.test('every import is packed or a dependency', () => assert.deepEqual(unresolvedImports(home), []));
  await t.test('a node takes and returns a message', () => assertRoundTrip(installed, rotateCa));
  await t.test('the drill loads in its child process', async () => {
    const { errors } = await run(installed, ['drill', '--faults', 'no-such-fault']);
    assert.match(errors, /no-such-fault/);
  });
});

/** The declarations and the entry points of the package agree with `library/`. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { declarationsDirectory, entryPoints, generateDeclarations } from './declarations.ts';
import { libraryNames } from './library.ts';

const declarations = generateDeclarations();

void test('library: the checked-in declarations are current', () => {
  const paths = globSync('**/*.d.ts', { cwd: declarationsDirectory });
  assert.deepEqual(
    new Map(paths.map((path) => [path, readFileSync(join(declarationsDirectory, path), 'utf8')])),
    new Map(declarations.map(({ path, text }) => [path, text])),
    'The declarations differ from the sources. Fix: run "npm run declarations".',
  );
});

for (const entry of entryPoints) {
  void test(`library: ringpost/${entry} exports the values of its source file`, async () => {
    assert.deepEqual({ ...(await import(`ringpost/${entry}`)) }, { ...(await import(`../../../library/${entry}.ts`)) });
  });
}

void test('library: exports, members, nested options and their choices are public names', () => {
  const text = `
    export { start, type Handle } from './start.js';
    export declare class Failure { #private; readonly code: string }
    export interface Options extends Base { log?: { level: 'info' }; close(): void }`;
  assert.deepEqual(libraryNames([{ path: 'runtime.d.ts', text }]), [
    'export ringpost/runtime: start',
    'export ringpost/runtime: type Handle',
    'export ringpost/runtime: Failure',
    'type Failure.code',
    'export ringpost/runtime: type Options',
    'type Options extends Base',
    'type Options.log',
    'type Options.log is optional',
    'type Options.log.level',
    "type Options.log.level: 'info'",
    'type Options.close',
  ]);
});

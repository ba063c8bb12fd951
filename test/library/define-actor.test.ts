/** Mistakes in a definition are reported by the compiler, and by `defineActor`. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { defineActor } from '../../library/define-actor.ts';
import { engineKindsOf } from '../../library/engine-kind.ts';

void test('an invalid definition or list is refused', () => {
  const names = [undefined, '', 'a b', 'x'.repeat(65), '__proto__', 'cluster', 'cut', 'tiering'].map((name) => ({
    name,
  }));
  const parts = [
    { command: {} },
    { commands: [] },
    { queries: null },
    { notices: { a: 1 } },
    { rowVersion: 0 },
    { rowVersion: 2 },
  ];
  for (const bad of [null, ...names, ...parts.map((part) => ({ name: 'a', ...part }))]) {
    assert.throws(
      () => defineActor(bad as never),
      { name: 'ActorError', code: 'badActorDefinition' },
      JSON.stringify(bad),
    );
  }
  assert.throws(() => engineKindsOf([{ name: 'a' }, { name: 'a' }]), { code: 'badActorDefinition' });
  for (const length of [0, 201]) {
    const kinds = Array.from({ length }, (_, at) => ({ name: `a${at}` }));
    assert.throws(() => engineKindsOf(kinds), { code: 'badArgument' });
  }
});

void test('an async handler is refused in every position', () => {
  const run = async (): Promise<void> => await Promise.resolve();
  for (const part of [
    { commands: { run } },
    { queries: { run } },
    { notices: { run } },
    { timer: run },
    { upgradeRow: run },
  ]) {
    assert.throws(() => defineActor({ name: 'a', ...part } as never), { code: 'asyncHandler' });
  }
});

void test('the compiler infers inputs and answers, and rejects wrong calls', () => {
  const compiler = join(import.meta.dirname, '../../node_modules/.bin/tsc');
  const flags = '--ignoreConfig --noEmit --strict --skipLibCheck --module nodenext --allowImportingTsExtensions';
  const file = join(import.meta.dirname, 'fixtures/typed-actors.ts');
  const { status, stdout } = spawnSync(compiler, [...flags.split(' '), file], { encoding: 'utf8' });
  assert.equal(status, 0, stdout);
});

/** The exchange of files in `ringpost cluster fork`, interrupted at each move. */
import assert from 'node:assert/strict';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { requireNoUnfinishedRestore } from '../../../runtime/store/data-directory.ts';
import { beginSwap, finishSwap } from '../../../runtime/store/directory-swap.ts';
import { contentsOf } from '../../support/directory-content.ts';
import { directoryOf } from './temporary-directory.ts';

const fixed = { 'ringpost.lock': '', 'keys/store.key': 'key' };
const real = { 'store.lmdb': 'real', 'logs/1': 'real', 'copy-of.json': 'real' };
const forked = { 'store.lmdb': 'fork', 'mesh.json': 'fork' };
const inFolder = (folder: string, files: Record<string, string>) =>
  Object.fromEntries(Object.entries(files).map(([name, text]) => [join(folder, name), text]));
const textsOf = (path: string) => Object.fromEntries(contentsOf(path).map(([name, bytes]) => [name, String(bytes)]));

/** Fails after `moves` moves, and then finishes. */
function finishWithCrash(path: string, moves: number): void {
  let left = moves;
  const move = (from: string, to: string): void => {
    renameSync(from, to);
    if (--left === 0) throw new Error('killed');
  };
  assert.throws(() => finishSwap(path, move), /killed/);
  assert.throws(() => requireNoUnfinishedRestore(path), { code: 'forkUnfinished' });
  finishSwap(path);
}

for (const moves of [1, 2, 3, 4, 5]) {
  void test(`a fork and its undo continue after a crash in move ${moves}`, (t) => {
    const path = directoryOf(t);
    for (const [name, text] of Object.entries({ ...fixed, ...real, ...inFolder('fork-work', forked) })) {
      mkdirSync(dirname(join(path, name)), { recursive: true });
      writeFileSync(join(path, name), text);
    }

    beginSwap(path, 'fork', (name) => name === 'keys');
    finishWithCrash(path, moves);
    assert.deepEqual(textsOf(path), {
      ...fixed,
      ...forked,
      ...inFolder('before-fork', { ...real, 'kept.json': '["keys"]' }),
    });

    beginSwap(path, 'undo', () => false);
    finishWithCrash(path, moves);
    assert.deepEqual(textsOf(path), { ...fixed, ...real });
  });
}

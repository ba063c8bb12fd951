/**
 * Test files that share a process: each alone would spend most of its time on loading the same sources as the others.
 *
 * Promises: each file is a suite of its own, so that its hooks are for its tests alone; what runs at its top runs before all tests.
 * Leaves to others: files that should not share. They say `// Alone:` and why: for example, they look at the memory of their process,
 * or await a server at their top, which would run beside all other tests. `../files.ts` lists them beside the files that share.
 */
import { globSync } from 'node:fs';
import { join, relative } from 'node:path';
import { describe } from 'node:test';
import { repositoryRoot } from '../../drill/harness/child.ts';
import { isAlone } from '../files.ts';

/** Of a folder and all folders in it. @returns absolute paths, in order */
function testFiles(directory: string): string[] {
  return globSync('**/*.test.ts', { cwd: directory })
    .sort()
    .map((path) => join(directory, path));
}

/** Runs the files of a folder, but for those that are alone or that `../run.ts` has not selected. */
export function runTogether(directory: string): void {
  const loading: Promise<unknown>[] = [];
  const selected = process.env['RINGPOST_TEST_FILES']?.split(',');
  const isWanted = (path: string) => selected?.includes(relative(join(repositoryRoot, 'test'), path)) ?? true;
  for (const path of testFiles(directory).filter((each) => isWanted(each) && !isAlone(each))) {
    void describe(relative(repositoryRoot, path), async () => {
      // Files load in turn: one that waits for an import of another file would register its tests in that file's suite.
      // A callback belongs to the suite that created its promise, so each suite waits on a promise of its own.
      const own = Promise.allSettled(loading).then(() => import(path));
      loading.push(own);
      await own;
      await Promise.allSettled(loading);
    });
  }
}

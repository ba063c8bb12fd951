/**
 * Test files that share a process: each alone would spend most of its time on loading the same sources as the others.
 *
 * Promises: each file is a suite of its own, so that its hooks are for its tests alone; what runs at its top runs before all tests.
 * Leaves to others: files that cannot share. They say `// Alone:` and why: they await at their top, or look at the memory of their
 * process. `../files.ts` lists them beside the rooms that share.
 */
import { globSync } from 'node:fs';
import { join, relative } from 'node:path';
import { describe } from 'node:test';
import { repositoryRoot } from '../../drill/harness/child.ts';
import { isAlone } from '../files.ts';
// These await at their top. A test file that had to wait for one would register its tests in the suite of another file.
import '../../app/http.ts';
import '../../app/kinds.ts';
import '../../app/metrics.ts';
import './command-table.ts';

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
      const own = import(path);
      loading.push(own);
      await own;
      await Promise.allSettled(loading);
    });
  }
}

/** The source trees that `cluster-scaling` runs, and their names in the report. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { repositoryRoot } from '../../drill/harness/child.ts';
import { programOf } from '../peers/ringpost-cli.ts';
import { BenchUsageError } from '../settings.ts';
import type { Checkout } from './measure.ts';

/**
 * Returns the checkout of `--compare`, if there is one, and then this one.
 * @throws {BenchUsageError} if the other checkout cannot run
 */
export function checkoutsOf(compare: string): Checkout[] {
  const current = { directory: repositoryRoot, version: versionOf(repositoryRoot), isBaseline: false };
  if (compare === '') return [current];
  const directory = resolve(compare);
  if (!existsSync(programOf(directory)))
    throw new BenchUsageError(
      `--compare: ${directory} is not a checkout of Ringpost. Fix: create one with "git worktree add DIR COMMIT".`,
    );
  if (!existsSync(join(directory, 'node_modules')))
    throw new BenchUsageError(`--compare: ${directory} has no node_modules. Fix: run "npm ci" there.`);
  const version = versionOf(directory);
  return [
    { directory, version: version === current.version ? `${version} (baseline)` : version, isBaseline: true },
    current,
  ];
}

/** The commit, or the name of the directory where Git does not know it. */
function versionOf(directory: string): string {
  const args = ['-C', directory, 'describe', '--always', '--dirty', '--abbrev=8'];
  const { status, stdout } = spawnSync('git', args, { encoding: 'utf8' });
  return status === 0 ? stdout.trim() : basename(directory);
}

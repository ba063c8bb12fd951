/** The program as it was at a fixed commit, to run beside that of now: another one is chosen when upgrades from it end. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryRoot } from '../../drill/harness/child.ts';

/** Before nodes told each other what they can do. */
const commit = '7f84c6bdf7013674ba3d136cb31bbe14fd6ffcd4';
const sources = ['runtime', 'actors', 'cluster', 'package.json'];

/** Whether this clone goes back so far; a shallow one does not, nor does a package. */
export function hasHistory(): boolean {
  try {
    execFileSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: repositoryRoot, stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}

/** @param directory is made @returns what to run */
export function earlierProgram(directory: string): string {
  mkdirSync(directory);
  const options = { cwd: repositoryRoot, maxBuffer: 256 * 1024 * 1024 };
  const archive = execFileSync('git', ['archive', commit, ...sources], options);
  execFileSync('tar', ['-x', '-C', directory], { input: archive });
  symlinkSync(join(repositoryRoot, 'node_modules'), join(directory, 'node_modules'));
  return join(directory, 'runtime/main.ts');
}

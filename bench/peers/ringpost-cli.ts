/** One run of the `ringpost` command. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { nodeProgram, repositoryRoot } from '../../drill/harness/child.ts';

const runMsMax = 60_000;
const outputBytesMax = 64 * 1024 * 1024;

export function programOf(checkout = repositoryRoot): string {
  return join(checkout, 'bin/ringpost.mjs');
}

export const ringpostProgram = programOf();

/** Returns the program and arguments that run Node with `args` through `wrapper`. */
export function nodeCommand(args: readonly string[], wrapper: readonly string[] = []): [string, string[]] {
  const [program, ...words] = [...wrapper, nodeProgram(), ...args];
  return [program as string, words];
}

/** @returns what it printed @throws {Error} with what it said on stderr, when it does not end with 0 */
export async function ringpostCli(
  words: readonly string[],
  timeoutMs = runMsMax,
  program = ringpostProgram,
  wrapper: readonly string[] = [],
): Promise<string> {
  const options = { cwd: repositoryRoot, timeout: timeoutMs, maxBuffer: outputBytesMax };
  const { stdout } = await promisify(execFile)(...nodeCommand([program, ...words], wrapper), options);
  return stdout;
}

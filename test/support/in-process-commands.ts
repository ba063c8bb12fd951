/**
 * Runs the commands of real nodes in the test's own process, which saves the start of a program for each.
 *
 * Leaves to a child process: commands that work without a node, apart from `init` and `join`, and those that handle signals or end
 * only by one. `runCommand` always spawns.
 */
import { programName } from '../../bin/program-name.mjs';
import { afterAwake } from '../../drill/harness/awake.ts';
import type { CliResult } from '../../drill/harness/process-command.ts';
import { programPath } from '../../drill/harness/process-node.ts';
import manifest from '../../package.json' with { type: 'json' };
import { systemClock } from '../../runtime/base/clock.ts';
import { systemRandom } from '../../runtime/base/random.ts';
import type { CliIo } from '../../runtime/cli/io.ts';

/** Returns streams that feed `input` to a command, and a function that returns what it wrote. */
export function capturedIo(input: string | Uint8Array, isInTerminal: boolean, environment: CliIo['environment']) {
  const out: Buffer[] = [];
  let stderr = '';
  const io: CliIo = {
    out: (chunk) => {
      out.push(Buffer.from(chunk as Uint8Array));
      return Promise.resolve();
    },
    err: (text) => {
      stderr += text;
    },
    stdin: (async function* () {
      yield Buffer.from(input);
    })(),
    isErrTerminal: false,
    isInTerminal,
    environment,
  };
  return { io, written: () => ({ stdout: Buffer.concat(out), stderr }) };
}

/** Returns null, and runs nothing, for a command that needs a process of its own. */
export async function runInProcess(
  words: readonly string[],
  input: string,
  timeoutMs: number,
): Promise<CliResult | null> {
  if (words[0] === 'backup' || words.includes('--follow') || words.includes('--watch')) return null;

  const { commandsFor } = await import('../../app/commands.ts');
  const { configSchema } = await import('../../app/config.ts');
  const { runCli } = await import('../../runtime/cli/run.ts');
  const { io, written } = capturedIo(input, false, process.env);
  const facts = { version: manifest.version, program: programName(programPath), io };
  const table = await commandsFor(words, facts);
  const row = table.rows.find(({ name }) => name.split(' ').every((word, at) => word === words[at]));
  if (row === undefined || (row.needs !== 'node' && !['init', 'join'].includes(row.name))) return null;

  const timeout = Promise.withResolvers<null>();
  const cancel = afterAwake(timeoutMs, () => timeout.resolve(null));
  const run = runCli(words, { ...table, ...facts, configSchema, clock: systemClock, random: systemRandom });
  const status = await Promise.race([run, timeout.promise]).finally(cancel);
  return { status, ...written() };
}

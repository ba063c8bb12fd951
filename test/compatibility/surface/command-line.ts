/** The command table, and a way to run its commands in this process: a process for each would take half a minute. */
import { Readable } from 'node:stream';
import { systemClock } from '../../../runtime/base/clock.ts';
import { systemRandom } from '../../../runtime/base/random.ts';
import type { CliRow } from '../../../runtime/cli/cli-row.ts';
import type { CliIo } from '../../../runtime/cli/io.ts';
import { runCli } from '../../../runtime/cli/run.ts';
import { configSchema } from '../../../app/config.ts';
import type { CliResult } from '../../../drill/harness/process-command.ts';
import { commandTable } from '../../support/command-table.ts';

/** Commands that need the whole program (`start`, `init`, `config check` …) are listed here, but must run as a process. */
export const commandRows: readonly CliRow[] = commandTable.rows;

export async function runInProcess(
  words: readonly string[],
  input = '',
  environment: CliIo['environment'] = {},
  rows = commandRows,
): Promise<CliResult> {
  const stdout: Buffer[] = [];
  let stderr = '';
  const io: CliIo = {
    out(chunk) {
      stdout.push(Buffer.from(chunk));
      return Promise.resolve();
    },
    err(text) {
      stderr += text;
    },
    stdin: Readable.from([Buffer.from(input)]),
    isErrTerminal: false,
    isInTerminal: false,
    environment,
  };
  const spec = {
    configSchema,
    rows,
    nouns: new Map(),
    version: '0.0.0',
    io,
    clock: systemClock,
    random: systemRandom,
  };
  const status = await runCli(words, spec);
  return { status, stdout: Buffer.concat(stdout), stderr };
}

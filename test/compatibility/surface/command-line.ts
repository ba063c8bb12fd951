/** The command table, and a way to run its commands in this process: a process for each would take half a minute. */
import { Readable } from 'node:stream';
import { restoreCli } from '../../../actors/admin/backup/restore-cli.ts';
import { mailCliRows } from '../../../actors/admin/cli-rows.ts';
import { doctorCli } from '../../../actors/admin/doctor/doctor-cli.ts';
import { setupCli } from '../../../actors/admin/setup/setup-cli.ts';
import { type ClusterCommands, clusterCliRows, withJoinTokens } from '../../../cluster/admin/cli/cli-rows.ts';
import { systemClock } from '../../../runtime/base/clock.ts';
import { systemRandom } from '../../../runtime/base/random.ts';
import type { CliRow } from '../../../runtime/cli/cli-row.ts';
import type { CliIo } from '../../../runtime/cli/io.ts';
import { type NodeCommands, nodeRows } from '../../../runtime/cli/node-rows.ts';
import { runCli } from '../../../runtime/cli/run.ts';
import { configSchema } from '../../../app/config.ts';
import type { CliResult } from '../../../drill/harness/process-command.ts';

/** Commands that need the whole program (`start`, `init`, `config check` …) are listed here, but must run as a process. */
export const commandRows: readonly CliRow[] = [
  setupCli(() => Promise.reject(new Error('setup must run as a process'))),
  ...nodeRows({} as NodeCommands),
  doctorCli({ configSchema, membership: () => Promise.resolve(null) }),
  ...clusterCliRows({} as ClusterCommands),
  ...withJoinTokens(mailCliRows, configSchema),
  ...restoreCli(async () => (await import('../../../app/restore-node.ts')).nodeRestorer),
];

export async function runInProcess(words: readonly string[], input = ''): Promise<CliResult> {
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
    environment: {},
  };
  const spec = {
    configSchema,
    rows: commandRows,
    nouns: new Map(),
    version: '0.0.0',
    io,
    clock: systemClock,
    random: systemRandom,
  };
  const status = await runCli(words, spec);
  return { status, stdout: Buffer.concat(stdout), stderr };
}

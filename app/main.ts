/**
 * The entry point of the `ringpost` program. `app/` is the only code that imports the runtime, the mail subsystems
 * and the cluster together.
 *
 *     words -> command table -> a node (start, quickstart), or the admin API of a running node (all other commands)
 */
import { readFileSync } from 'node:fs';
import { systemClock } from '../runtime/base/clock.ts';
import { systemRandom } from '../runtime/base/random.ts';
import { systemIo } from '../runtime/cli/io.ts';
import { dataDirectoryIn, runCli } from '../runtime/cli/run.ts';
import { applicationOf } from '../runtime/store/data-header-file.ts';
import { commandsFor } from './commands.ts';
import { configSchema } from './config.ts';
import { isInstalledProgram } from '../runtime/config/installation.ts';

const { version } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as {
  version: string;
};

/** The launcher sets this to the shell words with which the user started the program. */
const program = process.env['_RINGPOST_PROGRAM'] ?? 'ringpost';

const io = systemIo();
const words = process.argv.slice(2);
const facts = { version, program, io };
const data = dataDirectoryIn(words, io.environment);
const commands =
  data !== null && applicationOf(data) === 'library'
    ? await (await import('./library-commands.ts')).libraryCommandsFor(words, facts, data)
    : await commandsFor(words, facts);
process.exitCode = await runCli(words, {
  ...commands,
  configSchema,
  version,
  program,
  io,
  clock: systemClock,
  random: systemRandom,
  ...(isInstalledProgram
    ? { installation: (await import('../runtime/cli/system-installation.ts')).systemInstallation }
    : {}),
});

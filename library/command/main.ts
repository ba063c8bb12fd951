/** The entry point of the command `ringpost-runtime`. */
import { readFileSync } from 'node:fs';
import { systemClock as clock } from '../../runtime/base/clock.ts';
import { markEmbedded } from '../../runtime/base/embedding.ts';
import { systemRandom as random } from '../../runtime/base/random.ts';
import type { CliRow } from '../../runtime/cli/cli-row.ts';
import { takesData } from '../../runtime/cli/installed-node.ts';
import { systemIo } from '../../runtime/cli/io.ts';
import { runCli } from '../../runtime/cli/run.ts';
import { applicationOf } from '../../runtime/store/data-header-file.ts';
import { commandLists } from './command-lists.ts';
import { configSchema, needsServerPackage, offline } from './parts.ts';

const about = {
  description: 'Manages the nodes and backups of a program that uses ringpost-runtime.',
  firstSteps: ['ringpost status --data ./data'],
};

const nouns = new Map([
  ['actor', 'Inspect, pause and resume actors'],
  ['backup', 'Manage backups'],
  ['ca', 'Manage the certificate authority that authenticates nodes'],
  ['clock', 'Check and confirm the time of a node'],
  ['cluster', 'Inspect nodes, shards and leaders'],
  ['dead-letters', 'Manage notices and effects that failed permanently'],
  ['standby', 'Manage the non-voting replicas in a second region'],
  ['store', 'Maintain the store of a node'],
  ['token', 'Admit new nodes'],
]);

/** Loads all commands only for help, or for the suggestion after a mistyped one. */
async function rowsFor([first, second]: readonly string[]): Promise<CliRow[]> {
  const rows: CliRow[] = [];
  for (const load of commandLists) {
    rows.push(...(await load(offline)));
    if (rows.some(({ name }) => name === first || name === `${first} ${second}`)) break;
  }
  return rows.map((row) => (takesData(row) ? refusingServer(row) : row));
}

const refusingServer = (row: CliRow): CliRow => ({
  ...row,
  async run(cli, input) {
    if (cli.remoteUrl !== null) throw needsServerPackage(`The node at ${cli.remoteUrl}`);
    if (applicationOf(cli.dataDirectory) === 'server') throw needsServerPackage(cli.dataDirectory);
    await row.run(cli, input);
  },
});

// First, because the help of a command is worded when its module loads.
markEmbedded();

const { version } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8')) as {
  version: string;
};
/** The launcher sets this to the shell words with which the user started the program. */
const program = process.env['_RINGPOST_PROGRAM'] ?? 'ringpost-runtime';
const words = process.argv.slice(2);
const rows = await rowsFor(words);
process.exitCode = await runCli(words, {
  rows,
  nouns,
  about,
  configSchema,
  version,
  program,
  io: systemIo(),
  clock,
  random,
});

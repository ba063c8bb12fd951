/** The command table for the data directory of a library node. `library/admin.ts` lists the endpoints that these commands call. */
import { markEmbedded } from '../runtime/base/embedding.ts';
import { shellQuoted } from '../runtime/cli/advice.ts';
import type { CliRow, ProgramFacts } from '../runtime/cli/cli-row.ts';
import { notForLibrary } from '../runtime/cli/codes.ts';
import { takesData } from '../runtime/cli/installed-node.ts';
import { commandsFor, type CommandTable, tableOf } from './commands.ts';

/** A command line loads these in order, until one has its command. */
const commandLists: readonly (() => Promise<readonly CliRow[]>)[] = [
  async () => [(await import('../runtime/admin/status.ts')).runtimeStatusCli],
  async () => (await import('../cluster/admin/cli/cluster-rows.ts')).clusterRows,
  async () => [(await import('../cluster/admin/cli/token-row.ts')).embeddedTokenRow],
  async () => (await import('../runtime/admin/dead-letters.ts')).deadLettersCli,
  async () => (await import('../library/operations/actor-commands.ts')).actorsCli,
  async () => (await import('../cluster/admin/cli/member-rows.ts')).memberRows,
  async () => (await import('../cluster/admin/cli/copies-rows.ts')).copiesRows,
  async () => (await import('../cluster/admin/standby/standby-rows.ts')).standbyRows,
  async () => [(await import('../cluster/admin/rebuild/rebuild-row.ts')).rebuildRow],
  async () => [(await import('../cluster/admin/cli/promote-row.ts')).promoteRow()],
  async () => {
    const { forkRow } = await import('../cluster/admin/cli/fork-row.ts');
    return [forkRow(async () => (await import('./fork-node.ts')).forker)];
  },
  async () => (await import('../runtime/admin/clock.ts')).clockCli(),
  async () => (await import('../runtime/admin/store/store.ts')).storeCli,
  async () => [(await import('../runtime/admin/store/verify.ts')).runtimeVerifyCli],
  async () => [(await import('../runtime/admin/store/keygen.ts')).storeKeygenCli],
  async () => {
    const { backupCli } = await import('../runtime/backup/commands/backup-cli.ts');
    const { libraryHelp } = await import('../runtime/backup/commands/library-help.ts');
    const { backupProgram } = await import('./backup-program.ts');
    return backupCli(backupProgram, libraryHelp);
  },
];

/** Returns the commands that a command line needs. A command of the mail server that would use `data` is refused. */
export async function libraryCommandsFor(
  words: readonly string[],
  facts: ProgramFacts,
  data: string,
): Promise<CommandTable> {
  // First, because the help of a command is worded when its module loads.
  markEmbedded();
  const [first = '', second, third = ''] = words;
  const isMeant = ({ name }: CliRow): boolean => name === first || name === `${first} ${second}`;
  const isAccountToken = first === 'token' && /^[^-].*@/.test(third);
  const rows: CliRow[] = [];
  for (const load of commandLists) {
    rows.push(...(await load()));
    if (rows.some(isMeant) && !isAccountToken) return tableOf(rows);
  }
  const mailRow = /^\w/.test(first) ? (await commandsFor(words, facts)).rows.find(isMeant) : undefined;
  if (mailRow === undefined) return helpTable(rows, data);
  const typed = isAccountToken ? `${mailRow.name} ADDRESS` : mailRow.name;
  const refuse = () => Promise.reject(notForLibrary(`The mail server's command "${typed}"`, data));
  return tableOf([takesData(mailRow) ? { ...mailRow, run: refuse } : mailRow]);
}

function helpTable(rows: CliRow[], data: string): CommandTable {
  const table = tableOf(rows);
  return {
    ...table,
    nouns: new Map([...table.nouns, ['token', 'Admit new nodes']]),
    about: {
      description: `The commands for ${data}, whose node belongs to a program that uses ringpost/runtime.`,
      firstSteps: [`ringpost status --data ${shellQuoted(data)}`],
    },
  };
}

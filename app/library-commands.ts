/** The command table for the data directory of a library node. */
import { commandLists } from '../library/command/command-lists.ts';
import { markEmbedded } from '../runtime/base/embedding.ts';
import { shellQuoted } from '../runtime/cli/advice.ts';
import type { CliRow, ProgramFacts } from '../runtime/cli/cli-row.ts';
import { notForLibrary } from '../runtime/cli/codes.ts';
import { takesData } from '../runtime/cli/installed-node.ts';
import { backupProgram } from './backup-program.ts';
import { commandsFor, type CommandTable, tableOf } from './commands.ts';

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
    rows.push(...(await load(backupProgram)));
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

/** All commands of the program, for tests that run them in their own process. */
import { allCommands } from '../../app/commands.ts';
import type { CliRow } from '../../runtime/cli/cli-row.ts';
import { systemIo } from '../../runtime/cli/io.ts';

export const commandTable = await allCommands({ version: '0.0.0', program: 'ringpost', io: systemIo() });

/** Returns all commands, with `own` in place of those that have the same names. */
export const commandsWith = (own: readonly CliRow[]) =>
  commandTable.rows.map((row) => own.find(({ name }) => name === row.name) ?? row);

/** The command table, arranged for the man page and the shell completions. */
import type { CliRow } from '../runtime/cli/cli-row.ts';
import { optionsOf } from '../runtime/cli/program.ts';
import type { CommandTable } from '../app/commands.ts';

export interface Word {
  readonly name: string;
  readonly summary: string;
}

export interface CompletedOption extends Word {
  /** Null for a flag, `path` for a file or directory, and otherwise the known choices, which may be none. */
  readonly value: null | 'path' | readonly string[];
}

/** What may follow the words of `path`, which is empty at the start of the line. */
export interface Position {
  readonly path: string;
  readonly subcommands: readonly Word[];
  readonly options: readonly CompletedOption[];
  readonly takesPath: boolean;
}

const help: CompletedOption = { name: '--help', summary: 'show help', value: null };
const version: CompletedOption = { name: '--version', summary: 'print the version', value: null };
/** `<target>` is a backup directory. */
const pathPlaceholder = /[<[](?:files?|dir|directory|paths?|target)(?:\.\.\.)?[>\]]/;

export function positionsOf({ rows, nouns }: CommandTable): Position[] {
  const firstWords = Map.groupBy(rows, ({ name }) => name.split(' ')[0]!);
  const top = [...firstWords].map(([name, [row]]) => ({ name, summary: nouns.get(name) ?? row!.summary }));
  const groups = [...firstWords]
    .filter(([name, [row]]) => row!.name !== name)
    .map(([path, verbs]): Position => {
      const subcommands = verbs.map(({ name, summary }) => ({ name: name.slice(path.length + 1), summary }));
      return { path, subcommands, options: [help], takesPath: false };
    });
  return [
    { path: '', subcommands: top, options: [help, version], takesPath: false },
    ...groups,
    ...rows.map(positionOf),
  ];
}

function positionOf(row: CliRow): Position {
  const options = optionsOf(row).flatMap(({ flags, summary }) =>
    (flags.match(/(?<=^|[ ,])--?\w[\w-]*/g) ?? []).map((name) => ({ name, summary, value: valueOf(flags) })),
  );
  const takesPath = (row.args ?? []).some(({ name }) => pathPlaceholder.test(name));
  return { path: row.name, subcommands: [], options: [...options, help], takesPath };
}

function valueOf(flags: string): CompletedOption['value'] {
  const placeholder = /<(.*)>/.exec(flags)?.[1];
  if (placeholder === undefined) return null;
  if (pathPlaceholder.test(flags)) return 'path';
  return /^\w+(?:\|\w+)+$/.test(placeholder) ? placeholder.split('|') : [];
}

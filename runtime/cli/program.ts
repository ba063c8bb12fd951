/**
 * From rows to a command-line parser: commander in one place.
 *
 * Promises: `--help` of everything comes from the rows alone; a wrong word is a `CommandLineError`, which says
 * whether help was asked for.
 */
import { Argument, Command, CommanderError, Option } from 'commander';
import type { ArgumentSpec, CliRow, OptionSpec } from './cli-row.ts';
import { Input } from './input.ts';
import type { CliIo } from './io.ts';
import { tidyTyped } from './typed-words.ts';

/** A parse that ended the command: help or version were shown, or a word was wrong (then the reason was shown). */
export class CommandLineError extends Error {
  override readonly name = 'CommandLineError';
  readonly isWrongUsage: boolean;
  readonly isUnknownWord: boolean;

  constructor(cause: CommanderError) {
    super(cause.message, { cause });
    // commander ends `ringpost account` (no verb) with its help, on standard error, and exit code 1.
    this.isWrongUsage = cause.exitCode !== 0;
    this.isUnknownWord = cause.code === 'commander.unknownCommand';
  }
}

export interface ProgramSpec {
  readonly rows: readonly CliRow[];
  /** Noun -> what it is, for the words that have verbs under them. */
  readonly nouns: ReadonlyMap<string, string>;
  /** First word -> the heading under which the top-level help lists it. */
  readonly headings?: ReadonlyMap<string, string>;
  /** The first sentence and the closing examples of the top-level help. */
  readonly about?: { readonly description: string; readonly firstSteps: readonly string[] };
  readonly version: string;
  readonly io: CliIo;
  run(row: CliRow, input: Input): Promise<void>;
}

export interface Program {
  /** @throws {CommandLineError} and whatever the row's `run` throws */
  parse(words: readonly string[]): Promise<void>;
}

export const remoteOptions: readonly OptionSpec[] = [
  { flags: '--url <url>', summary: 'use a remote node, with the operator token in RINGPOST_TOKEN (RINGPOST_URL)' },
  {
    flags: '--cacert <file>',
    summary: 'certificates to trust for --url instead of the public roots (RINGPOST_CACERT)',
  },
];

/** Options of every row that asks a node. */
export const nodeOptions: readonly OptionSpec[] = [
  { flags: '--data <dir>', summary: 'data directory of the node (RINGPOST_DATA)' },
  { flags: '--config <file>', summary: 'configuration file that names the data directory' },
  ...remoteOptions,
  { flags: '--json', summary: 'print JSON for scripts' },
];

/** Returns all options of a command, including those that it shares with others. */
export const optionsOf = (row: CliRow): readonly OptionSpec[] =>
  row.needs === 'node' ? [...(row.options ?? []), ...nodeOptions] : (row.options ?? []);

const helpHint = '(add --help to any command for its usage)';

export function buildProgram(spec: ProgramSpec): Program {
  const root = new Command('ringpost');
  root
    .version(spec.version, '--version', 'print the version')
    .helpOption('-h, --help', 'show help for a command')
    .exitOverride()
    .showSuggestionAfterError(true)
    .showHelpAfterError(helpHint)
    .configureHelp({ showGlobalOptions: false })
    .configureOutput({ writeErr: (text) => spec.io.err(text), writeOut: (text) => void spec.io.out(text) });
  if (spec.about !== undefined) {
    const steps = spec.about.firstSteps.map((step) => `  $ ${step}\n`).join('');
    root.description(spec.about.description).addHelpText('after', `\nFirst steps:\n${steps}`);
  }

  const nouns = new Map<string, Command>();
  for (const row of spec.rows) {
    const [first = '', second] = row.name.split(' ');
    if (second === undefined) {
      addRow(root, first, row, spec);
      continue;
    }
    let noun = nouns.get(first);
    if (noun === undefined) {
      noun = root.command(first).description(spec.nouns.get(first) ?? first);
      nouns.set(first, noun);
    }
    addRow(noun, second, row, spec);
  }
  for (const noun of nouns.values()) {
    noun.summary(`${noun.description()}: ${noun.commands.map((verb) => verb.name()).join(', ')}`);
  }
  for (const command of root.commands) command.helpGroup(`${spec.headings?.get(command.name()) ?? 'Commands'}:`);
  root.commandsGroup('Help:').helpCommand('help [command]', 'Show the options and examples of a command');
  // Last, so that the subcommands do not inherit it and still list their arguments.
  root.configureHelp({ ...root.configureHelp(), subcommandTerm: (command) => command.name() });
  return {
    async parse(words) {
      try {
        await root.parseAsync(words, { from: 'user' });
      } catch (error) {
        throw error instanceof CommanderError ? new CommandLineError(error) : error;
      }
    },
  };
}

function addRow(parent: Command, word: string, row: CliRow, spec: ProgramSpec): void {
  const command = parent.command(word).summary(row.summary).description(describe(row));
  for (const argument of row.args ?? []) command.addArgument(new Argument(argument.name, argument.summary));
  if (row.args?.some(({ takesDashes }) => takesDashes) === true) command.allowUnknownOption();
  for (const option of optionsOf(row)) command.addOption(optionOf(option));
  const examples = row.examples.map((example) => `  $ ${example}`).join('\n');
  command.addHelpText('after', `\nExamples:\n${examples}`);
  command.action(async (...given: unknown[]) => {
    const args = new Map(
      (row.args ?? []).map((argument, i) => [argumentName(argument), tidyTyped(argument.name, given[i]) as string]),
    );
    const values = command.options.map((option) => {
      const name = option.attributeName();
      return [name, tidyTyped(option.flags, command.getOptionValue(name))];
    });
    await spec.run(row, new Input(args, Object.fromEntries(values)));
  });
}

const describe = (row: CliRow): string => `${row.summary}.${row.details === undefined ? '' : `\n\n${row.details}`}`;

const argumentName = (argument: ArgumentSpec): string => argument.name.replace(/[<>[\].]/g, '');

function optionOf(spec: OptionSpec): Option {
  const option = new Option(spec.flags, spec.summary);
  if (spec.isRepeatable === true) {
    option.argParser((value: string, before: string[] | undefined) => [...(before ?? []), value]);
  }
  return option;
}

/** The reference of the command line, from the table that `--help` uses. */
import { systemIo } from '../../../runtime/cli/io.ts';
import type { CliRow } from '../../../runtime/cli/cli-row.ts';
import { allCommands } from '../../../app/commands.ts';
import { anchorOf } from '../markdown.ts';
import { code, page, prose, table } from './page.ts';

const introduction = `Every command has \`--help\`. The exit status is 0 for success, 1 for an [error](errors.md) and 2 for wrong usage.

A command that talks to a running node finds it through the admin socket in its data directory, and also takes these options:

| option | meaning |
| --- | --- |
| \`--data <dir>\` | The data directory of the node. The default is \`$RINGPOST_DATA\`, or else \`./data\` or [the installed node](../setup/install.md#the-installed-node). |
| \`--config <file>\` | The configuration file of the node, which names its data directory. |
| \`--json\` | Print JSON for scripts. |`;

export async function cliPage(): Promise<string> {
  const { rows } = await allCommands({ version: '0', program: 'ringpost', io: systemIo() });
  const index = rows.map(({ name, summary }) => [`[${code(name)}](#${anchorOf(`ringpost ${name}`)})`, summary]);
  return page('Command line', [introduction, table(['command', 'purpose'], index), ...rows.map(commandSection)]);
}

function commandSection({ name, summary, details, args = [], options = [], examples, needs }: CliRow): string {
  const parameters = [
    ...args.map((argument) => [code(argument.name), argument.summary]),
    ...options.map((option) => [code(option.flags), option.summary]),
  ];
  const usage = code(['ringpost', name, ...args.map((argument) => argument.name)].join(' '));
  return [
    `## ringpost ${name}`,
    `${usage}: ${prose(summary)}.${needs === 'node' ? ' Talks to a running node.' : ''}`,
    ...(details === undefined ? [] : [prose(details)]),
    ...(parameters.length === 0 ? [] : [table(['argument or option', 'meaning'], parameters)]),
    ['```sh', ...examples, '```'].join('\n'),
  ].join('\n\n');
}

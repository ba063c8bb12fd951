/** `ringpost suppression`: list, add, remove, import and export. */
import type { Cli, CliRow, OptionSpec } from '../../../../runtime/cli/cli-row.ts';
import { wrongUsage } from '../../../../runtime/cli/codes.ts';
import type { Input } from '../../../../runtime/cli/input.ts';
import { startProgress } from '../../../../runtime/cli/progress.ts';
import { formatCount, formatPlural, formatTime } from '../../../../runtime/cli/units.ts';
import { type SuppressionReason, suppressionReasons } from '../../../tracking/suppression/protocol.ts';
import { parseTimeOption } from '../../../../runtime/cli/time-option.ts';
import { csvLine } from '../../../mail/table/csv-cells.ts';
import { columnFlags } from '../../cli-parts/imported-text.ts';
import {
  globalSender,
  type ListedSuppression,
  suppressionAdd,
  suppressionList,
  suppressionRemove,
} from './suppression-admin.ts';

const reasonNames = suppressionReasons.join(', ');
const pageAddresses = 2_000;

const senderOption = (summary: string): OptionSpec => ({ flags: '--sender <address>', summary });
const progressOption = { flags: '--progress', summary: 'show progress even when standard error is not a terminal' };
const filterOptions: readonly OptionSpec[] = [
  senderOption('only the list of this account; global for the global list'),
  { flags: '--reason <reason>', summary: `only one of ${reasonNames}` },
  { flags: '--since <time>', summary: 'only entries added since then, e.g. 7d or 2026-03-01' },
];

export const suppressionCli: readonly CliRow[] = [
  {
    name: 'suppression list',
    permission: suppressionList.permission,
    summary: suppressionList.summary,
    details: 'Without --sender it shows the global list and the lists of all senders. The entries are not sorted.',
    args: [{ name: '[address]', summary: 'only the entries of this recipient' }],
    options: filterOptions,
    examples: [
      'ringpost suppression list bob@example.net',
      'ringpost suppression list --sender shop@example.org --reason bounce --since 7d',
    ],
    needs: 'node',
    async run(cli, input) {
      async function* rows(): AsyncGenerator<ListedSuppression> {
        for await (const page of pages(cli, input)) yield* page;
      }
      await cli.printList({
        rows: rows(),
        columns: [
          { title: 'ADDRESS', cell: ({ address }) => address },
          { title: 'REASON', cell: ({ reason }) => reason },
          { title: 'SENDER', cell: ({ sender }) => sender },
          { title: 'CREATED', cell: ({ createdAtMs }) => formatTime(createdAtMs) },
          { title: 'NOTE', cell: ({ note }) => note ?? '' },
          {
            title: 'EXPIRES',
            cell: ({ expiresAtMs }) => (expiresAtMs === undefined ? 'never' : formatTime(expiresAtMs)),
          },
        ],
        empty: 'No suppressed addresses.',
      });
    },
  },
  {
    name: 'suppression add',
    permission: suppressionAdd.permission,
    summary: suppressionAdd.summary,
    details: 'The reason unsubscribe stops only bulk mail. The other reasons also stop transactional mail.',
    args: [{ name: '<addresses...>', summary: 'e.g. bob@example.net' }],
    options: [
      senderOption('the account whose mail is stopped; default: global, for all senders'),
      { flags: '--reason <reason>', summary: `${reasonNames}; default: manual` },
      { flags: '--note <text>', summary: 'kept with the entry' },
    ],
    examples: [
      'ringpost suppression add bob@example.net',
      'ringpost suppression add bob@example.net --sender shop@example.org --reason unsubscribe',
    ],
    needs: 'node',
    async run(cli, input) {
      const [reason, note] = [reasonOf(input), input.option('note') ?? undefined];
      const entries = input.arguments('addresses').map((address) => ({ address, reason, note }));
      await cli.print(
        await cli.node.call(suppressionAdd, { sender: senderOf(input), entries }),
        ({ added, existed }) => `${formatCount(added)} added, ${formatCount(existed)} existed.`,
      );
    },
  },
  {
    name: 'suppression remove',
    permission: suppressionRemove.permission,
    summary: suppressionRemove.summary,
    args: [{ name: '<address>', summary: 'e.g. bob@example.net' }],
    options: [
      senderOption('the account whose list is changed; default: global'),
      { flags: '--reason <reason>', summary: `remove only this one of ${reasonNames}` },
    ],
    examples: [
      'ringpost suppression remove bob@example.net',
      'ringpost suppression remove bob@example.net --sender shop@example.org --reason bounce',
    ],
    needs: 'node',
    async run(cli, input) {
      const args = { address: input.argument('address'), sender: senderOf(input), reason: reasonOf(input) };
      await cli.print(await cli.node.call(suppressionRemove, args), ({ removed }) =>
        removed
          .map(({ address, reason, sender }) => `Removed ${address} (${reason}) from the list "${sender}".`)
          .join('\n'),
      );
    },
  },
  {
    name: 'suppression import',
    permission: suppressionAdd.permission,
    summary: 'Suppress the addresses in a CSV file',
    details:
      'Reads one address per line, or CSV with a header row (address, reason, sender, created, note). Only the address is required.\n' +
      'Rows without a sender go on the global list. Existing entries are not changed, so the command can be repeated.',
    args: [{ name: '<file>', summary: 'CSV file or list of addresses; - for standard input' }],
    options: [
      senderOption('put all rows on the list of this account, or on global'),
      { flags: '--reason <reason>', summary: `reason of the rows that have none: ${reasonNames}; default: manual` },
      ...columnFlags,
      { flags: '--encoding <name>', summary: 'encoding of a file that is not UTF-8 or UTF-16, e.g. windows-1252' },
      progressOption,
    ],
    examples: [
      'ringpost suppression import suppressions.csv',
      'ringpost suppression import left.txt --sender shop@example.org --reason unsubscribe',
    ],
    needs: 'node',
    async run(cli, input) {
      const { importSuppressions } = await import('./suppression-import.ts');
      await importSuppressions(cli, input, { sender: senderOf(input), reason: reasonOf(input) ?? 'manual' });
    },
  },
  {
    name: 'suppression export',
    permission: suppressionList.permission,
    summary: 'Write suppressed addresses as CSV to standard output',
    details:
      'A cell that a spreadsheet would read as a formula or a number gets a leading apostrophe, which the import removes.',
    options: [
      ...filterOptions,
      { flags: '--bom', summary: 'begin with a byte order mark, which Excel needs to read UTF-8' },
      progressOption,
    ],
    examples: [
      'ringpost suppression export > suppressions.csv',
      'ringpost suppression export --sender shop@example.org --reason unsubscribe',
    ],
    needs: 'node',
    run: exportCsv,
  },
];

const senderOf = (input: Input): string | undefined => {
  const sender = input.option('sender') ?? undefined;
  return sender?.toLowerCase() === globalSender ? globalSender : sender;
};

function reasonOf(input: Input): SuppressionReason | undefined {
  const text = input.option('reason');
  const reason = suppressionReasons.find((name) => name === text?.toLowerCase());
  if (text !== null && reason === undefined) throw wrongUsage(`--reason must be one of ${reasonNames}, not "${text}".`);
  return reason;
}

async function* pages(cli: Cli, input: Input): AsyncGenerator<readonly ListedSuppression[], void, undefined> {
  const since = input.option('since');
  const filter = {
    address: input.argumentOr('address', undefined),
    sender: senderOf(input),
    reason: reasonOf(input),
    sinceMs: since === null ? undefined : parseTimeOption('--since', since, cli.clock.nowMs()),
  };
  let after: string | null = null;
  do {
    const page: { entries: ListedSuppression[]; next: string | null } = await cli.node.call(suppressionList, {
      ...filter,
      after,
      limit: pageAddresses,
    });
    yield page.entries;
    after = page.next;
  } while (after !== null);
}

async function exportCsv(cli: Cli, input: Input): Promise<void> {
  if (cli.isJson) throw wrongUsage('The export is CSV. For JSON, run "ringpost suppression list --json".');
  const progress = startProgress(cli.io, cli.clock, 'entries', input.flag('progress'));
  // Written with the first page, so that a refused export leaves no file that looks like an empty list.
  let header =
    (input.flag('bom') ? '\ufeff' : '') + csvLine(['address', 'reason', 'sender', 'created', 'mailId', 'note']);
  let count = 0;
  for await (const page of pages(cli, input)) {
    const lines = page.map(({ address, reason, sender, createdAtMs, mailId, note }) =>
      csvLine([address, reason, sender, formatTime(createdAtMs), mailId ?? '', note ?? '']),
    );
    await cli.io.out(header + lines.join(''));
    header = '';
    progress.report((count += page.length), null);
  }
  progress.end();
  cli.note(`Exported ${formatPlural(count, 'entry', 'entries')}.`);
}

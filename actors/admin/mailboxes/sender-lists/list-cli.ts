/** `ringpost block` and `ringpost allow`: add, list, remove, import and export. */
import { parseDuration } from '../../../../runtime/base/durations.ts';
import { refused } from '../../../../runtime/base/errors.ts';
import type { Cli, CliRow, OptionSpec } from '../../../../runtime/cli/cli-row.ts';
import { wrongUsage } from '../../../../runtime/cli/codes.ts';
import type { Input } from '../../../../runtime/cli/input.ts';
import { sourceName } from '../../../../runtime/cli/lines.ts';
import { startProgress } from '../../../../runtime/cli/progress.ts';
import { formatCount, formatPlural, formatTime, safeText } from '../../../../runtime/cli/units.ts';
import { listLimits, type ListName, type NewEntry } from '../../../inbound/sender-lists/protocol.ts';
import { csvLine } from '../../../mail/table/csv-cells.ts';
import { columnFlags, columnOptionsOf, readImportedLines } from '../../cli-parts/imported-text.ts';
import { parseCsvTime } from '../../../../runtime/base/csv-time.ts';
import { type EntryPage, type ListedEntry, listRows } from './list-admin.ts';
import type { Owner } from '../../../people/sender-lists/list-stores.ts';

const problemsShownMax = 100;
/** Keeps each turn short, so that an import does not delay mail. */
const entriesPerCall = 250;

const ownerOptions: readonly OptionSpec[] = [
  { flags: '--domain <domain>', summary: 'the list for mail to this hosted domain' },
  { flags: '--account <address>', summary: 'the personal list of this account' },
];
const entryOptions: readonly OptionSpec[] = [
  { flags: '--note <text>', summary: 'kept with the entry, and never shown to the sender' },
  {
    flags: '--expires <time>',
    isAlwaysEchoed: true,
    summary: 'a duration such as 30d, or a time in UTC such as 2027-03-01; default: never',
  },
];
const progressOption = { flags: '--progress', summary: 'show progress even when standard error is not a terminal' };
const values = { name: '<values...>', summary: 'addresses, domains, *.domain, IP addresses or networks' };

const wording = {
  block: {
    details:
      'A block matches the client, the envelope sender and From, and refuses with 550. A domain includes its subdomains.\n' +
      'Without --domain it applies to the whole server. With --account the mail goes to Junk instead.',
    examples: [
      'spam@example.net',
      "example.net 198.51.100.0/24 --domain example.org --expires 30d --note 'ticket 4711'",
    ],
    options: [],
  },
  allow: {
    details:
      'Allowed mail passes greylisting and the spam score, but is still scanned for viruses. A sender must be confirmed by SPF or DKIM,\n' +
      'unless --network names its servers. Such a pair, and a network alone, also pass DMARC.',
    examples: ['news@example.net', "example.com --network 192.0.2.0/24 --note 'broken SPF'"],
    options: [{ flags: '--network <network>', summary: 'the clients that may use this sender without authentication' }],
  },
} as const;

const rowsOf = (list: ListName): readonly CliRow[] => [
  {
    name: `${list} add`,
    permission: listRows[list].add.permission,
    summary: listRows[list].add.summary,
    details: `${wording[list].details}\nAdding an entry again replaces its note and expiry.`,
    args: [values],
    options: [...ownerOptions, ...wording[list].options, ...entryOptions],
    examples: wording[list].examples.map((example) => `ringpost ${list} add ${example}`),
    needs: 'node',
    async run(cli, input) {
      const entries = namesOf(list, input).map((name) => ({ ...name, ...detailsOf(cli, list, input) }));
      const answer = await cli.node.call(listRows[list].add, { ...ownerOf(input), entries });
      await cli.print(answer, formatAdded);
      if (answer.warning !== null) cli.note(`warning: ${answer.warning}`);
    },
  },
  {
    name: `${list} list`,
    permission: listRows[list].list.permission,
    summary: listRows[list].list.summary,
    details:
      'Without --domain it shows the lists of the server and of all domains. The entries of a list are not sorted.',
    args: [{ name: '[search]', summary: 'only entries that contain this text, or cover this sender or client' }],
    options: ownerOptions,
    examples: [`ringpost ${list} list`, `ringpost ${list} list 192.0.2.7 --domain example.org`],
    needs: 'node',
    async run(cli, input) {
      async function* rows(): AsyncGenerator<ListedEntry> {
        for await (const page of pages(cli, list, input, input.argumentOr('search', undefined))) yield* page;
      }
      await cli.printList<ListedEntry>({
        rows: rows(),
        columns: [
          { title: 'SENDER', cell: ({ sender, network }) => (network === null ? sender : `${sender} from ${network}`) },
          { title: 'FOR', cell: ({ domain }) => domain ?? input.option('account') ?? 'server' },
          { title: 'EXPIRES', cell: ({ expiresAtMs }) => (expiresAtMs === null ? 'never' : formatTime(expiresAtMs)) },
          { title: 'NOTE', cell: ({ note }) => note ?? '' },
        ],
        empty: noEntries(list, input),
      });
    },
  },
  {
    name: `${list} remove`,
    permission: listRows[list].remove.permission,
    summary: listRows[list].remove.summary,
    args: [values],
    options: [...ownerOptions, ...wording[list].options],
    examples: [`ringpost ${list} remove ${wording[list].examples[0]}`],
    needs: 'node',
    async run(cli, input) {
      const entries = namesOf(list, input);
      await cli.print(await cli.node.call(listRows[list].remove, { ...ownerOf(input), entries }), ({ removed }) => {
        const others = entries.length - removed.length;
        return `Removed ${removed.map(({ sender }) => sender).join(', ')}.${others === 0 ? '' : ` Not listed: ${formatCount(others)}.`}`;
      });
    },
  },
  {
    name: `${list} import`,
    permission: listRows[list].add.permission,
    summary: `Add the entries of a file to ${list === 'allow' ? 'an' : 'a'} ${list} list`,
    details:
      'Reads one entry per line, a Postfix access table, or CSV with a header row (sender, network, scope, note, expires).\n' +
      'If a line is invalid, nothing is imported. The command can be repeated.',
    args: [{ name: '<file>', summary: 'the list; - for standard input' }],
    options: [
      ...ownerOptions,
      ...entryOptions,
      { flags: '--skip-invalid', summary: 'import the valid lines of a file that also has invalid ones' },
      { flags: '--dry-run', summary: 'only check the file' },
      ...columnFlags,
      { flags: '--encoding <name>', summary: 'encoding of a file that is not UTF-8 or UTF-16, e.g. windows-1252' },
      progressOption,
    ],
    examples: [
      `ringpost ${list} import senders.txt`,
      `ringpost ${list} import /etc/postfix/sender_access --domain example.org`,
    ],
    needs: 'node',
    run: (cli, input) => importFile(cli, list, input),
  },
  {
    name: `${list} export`,
    permission: listRows[list].list.permission,
    summary: `Write the ${list} lists as CSV to standard output`,
    options: [
      ...ownerOptions,
      { flags: '--bom', summary: 'begin with a byte order mark, which Excel needs to read UTF-8' },
      progressOption,
    ],
    examples: [`ringpost ${list} export > ${list}.csv`],
    needs: 'node',
    run: (cli, input) => exportCsv(cli, list, input),
  },
];

export const senderListCli: readonly CliRow[] = [...rowsOf('block'), ...rowsOf('allow')];

const formatAdded = ({ added, existed }: Readonly<Record<'added' | 'existed', number>>): string =>
  `${formatCount(added)} added, ${formatCount(existed)} existed.`;

function ownerOf(input: Input): Owner {
  const [domain, account] = [input.option('domain') ?? undefined, input.option('account') ?? undefined];
  if (domain !== undefined && account !== undefined) throw wrongUsage('Use --domain or --account, not both.');
  return { domain, account };
}

function namesOf(list: ListName, input: Input): NewEntry[] {
  const network = list === 'allow' ? input.option('network') : null;
  return input.arguments('values').map((sender) => ({ sender, ...(network !== null && { network }) }));
}

function detailsOf(cli: Cli, list: ListName, input: Input): Omit<NewEntry, 'sender'> {
  const [note, expires] = [input.option('note'), input.option('expires')];
  if (list === 'block' && input.option('account') !== null && (note ?? expires) !== null) {
    throw wrongUsage('The blocks of an account have no --note and no --expires.');
  }
  const noted = note === null ? {} : { note };
  if (expires === null || /^never$/i.test(expires)) return noted;
  const expiresInMs = /[a-z]/i.test(expires) ? parseDuration(expires) : null;
  if (expiresInMs !== null && expiresInMs > 0) return { ...noted, expiresInMs };
  const expiresAtMs = parseCsvTime(expires);
  if (expiresAtMs === null)
    throw wrongUsage(`--expires must be a duration such as 30d, or a time such as 2027-03-01, not "${expires}".`);
  if (expiresAtMs <= cli.clock.nowMs())
    throw wrongUsage(`--expires ${expires} is in the past. A time without an offset is UTC.`);
  return { ...noted, expiresAtMs };
}

async function* pages(cli: Cli, list: ListName, input: Input, search?: string): AsyncGenerator<readonly ListedEntry[]> {
  let after: string | null = null;
  do {
    const page: EntryPage = await cli.node.call(listRows[list].list, {
      ...ownerOf(input),
      search,
      after,
      limit: 2_000,
    });
    yield page.entries;
    after = page.next;
  } while (after !== null);
}

/** Reads and checks the whole file, and reports each line that is left out. */
async function importedEntries(cli: Cli, list: ListName, input: Input) {
  const { readListFile } = await import('./list-file.ts');
  const file = readListFile(await readImportedLines(cli, input), list, ownerOf(input), columnOptionsOf(cli, input));
  const { problems, otherLines } = file;
  const name = sourceName(input.argument('file'));
  for (const warning of file.warnings) cli.note(safeText(`warning: ${warning}`));
  for (const { line, problem } of problems.slice(0, problemsShownMax))
    cli.note(safeText(`line ${line}: ${problem}`), problem);
  if (problems.length > 0 && !input.flag('skip-invalid')) {
    throw refused('nothingImported', {
      problem: `${name} has ${formatPlural(problems.length, 'invalid line')}. Nothing was imported.`,
      fix: 'correct the file, or use --skip-invalid.',
    });
  }
  if (otherLines.length > 0) {
    const other = list === 'block' ? 'allow' : 'block';
    cli.note(
      `warning: left out ${formatPlural(otherLines.length, 'line')} for the ${other} list, the first at line ${otherLines[0]}. Run "ringpost ${other} import" on the same file.`,
    );
  }
  const entries = file.entries.filter(({ entry: { expiresAtMs = Infinity } }) => expiresAtMs > cli.clock.nowMs());
  const expired = file.entries.length - entries.length;
  if (expired > 0) cli.note(`warning: left out ${formatPlural(expired, 'entry', 'entries')} whose expiry has passed.`);
  if (entries.length > 0) return { entries, skipped: problems.length + otherLines.length + expired };
  throw refused('nothingImported', {
    problem: `${name} contains no entries for the ${list} list.`,
    fix: `write one per line; "ringpost ${list} import --help" shows the formats.`,
  });
}

async function importFile(cli: Cli, list: ListName, input: Input): Promise<void> {
  const [owner, { note, ...expiry }] = [ownerOf(input), detailsOf(cli, list, input)];
  const { entries, skipped } = await importedEntries(cli, list, input);
  const { account } = owner;
  const shares = Map.groupBy(entries, ({ domain }) => (account === undefined ? (owner.domain ?? domain) : undefined));
  for (const [domain, share] of shares) {
    const countMax =
      listLimits[account !== undefined ? 'accountMax' : domain !== undefined ? 'domainMax' : 'serverMax'];
    if (share.length > countMax) {
      throw refused('senderListFull', {
        problem: `${account ?? domain ?? 'The server'} can have at most ${countMax} entries, not ${share.length}. Nothing was imported.`,
        fix: 'shorten the file.',
      });
    }
    // Shows a missing domain or permission before anything is stored.
    await cli.node.call(listRows[list].add, { domain, account, entries: [] });
  }
  if (input.flag('dry-run'))
    return await cli.print(
      { valid: entries.length, skipped },
      ({ valid }) => `${formatPlural(valid, 'entry', 'entries')} can be imported. Nothing was changed.`,
    );
  const progress = startProgress(cli.io, cli.clock, 'entries', input.flag('progress'));
  const total = { added: 0, existed: 0, skipped };
  let warning: string | null = null;
  try {
    for (const [domain, share] of shares) {
      for (let at = 0; at < share.length; at += entriesPerCall) {
        const batch = share
          .slice(at, at + entriesPerCall)
          .map(({ entry }) => ({ note, ...(entry.expiresAtMs === undefined && expiry), ...entry }));
        const answer = await cli.node.call(listRows[list].add, { domain, account, entries: batch });
        total.added += answer.added;
        total.existed += answer.existed;
        warning = answer.warning ?? warning;
        progress.report(total.added + total.existed, (total.added + total.existed) / entries.length);
      }
    }
  } finally {
    progress.end();
    const stored = total.added + total.existed;
    if (stored < entries.length)
      cli.note(
        `Stopped after ${formatCount(stored)} of ${formatCount(entries.length)} entries. Repeat the command to add the rest.`,
      );
  }
  await cli.print(total, () => `${formatAdded(total)}${skipped === 0 ? '' : ` ${formatCount(skipped)} left out.`}`);
  if (warning !== null) cli.note(`warning: ${warning}`);
}

async function exportCsv(cli: Cli, list: ListName, input: Input): Promise<void> {
  if (cli.isJson) throw wrongUsage(`The export is CSV. For JSON, run "ringpost ${list} list --json".`);
  const progress = startProgress(cli.io, cli.clock, 'entries', input.flag('progress'));
  // Written with the first page, so that a refused export leaves no file that looks like an empty list.
  let header = (input.flag('bom') ? '\ufeff' : '') + csvLine(['sender', 'network', 'list', 'scope', 'note', 'expires']);
  let count = 0;
  for await (const page of pages(cli, list, input)) {
    const lines = page.map(({ sender, network, domain, note, expiresAtMs }) =>
      csvLine([
        sender,
        network ?? '',
        list,
        domain ?? '',
        note ?? '',
        expiresAtMs === null ? '' : formatTime(expiresAtMs),
      ]),
    );
    await cli.io.out(header + lines.join(''));
    header = '';
    progress.report((count += page.length), null);
  }
  progress.end();
  cli.note(`Exported ${formatPlural(count, 'entry', 'entries')}.`);
}

function noEntries(list: ListName, input: Input): string {
  const { account, domain } = ownerOf(input);
  const owner = account ?? domain;
  const none = input.argumentOr('search', null) === null ? 'No entries' : 'No matching entries';
  const where = owner === undefined ? 'lists of the server and its domains' : `list of ${safeText(owner)}`;
  return `${none} on the ${list} ${where}.${account === undefined ? ' For the list of an account, use --account.' : ''}`;
}

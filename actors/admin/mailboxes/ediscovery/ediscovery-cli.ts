/** `ringpost ediscovery search|export`. Both fail unless they have covered every message in their scope. */
import { dayMs } from '../../../../runtime/base/durations.ts';
import { OperationError, problemOf } from '../../../../runtime/base/errors.ts';
import { formatSize } from '../../../../runtime/base/sizes.ts';
import { backoffMs, sleep } from '../../../../runtime/base/waiting.ts';
import type { Cli, CliRow, OptionSpec } from '../../../../runtime/cli/cli-row.ts';
import { badFile, nodeWentAway, wrongUsage } from '../../../../runtime/cli/codes.ts';
import type { Input } from '../../../../runtime/cli/input.ts';
import { type Progress, startProgress } from '../../../../runtime/cli/progress.ts';
import { formatPlural, formatTime, safeText } from '../../../../runtime/cli/units.ts';
import { type AddressOwner, describeOwner } from '../../../operations/calls/address-owners.ts';
import { cut, queryOf } from '../mailbox/mailbox-cli.ts';
import { decodeFrames } from '../../../mail/message-frames.ts';
import { parseTimeOption } from '../../../../runtime/cli/time-option.ts';
import { ediscoveryExport, ediscoverySearch, type ExportHead } from './ediscovery-admin.ts';
import { ExportDirectory } from '../../../operations/ediscovery/export-directory.ts';
import {
  countHit,
  countUnsearched,
  exportFiles,
  gapsText,
  type Hit,
  noTotals,
  Repeats,
  type Totals,
  unreadableMail,
} from '../../../operations/ediscovery/hits.ts';
import type { PageEnd } from '../../../operations/ediscovery/pages.ts';
import type { Request } from '../../../operations/ediscovery/sources.ts';

/** About half a minute of waiting, which outlasts a failover. */
const attemptsMax = 8;
const namedUnsearchedMax = 20;

const scopeOptions: readonly OptionSpec[] = [
  { flags: '--domain <domain>', summary: 'the mailboxes of this domain; can be repeated', isRepeatable: true },
  {
    flags: '--account <address>',
    summary: 'every mailbox that has or had this address; can be repeated',
    isRepeatable: true,
  },
  { flags: '--mailbox <id>', summary: 'only this one of the mailboxes that have had an address' },
  {
    flags: '--since <time>',
    isAlwaysEchoed: true,
    summary: 'mail that arrived from this time on, such as 2026-01-01 or 30d',
  },
  { flags: '--until <time>', isAlwaysEchoed: true, summary: 'mail that arrived before this time' },
  { flags: '--time-zone <zone>', summary: 'time zone of before: and after:, such as Europe/Berlin (default: UTC)' },
  { flags: '--include-unsearched', summary: 'add the messages that could not be searched in full to the result' },
  { flags: '--progress', summary: 'show progress even when standard error is not a terminal' },
];

function requestOf({ clock }: Cli, input: Input, words: readonly string[], others: readonly string[] = []): Request {
  const timeOf = (name: 'since' | 'until'): number | null => {
    const text = input.option(name);
    return text === null ? null : parseTimeOption(`--${name}`, text, clock.nowMs());
  };
  const [sinceMs, untilMs] = [timeOf('since'), timeOf('until')];
  if (sinceMs !== null && sinceMs === untilMs && sinceMs % dayMs === 0) {
    throw wrongUsage({
      problem: `The period is empty, because it ends before --until ${input.option('until')} begins.`,
      fix: `for that whole day, use --until ${new Date(sinceMs + dayMs).toISOString().slice(0, 10)}.`,
    });
  }
  const matching = queryOf(words, others);
  return {
    matching: words.length === 0 ? null : matching,
    domains: [...input.options('domain')],
    addresses: [...input.options('account')],
    mailboxId: input.option('mailbox'),
    sinceMs,
    untilMs,
    timeZone: input.option('time-zone') ?? 'UTC',
    ...(input.flag('include-unsearched') && { includeUnsearched: true }),
  };
}

/** Repeats a page after a transient error. A read from object storage has had its own attempts. */
async function persistently<Result>({ clock }: Cli, page: () => Promise<Result>): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await page();
    } catch (error) {
      const mayPass = error instanceof OperationError && error.transient && !error.code.startsWith('objectStore');
      if (!mayPass || attempt === attemptsMax) throw error;
      await sleep(clock, backoffMs(250, attempt - 1));
    }
  }
}

const report = (progress: Progress, { messages }: Totals, { searched, mailboxes }: PageEnd): void =>
  progress.report(messages, mailboxes === 0 ? 1 : searched / mailboxes);

function noteUnreadable(cli: Cli, { custodian, folder, state, mailId, error }: Hit): void {
  if (error === null) return;
  const line = safeText(
    `Cannot read ${mailId} of ${custodian} (${folder || state}): ${problemOf(error)} [${error.code}]`,
  );
  cli.note(line, line);
}

/** @param advice says where they are listed */
function noteUnsearched(cli: Cli, { unsearched, unreadable, searchedInFull }: Totals, advice: string): void {
  if (searchedInFull || (unsearched === 0 && unreadable > 0)) return;
  const line =
    unsearched === 0
      ? 'warning: An earlier version ran a part of the search, and did not report what it could not search in full.'
      : `warning: ${formatPlural(unsearched, 'message')} could not be searched in full, and may match. ${advice}`;
  cli.note(line, line);
}

function noteGaps(cli: Cli, hit: Hit): void {
  const line = safeText(
    `Not searched in full: ${hit.mailId} of ${hit.custodian}, "${cut(hit.subject, 50)}". ${gapsText(hit)}`,
  );
  cli.note(line, line);
}

function noteOwners(cli: Cli, owners: PageEnd['owners']): void {
  for (const [address, own] of Map.groupBy(owners, (owner) => owner.address)) {
    const first =
      own.length === 1
        ? `${address} no longer has an account. The result has the mail of its earlier owner:`
        : `warning: ${address} has had ${own.length} owners. The result has the mail of each; to choose one, add its --mailbox:`;
    const text = [first, ...own.map((owner) => `  ${describeOwner(owner)}`)].map((line) => safeText(line)).join('\n');
    cli.note(text, text);
  }
}

const totalsText = ({ messages, sizeBytes, mailboxes }: Totals): string =>
  `${formatPlural(messages, 'message')} (${formatSize(sizeBytes)}) from ${mailboxes} ${mailboxes === 1 ? 'mailbox' : 'mailboxes'}`;

/** @param owners receives those of the pages */
async function* hitsOf(
  cli: Cli,
  request: Request,
  totals: Totals,
  progress: Progress,
  owners: AddressOwner[],
): AsyncIterable<Hit> {
  const repeats = new Repeats();
  const listed = new Repeats();
  for (let cursor: string | null = null; ;) {
    const args = { ...request, cursor };
    const page: PageEnd & { readonly messages: readonly Hit[] } = await persistently(cli, () =>
      cli.node.call(ediscoverySearch, args),
    );
    owners.splice(0, Infinity, ...page.owners);
    for (const hit of page.messages.filter((each) => repeats.add(each))) {
      countHit(totals, hit);
      noteUnreadable(cli, hit);
      yield hit;
    }
    const namesLeft = Math.max(0, namedUnsearchedMax - totals.unsearched);
    for (const hit of countUnsearched(totals, listed, page.unsearched).slice(0, namesLeft)) noteGaps(cli, hit);
    totals.mailboxes = page.searched;
    report(progress, totals, page);
    if (page.next === null) return progress.end();
    cursor = page.next;
  }
}

const search: CliRow = {
  name: 'ediscovery search',
  permission: ediscoverySearch.permission,
  summary: ediscoverySearch.summary,
  details:
    'The query is that of "ringpost mailbox search". Without --domain and --account, it searches every mailbox that you\n' +
    'may see. Without a query, it lists all mail in the scope. It fails if a message could not be read. The audit log\n' +
    'records the query and the scope. It warns of messages that it could not search in full, such as encrypted ones.',
  args: [{ name: '[query...]', summary: 'the query, as one or several words', takesDashes: true }],
  options: scopeOptions,
  examples: [
    `ringpost ediscovery search '"project falcon" OR from:rival.example' --since 2026-01-01`,
    'ringpost ediscovery search invoice --domain example.org --json',
  ],
  needs: 'node',
  async run(cli, input) {
    const request = requestOf(cli, input, input.arguments('query'));
    const totals = noTotals();
    const progress = startProgress(cli.io, cli.clock, 'messages found', input.flag('progress'));
    const owners: AddressOwner[] = [];
    const custodianOf = ({ custodian, isAccountRemoved, mailboxId }: Hit): string => {
      const isAmbiguous = owners.some((owner) => owner.custodian === custodian && owner.mailboxId !== mailboxId);
      return `${custodian}${isAccountRemoved ? ' (removed)' : ''}${isAmbiguous && mailboxId ? ` ${mailboxId}` : ''}`;
    };
    await cli.printList({
      rows: hitsOf(cli, request, totals, progress, owners),
      columns: [
        { title: 'CUSTODIAN', cell: custodianOf },
        {
          title: 'STATE',
          cell: (hit) => (hit.error === null ? `${hit.state}${hit.gaps ? ', unsearched' : ''}` : 'unreadable'),
        },
        { title: 'FOLDER', cell: (hit) => cut(hit.folder, 24) },
        { title: 'RECEIVED', cell: (hit) => formatTime(hit.receivedAtMs) },
        { title: 'FROM', cell: (hit) => cut(hit.from, 30) },
        { title: 'SUBJECT', cell: (hit) => cut(hit.subject, 50) },
      ],
      empty: 'No messages match.',
    });
    cli.note(`Found ${totalsText(totals)}.`);
    noteUnsearched(
      cli,
      totals,
      request.includeUnsearched ? 'The result has them.' : 'To list all of them, add --include-unsearched.',
    );
    noteOwners(cli, owners);
    if (totals.unreadable > 0) throw unreadableMail(totals.unreadable, 'the output above');
  },
};

async function openDirectory(cli: Cli, input: Input, path: string): Promise<ExportDirectory> {
  const words = input.arguments('query');
  if (input.flag('resume')) {
    const hasScope = words.length + input.options('domain').length + input.options('account').length > 0;
    if (
      hasScope ||
      input.flag('include-unsearched') ||
      ['mailbox', 'since', 'until', 'time-zone', 'format'].some((name) => input.option(name) !== null)
    )
      throw wrongUsage({
        problem: '--resume continues with the query and options of the first attempt.',
        fix: 'give only the path.',
      });
    return await ExportDirectory.resume(path);
  }
  const format = input.option('format') ?? 'eml';
  if (format !== 'eml' && format !== 'mbox') throw wrongUsage(`--format must be eml or mbox, not "${format}".`);
  const request = requestOf(cli, input, words, [path]);
  return await ExportDirectory.create(path, { request, format, startedMs: cli.clock.nowMs() });
}

async function exportPage(cli: Cli, directory: ExportDirectory, cursor: string | null): Promise<PageEnd> {
  const frames = cli.node.download(ediscoveryExport, { ...directory.plan.request, cursor });
  let end: PageEnd | undefined;
  for await (const { head, bytes } of decodeFrames<ExportHead>(frames)) {
    if ('failure' in head) throw new OperationError(head.failure);
    if ('end' in head)
      end = {
        ...head.end,
        ...(bytes.length > 0 && { unsearched: JSON.parse(Buffer.from(bytes).toString()) as Hit[] }),
      };
    else if (await directory.add(head.hit, bytes)) noteUnreadable(cli, head.hit);
  }
  if (end === undefined) throw nodeWentAway(undefined);
  await directory.endPage(end);
  return end;
}

async function runExport(cli: Cli, input: Input, path: string): Promise<void> {
  const directory = await openDirectory(cli, input, path);
  const progress = startProgress(cli.io, cli.clock, 'messages', input.flag('progress'));
  try {
    for (let { cursor } = directory; cursor !== undefined; { cursor } = directory) {
      const from = cursor;
      report(progress, directory.totals, await persistently(cli, () => exportPage(cli, directory, from)));
    }
  } catch (error) {
    progress.end();
    const isRefused = error instanceof OperationError && !error.transient;
    if (!(isRefused && (await directory.removeIfEmpty())))
      cli.note(`The export in ${directory.incompletePath} is incomplete. To continue, give its path and --resume.`);
    throw error;
  }
  progress.end();
  const { totals, owners } = directory;
  const written = await directory.finish(cli.clock.nowMs());
  const result = { path: written, complete: totals.unreadable === 0, ...totals, owners };
  await cli.print(result, () => `Wrote ${totalsText(totals)} to ${written}.`);
  const review = directory.plan.request.includeUnsearched
    ? 'The export has them.'
    : 'To export them for review, add --include-unsearched.';
  noteUnsearched(cli, totals, `See ${written}/${exportFiles.unsearched}. ${review}`);
  noteOwners(cli, owners);
  if (!result.complete) throw unreadableMail(totals.unreadable, `${written}/${exportFiles.manifest}`);
}

const exportRow: CliRow = {
  name: 'ediscovery export',
  permission: ediscoveryExport.permission,
  summary: 'Export the result of a search across mailboxes, with a manifest of hashes',
  details:
    'Without a query, it exports all mail in the scope. The directory is named PATH.incomplete until it has every message.\n' +
    'To check an export, run "sha256sum -c SHA256SUMS" in it. The audit log records the query and the scope.\n' +
    'unsearched.csv lists the messages that could not be searched in full, such as encrypted ones.',
  args: [
    { name: '<path>', summary: 'directory that does not exist yet' },
    { name: '[query...]', summary: 'the query, as one or several words', takesDashes: true },
  ],
  options: [
    { flags: '--format <name>', summary: 'eml (a file per message; default) or mbox (a file per mailbox)' },
    { flags: '--resume', summary: 'continue the interrupted export to this path' },
    ...scopeOptions,
  ],
  examples: [
    'ringpost ediscovery export case-17 --account ann@example.org',
    `ringpost ediscovery export falcon '"project falcon"' --domain example.org --format mbox`,
  ],
  needs: 'node',
  async run(cli, input) {
    const path = input.argument('path');
    await runExport(cli, input, path).catch((error: unknown) => {
      throw error instanceof Error && 'syscall' in error ? badFile(path, error.message) : error;
    });
  },
};

export const ediscoveryCli: readonly CliRow[] = [search, exportRow];

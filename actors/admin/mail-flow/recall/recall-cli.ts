/** `ringpost mailbox recall` and `ringpost quarantine recalled`. */
import { durationInWords } from '../../../../runtime/base/durations.ts';
import { refused } from '../../../../runtime/base/errors.ts';
import type { Cli, CliRow } from '../../../../runtime/cli/cli-row.ts';
import type { Input } from '../../../../runtime/cli/input.ts';
import { startProgress } from '../../../../runtime/cli/progress.ts';
import { formatCount, formatPlural, formatTime, safeText } from '../../../../runtime/cli/units.ts';
import { mailboxRecall, recallList, recallPreview, recallUndo } from './recall-admin.ts';
import type { CopyRow, Cursor, PreviewPage, RecallPage } from './steps.ts';

type Report = Omit<PreviewPage, 'next'> & { readonly isDryRun: boolean; readonly isUndo: boolean };

export const recallCli: readonly CliRow[] = [
  {
    name: 'mailbox recall',
    permission: mailboxRecall.permission,
    summary: mailboxRecall.summary,
    details:
      'It takes the copies in all folders, in deleted mail, in the quarantine and in moderation. The copy in Sent and archive reports\n' +
      'stay. Users cannot get the message back. It is erased after heldMail.retention. The command is safe to repeat.\n' +
      'An invitation takes its event out of the calendars, and an update its text. No reply is sent.',
    args: [{ name: '<id>', summary: 'the id that "ringpost trace" shows, or a Message-ID that only one message has' }],
    options: [
      { flags: '--dry-run', summary: 'show who has it, who has read it and where else it went, and change nothing' },
      { flags: '--undo', summary: 'put each copy back into its folder' },
      { flags: '--subjects', summary: 'also show the subject, and in a dry run all folder names; needs mail.read' },
      { flags: '--progress', summary: 'show progress even when standard error is not a terminal' },
    ],
    examples: [
      "ringpost mailbox recall '<a1b2@example.net>' --dry-run",
      'ringpost mailbox recall 01k9zq2v7h3m5n8p4r6s1t0w2x',
      'ringpost mailbox recall 01k9zq2v7h3m5n8p4r6s1t0w2x --undo',
    ],
    needs: 'node',
    run: runRecall,
  },
  {
    name: 'quarantine recalled',
    permission: recallList.permission,
    summary: recallList.summary,
    examples: ['ringpost quarantine recalled'],
    needs: 'node',
    async run(cli) {
      await cli.printList({
        rows: (await cli.node.call(recallList, {})).rows,
        columns: [
          { title: 'ID', cell: (row) => row.mailId },
          { title: 'SENDER', cell: (row) => row.sender || '<>' },
          { title: 'RECIPIENTS', cell: (row) => formatCount(row.places) },
          { title: 'BY', cell: (row) => row.by },
          { title: 'RECALLED AT', cell: (row) => formatTime(row.atMs) },
          { title: 'KEPT UNTIL', cell: (row) => formatTime(row.untilMs) },
        ],
        empty: 'No messages are recalled.',
      });
    },
  },
];

async function runRecall(cli: Cli, input: Input): Promise<void> {
  const isDryRun = input.flag('dry-run');
  const isUndo = input.flag('undo');
  const withContent = input.flag('subjects');
  const first = await cli.node.call(recallPreview, { id: input.argument('id'), withContent });
  const id = first.mailId;

  const pageAt = async (cursor: Cursor | null): Promise<RecallPage> => {
    if (!isDryRun) return await cli.node.call(isUndo ? recallUndo : mailboxRecall, { id, cursor });
    return cursor === null ? first : await cli.node.call(recallPreview, { id, withContent, cursor });
  };

  const progress = startProgress(cli.io, cli.clock, 'copies', input.flag('progress'));
  const copies: CopyRow[] = [];
  const problems = new Set<string>();
  let cursor: Cursor | null = null;
  do {
    const page: RecallPage = await pageAt(cursor);
    for (const copy of page.copies) copies.push(copy);
    for (const problem of page.problems) problems.add(problem);
    progress.report(copies.length, null);
    cursor = page.next;
  } while (cursor !== null);
  progress.end();

  copies.sort((a, b) => a.address.localeCompare(b.address));
  const { next: _next, ...facts } = first;
  const report: Report = { ...facts, isDryRun, isUndo, copies, problems: [...problems] };
  await cli.print(report, () =>
    linesOf(report)
      .map((line) => safeText(line))
      .join('\n'),
  );
  if (problems.size === 0) return;

  throw refused('recallIncomplete', {
    problem: `Some copies of ${id} were not reached. None is lost.`,
    fix: 'correct the listed problems, and repeat the command.',
  });
}

function stateOf({ isRead, isAnswered, isForwarded, isDeleted, isRecalled, calendar }: CopyRow): string {
  const words = [
    isAnswered && 'answered',
    isForwarded && 'forwarded',
    isDeleted && 'deleted',
    isRecalled && 'recalled',
    calendar && `with its ${calendar} in the calendar`,
  ];
  return [isRead ? 'read' : 'unread', ...words].filter(Boolean).join(', ');
}

function summaryOf({ copies, isDryRun, isUndo, keepMs }: Report): string {
  const { length } = isDryRun ? copies.filter(({ isRecalled }) => isRecalled === isUndo) : copies;
  if (length === 0)
    return `No copy ${isDryRun ? 'would be' : 'was'} ${isUndo ? 'put back' : 'recalled'}. "ringpost quarantine recalled" lists the recalls that can be undone.`;

  const count = formatPlural(length, 'copy', 'copies');
  if (isUndo) return `${isDryRun ? 'Would put' : 'Put'} ${count} back.`;
  return `${isDryRun ? 'Would recall' : 'Recalled'} ${count}. Recalled mail is kept for ${durationInWords(keepMs)}, and then erased.`;
}

function calendarLines({ copies, isDryRun, isUndo }: Report): string[] {
  const changed = isDryRun ? copies.filter(({ isRecalled }) => isRecalled === isUndo) : copies;
  const verb = isUndo ? (isDryRun ? 'Would put' : 'Put') : isDryRun ? 'Would take' : 'Took';
  return (['event', 'text'] as const).flatMap((effect) => {
    const { length } = changed.filter(({ calendar }) => calendar === effect);
    const what = effect === 'event' ? 'the event' : "the update's text";
    const where = `${isUndo ? 'back into' : 'out of'} ${formatPlural(length, 'calendar')}`;
    return length === 0 ? [] : [`${verb} ${what} ${where}. The organiser is not told.`];
  });
}

function linesOf(report: Report): string[] {
  const { mailId, sender, subject, acceptedMs, copies, earlierIds, problems } = report;
  const width = copies.reduce((most, { address }) => Math.max(most, address.length), 0);
  const outside = (isQueued: boolean, title: string): string[] => {
    const rows = report.outside.filter((each) => each.isQueued === isQueued);
    return rows.length === 0 || report.isUndo ? [] : [title, ...rows.map(({ address }) => `  ${address}`)];
  };

  return [
    `Message ${mailId}${sender === null ? '' : ` from <${sender}>`}, accepted at ${formatTime(acceptedMs)}`,
    ...(subject === null ? [] : [`Subject: ${subject}`]),
    ...copies.map((copy) => `  ${copy.address.padEnd(width)}  ${copy.where}: ${stateOf(copy)}`),
    ...outside(false, 'It has left the server, and cannot be recalled, for:'),
    ...outside(true, `Unless you run "ringpost queue drop --id ${mailId}", the queue still sends it to:`),
    ...earlierIds.map((id) => `Some recipients got the same message earlier as ${id}, which needs its own recall.`),
    ...problems.map((problem) => `Not complete: ${problem}`),
    ...calendarLines(report),
    summaryOf(report),
  ];
}

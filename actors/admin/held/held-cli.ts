/** `ringpost held list|show|release|reject`: the mail that waits for a moderator. */
import { refused } from '../../../runtime/base/errors.ts';
import type { Cli, CliRow } from '../../../runtime/cli/cli-row.ts';
import type { Input } from '../../../runtime/cli/input.ts';
import { formatCount, formatTime } from '../../../runtime/cli/units.ts';
import type { Decision, HeldOutcome, HeldPosition } from '../../delivery/held-mail/protocol.ts';
import { postReasons } from '../../mail/post-events.ts';
import {
  decidedAtOnce,
  heldList,
  type HeldListRow,
  type HeldPage,
  heldReject,
  heldRelease,
  heldShow,
} from './held-admin.ts';
import type { Preview } from './preview.ts';

const exampleId = '3f9c2a71d04be6581c2d';
const idSummary = 'as "ringpost held list" shows it';

export const heldCli: readonly CliRow[] = [
  {
    name: 'held list',
    permission: heldList.permission,
    summary: heldList.summary,
    options: [
      { flags: '--address <address>', summary: 'only the mail that is held for this group' },
      { flags: '--subjects', summary: 'also show the subjects, which needs the permission mail.read' },
    ],
    examples: ['ringpost held list', 'ringpost held list --address all@example.org --subjects'],
    needs: 'node',
    run: (cli, input) =>
      cli.printList<HeldListRow>({
        rows: allHeld(cli, input),
        columns: [
          { title: 'ID', cell: (row) => row.id },
          { title: 'HELD AT', cell: (row) => formatTime(row.heldMs) },
          { title: 'TO', cell: (row) => row.address },
          { title: 'FROM', cell: (row) => row.from || row.sender },
          { title: 'REASON', cell: (row) => (row.isRestored ? `${row.reason}, restored` : row.reason) },
          ...(input.flag('subjects') ? [{ title: 'SUBJECT', cell: (row: HeldListRow) => row.subject ?? '' }] : []),
        ],
        empty: 'No messages are held.',
      }),
  },
  {
    name: 'held show',
    permission: heldShow.permission,
    summary: heldShow.summary,
    args: [{ name: '<id>', summary: idSummary }],
    examples: [`ringpost held show ${exampleId}`],
    needs: 'node',
    run: async (cli, input) => cli.print(await cli.node.call(heldShow, { id: input.argument('id') }), shownText),
  },
  {
    name: 'held release',
    permission: heldRelease.permission,
    summary: heldRelease.summary,
    details: 'A message is delivered once, even if the command is repeated or another moderator releases it too.',
    args: [{ name: '<ids...>', summary: idSummary }],
    options: [{ flags: '--force', summary: 'also release mail from a backup, which members may already have' }],
    examples: [`ringpost held release ${exampleId}`],
    needs: 'node',
    run: (cli, input) =>
      decideAll(cli, input, 'released', (ids) => cli.node.call(heldRelease, { ids, force: input.flag('force') })),
  },
  {
    name: 'held reject',
    permission: heldReject.permission,
    summary: heldReject.summary,
    details: 'This cannot be undone. Without --note, the sender is not notified.',
    args: [{ name: '<ids...>', summary: idSummary }],
    options: [{ flags: '--note <text>', summary: 'send this reason to a sender who was logged in or authenticated' }],
    examples: [`ringpost held reject ${exampleId} --note "Please ask on help@example.org."`],
    needs: 'node',
    run: (cli, input) =>
      decideAll(cli, input, 'rejected', (ids) => cli.node.call(heldReject, { ids, note: input.option('note') })),
  },
];

async function* allHeld(cli: Cli, input: Input): AsyncGenerator<HeldListRow> {
  const filter = { address: input.option('address'), withSubjects: input.flag('subjects') };
  let after: HeldPosition | null = null;
  do {
    const page: HeldPage = await cli.node.call(heldList, { ...filter, after });
    yield* page.rows;
    after = page.next;
  } while (after !== null);
}

function shownText(held: HeldListRow & Preview): string {
  const facts = [
    ['From', held.from],
    ['Verified', held.verifiedSender ?? 'no; the From address can be forged'],
    ['To', held.address],
    ['Subject', held.subject],
    ['Reason', postReasons[held.reason] ?? held.reason],
    ['Held at', formatTime(held.heldMs)],
    ['Expires', formatTime(held.expiresMs)],
    ['Size', `${formatCount(held.sizeBytes)} bytes`],
    ['Message id', held.mailId],
    ...(held.isRestored ? [['Restored', 'it may have been released since the backup']] : []),
    ...held.attachments.map(({ name, type }) => ['Attachment', `${name} (${type})`]),
  ];
  return [
    ...facts.map(([label, value]) => `${`${label}:`.padEnd(12)}${value}`),
    '',
    // The bar keeps the text from imitating the output of the command.
    ...held.text.split('\n').map((line) => `| ${line}`),
    ...(held.isCut ? ['The rest is not shown.'] : []),
    ...(held.hasHtml ? ['The message has an HTML version, which can differ from this text.'] : []),
  ].join('\n');
}

async function decideAll(
  cli: Cli,
  input: Input,
  wanted: HeldOutcome,
  decide: (ids: string[]) => Promise<{ readonly decisions: readonly Decision[] }>,
): Promise<void> {
  const ids = input.arguments('ids');
  const decisions: Decision[] = [];
  for (let at = 0; at < ids.length; at += decidedAtOnce)
    decisions.push(...(await decide(ids.slice(at, at + decidedAtOnce))).decisions);
  const lineOf = ({ id, outcome, isChanged, isSenderNotified }: Decision): string => {
    if (!isChanged) return `${id} was already ${outcome}.`;
    if (outcome === 'released') return `Released ${id}.`;
    return `Rejected ${id}. The sender ${isSenderNotified ? 'gets your note' : 'is not notified'}.`;
  };
  await cli.print({ decisions }, () => decisions.map(lineOf).join('\n'));
  const other = decisions.find(({ outcome }) => outcome !== wanted);
  if (other === undefined) return;
  throw refused('heldMailDecided', {
    problem: `${other.id} cannot be ${wanted}, because it was already ${other.outcome}.`,
    fix: 'run "ringpost held list" to see what is still held.',
  });
}

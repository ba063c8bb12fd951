/** The recall of a delivered message and its undo, each with a preview, and the list of recalled mail. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { Button } from '../../../common/button.ts';
import { Dialog, showDialog } from '../../../common/dialog.ts';
import { capitalized, formatCount, formatTime, Time } from '../../../common/format.ts';
import { Badge, Card, Facts } from '../../../common/layout.ts';
import { loaded, Notice } from '../../../common/states.ts';
import { type Column, table } from '../../../common/table.ts';
import { toast } from '../../../common/toast.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import { askForm, itemLink, muted, rowButton, twoLines } from '../parts.ts';

type Page = Answer<'mailbox-recall'>;
type Preview = Answer<'mailbox-recall-preview'>;
type Copy = Page['copies'][number];
type Recalled = Answer<'mailbox-recall-list'>['rows'][number];

const copiesShownMax = 50;
const addressesShownMax = 10;

const copyCount = ({ length }: readonly Copy[]): string => formatCount(length, 'copy', 'copies');

async function allPages<First extends Page>(pageAt: (cursor: Page['next']) => Promise<First>): Promise<First> {
  let all = await pageAt(null);
  while (all.next !== null) {
    const hide = toast(`${copyCount(all.copies)} so far…`);
    const { copies, problems, next } = await pageAt(all.next).finally(hide);
    all = { ...all, copies: [...all.copies, ...copies], problems: [...new Set([...all.problems, ...problems])], next };
  }
  return all;
}

const copyColumns: readonly Column<Copy>[] = [
  {
    title: 'Recipient',
    cell: ({ address, where }) => twoLines(h('span', { class: 'wraps' }, address), capitalized(where)),
  },
  {
    title: 'State',
    cell: ({ isRead, isAnswered, isForwarded, isDeleted, calendar }) =>
      h(
        'div',
        { class: 'row' },
        isRead ? h(Badge, { tone: 'warning' }, 'Read') : h(Badge, null, 'Unread'),
        isAnswered && h(Badge, { tone: 'bad' }, 'Answered'),
        isForwarded && h(Badge, { tone: 'bad' }, 'Forwarded'),
        isDeleted && h(Badge, null, 'Deleted'),
        calendar && h(Badge, { tone: 'warning' }, calendar === 'event' ? 'Event in calendar' : 'Text in calendar'),
      ),
  },
];

function calendarNotes(copies: readonly Copy[], isUndo: boolean): string[] {
  return (['event', 'text'] as const).flatMap((effect) => {
    const { length } = copies.filter(({ calendar }) => calendar === effect);
    const what = effect === 'event' ? 'The event' : 'The text of the update';
    const where = `${isUndo ? 'returns to' : 'leaves'} ${formatCount(length, 'calendar')}`;
    return length === 0 ? [] : [`${what} ${where}. The organiser is not told.`];
  });
}

function warningsOf({ outside, earlierIds }: Preview): string[] {
  const about = (isQueued: boolean, text: string): string[] => {
    const all = outside.filter((each) => each.isQueued === isQueued).map(({ address }) => address);
    const more = all.length > addressesShownMax ? ` and ${formatCount(all.length - addressesShownMax, 'other')}` : '';
    return all.length === 0 ? [] : [`${text} ${all.slice(0, addressesShownMax).join(', ')}${more}.`];
  };
  return [
    ...about(false, 'It has left the server, and cannot be recalled, for'),
    ...about(true, 'Unless you drop it from the queue, it is still sent to'),
    ...earlierIds.map((id) => `Some recipients got the same message earlier as ${id}, which needs its own recall.`),
  ];
}

function previewView(preview: Preview, copies: readonly Copy[], warnings: readonly string[]): ComponentChildren {
  const weightOf = (copy: Copy): number => Number(copy.isRead) + 2 * Number(copy.isAnswered || copy.isForwarded);
  const rows = copies
    .toSorted((a, b) => weightOf(b) - weightOf(a) || a.address.localeCompare(b.address))
    .slice(0, copiesShownMax);
  return [
    h(Facts, {
      facts: [
        ['Envelope sender', preview.sender || null],
        ['Subject', preview.subject && h('bdi', { class: 'wraps' }, preview.subject)],
        ['Accepted', formatTime(preview.acceptedMs)],
      ],
    }),
    [...warnings, ...preview.problems].map((text) => h(Notice, { tone: 'warning' }, text)),
    table({ label: 'Copies', columns: copyColumns, rows, keyOf: (row) => String(rows.indexOf(row)), empty: null }),
    rows.length < copies.length && muted(`And ${copyCount(copies.slice(rows.length))} more.`),
  ];
}

async function askChange(id: string, withContent: boolean, isUndo: boolean): Promise<void> {
  const preview = await allPages((cursor) => call('mailbox-recall-preview', { id, withContent, cursor }));
  const copies = preview.copies.filter(({ isRecalled }) => isRecalled === isUndo);
  const details = previewView(preview, copies, [
    ...calendarNotes(copies, isUndo),
    ...(isUndo ? [] : warningsOf(preview)),
  ]);
  if (copies.length === 0) {
    const title = `There is no copy to ${isUndo ? 'put back' : 'recall'}`;
    return await showDialog((close) => {
      const onClose = (): void => close();
      return h(
        Dialog,
        { title, onClose },
        details,
        h('div', { class: 'row' }, h(Button, { onClick: onClose }, 'Done')),
      );
    });
  }

  await askForm({
    title: isUndo ? 'Undo the recall?' : 'Recall this message?',
    text: isUndo
      ? 'Each copy returns to where it was. No filter, forward or vacation reply runs again.'
      : `Its recipients cannot get it back. You can undo this until ${formatTime(Date.now() + preview.keepMs)}. It is then erased.`,
    details,
    submitLabel: isUndo ? `Put ${copyCount(copies)} back` : `Recall ${copyCount(copies)}`,
    isDanger: !isUndo,
    isWide: true,
    fields: {},
    async submit() {
      const done = await allPages((cursor) => call(isUndo ? 'mailbox-recall-undo' : 'mailbox-recall', { id, cursor }));
      const result = isUndo ? `Put ${copyCount(done.copies)} back.` : `Recalled ${copyCount(done.copies)}.`;
      if (done.problems.length > 0)
        throw new Error(`${result} Not complete: ${done.problems.slice(0, addressesShownMax).join(' ')}`);
      toast([result, ...calendarNotes(done.copies, isUndo)].join(' '));
    },
  });
}

export const askRecall = (mailId: string, mayRead: boolean): Promise<void> => askChange(mailId, mayRead, false);
export const askUndoRecall = (mailId: string, mayRead: boolean): Promise<void> => askChange(mailId, mayRead, true);

/** The properties of a list on the page of held mail. A list without rows shows nothing. */
export interface SectionProps {
  readonly search: string;
  /** The list is loaded again when this changes. */
  readonly revision: unknown;
  readonly onChanged: () => void;
}

export function RecalledMail({ search, revision, onChanged }: SectionProps): ComponentChildren {
  const may = useMay();
  const load = useLoad(() => call('mailbox-recall-list', { search }), [search, revision]);
  const undoButton = ({ mailId }: Recalled): VNode<any> =>
    rowButton('Undo', `the recall of ${mailId}`, () => askUndoRecall(mailId, may('held-show')).finally(onChanged));

  const columns: readonly Column<Recalled>[] = [
    {
      title: 'Message',
      cell: ({ mailId, sender, places }) =>
        twoLines(itemLink('trace', mailId, sender || 'No sender'), formatCount(places, 'recipient')),
    },
    { title: 'Recalled', cell: ({ atMs, by }) => twoLines(h(Time, { at: atMs }), `by ${by}`) },
    { title: 'Expires', cell: ({ untilMs }) => h(Time, { at: untilMs }) },
    { title: 'Actions', kind: 'actions', cell: (row) => may('mailbox-recall-undo') && undoButton(row) },
  ];
  return loaded(
    load,
    ({ rows }) =>
      rows.length > 0 &&
      h(
        Card,
        { title: 'Recalled mail' },
        table({ label: 'Recalled mail', columns, rows, keyOf: ({ mailId }) => mailId, empty: null }),
      ),
  );
}

/** The messages that wait for their time of sending. They can be cancelled. */
import { h, type VNode } from 'preact';
import { formatBytes, formatCount, formatNumber, formatRelative, formatTime, Time } from '../../../common/format.ts';
import { Card, Page } from '../../../common/layout.ts';
import { Empty, loaded } from '../../../common/states.ts';
import { type Column, pager, table, usePaging } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import { askForm, muted, rowButton, twoLines } from '../parts.ts';

type Listed = Answer<'scheduled-list'>;
type Message = Listed['rows'][number];

const columns: readonly Column<Message>[] = [
  {
    title: 'Send at',
    cell: ({ sendAtMs, isHeld }) => twoLines(formatTime(sendAtMs), isHeld ? 'Held' : formatRelative(sendAtMs)),
  },
  { title: 'Sender', cell: ({ sender, mailId }) => twoLines(sender || muted('No sender'), mailId) },
  { title: 'Recipients', kind: 'number', cell: ({ recipientCount }) => formatNumber(recipientCount) },
  { title: 'Size', kind: 'number', cell: ({ sizeBytes }) => formatBytes(sizeBytes) },
  { title: 'Accepted', cell: ({ acceptedAtMs }) => h(Time, { at: acceptedAtMs }) },
];

const cancelMessage = ({ mailId, recipientCount, sendAtMs }: Message) =>
  askForm({
    title: 'Delete this scheduled message?',
    text:
      `It is due on ${formatTime(sendAtMs)}, for ${formatCount(recipientCount, 'recipient')}. ` +
      'The sender is not notified. For a day, "ringpost scheduled uncancel" brings it back.',
    submitLabel: 'Delete message',
    isDanger: true,
    fields: {},
    submit: () => call('scheduled-cancel', { id: mailId }),
  });

export function ScheduledPage(): VNode<any> {
  const may = useMay();
  const paging = usePaging<NonNullable<Listed['next']>>('');
  const load = useLoad(() => call('scheduled-list', { after: paging.cursor ?? null, limit: 50 }), [paging.cursor], {
    everyMs: 10_000,
  });
  const cell = (row: Message) =>
    rowButton('Delete', `message ${row.mailId}`, () => cancelMessage(row).then(load.reload), 'danger');
  const empty = h(
    Empty,
    { title: 'No mail is scheduled', icon: 'clock' },
    'A message with sendAt or an X-Ringpost-Send-At field waits here.',
  );
  return h(
    Page,
    { title: 'Scheduled mail', description: 'Accepted messages that wait for their time, the earliest first.' },
    h(
      Card,
      null,
      loaded(load, ({ rows, next }) => [
        table({
          label: 'Scheduled messages',
          columns: may('scheduled-cancel') ? [...columns, { title: 'Actions', kind: 'actions', cell }] : columns,
          rows,
          keyOf: ({ mailId }) => mailId,
          empty,
        }),
        pager(paging, next),
      ]),
    ),
  );
}

/** The legal holds, and the removed accounts whose mail is still preserved. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { Button } from '../../../common/button.ts';
import { formatBytes, formatCount, formatTime, Time } from '../../../common/format.ts';
import { Badge, Card, Page } from '../../../common/layout.ts';
import { Link } from '../../../common/router.ts';
import { Empty, loaded, Notice } from '../../../common/states.ts';
import { type Column, table } from '../../../common/table.ts';
import { toast } from '../../../common/toast.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import { addressInput, askForm, muted, orNull, pathOf, rowButton, twoLines } from '../parts.ts';

type Mailbox = Answer<'legal-hold-list'>['mailboxes'][number];
/** One hold, or a mailbox that has none. */
type Row = Omit<Mailbox, 'hold'> & { readonly hold: Mailbox['holds'][number] | null };

const rowsOf = (mailbox: Mailbox): Row[] =>
  (mailbox.holds.length === 0 ? [null] : mailbox.holds).map((hold) => ({ ...mailbox, hold }));

const labelOf = ({ address, hold, holds }: Row): string => (holds.length > 1 ? `${hold!.name} of ${address}` : address);

function holdCell({ hold, keptUntilMs }: Row): ComponentChildren {
  if (keptUntilMs !== null)
    return twoLines(h(Badge, { tone: 'warning' }, 'Ended'), `Its mail is kept until ${formatTime(keptUntilMs)}`);
  if (hold === null) return h(Badge, null, 'Minimum retention only');

  const note = hold.note ? h('bdi', { class: 'wraps' }, hold.note) : muted('No note');
  const name = h('strong', null, h('bdi', { class: 'wraps' }, hold.name));
  return twoLines([name, ' ', note], [`Placed by ${hold.by}, `, h(Time, { at: hold.sinceMs })]);
}

const columns: readonly Column<Row>[] = [
  {
    title: 'Account',
    cell: ({ address, removedMs }) => twoLines(address, removedMs !== null && ['Removed ', h(Time, { at: removedMs })]),
  },
  { title: 'Hold', cell: holdCell },
  {
    title: 'Preserved',
    kind: 'number',
    cell: ({ messages, sizeBytes }) => twoLines(formatCount(messages, 'message'), formatBytes(sizeBytes)),
  },
];

/** @param row null to ask for the account */
const place = (row: Row | null) =>
  askForm({
    title: row === null ? 'Place a legal hold' : `Hold the mail of ${row.address}`,
    text: 'All mail that the account has, receives or sends is kept until the hold ends. The user is not told.',
    submitLabel: row?.hold ? 'Save note' : 'Place hold',
    fields: {
      address: { label: 'Account', value: row?.address ?? '', input: addressInput, isShown: () => row === null },
      name: {
        label: 'Name',
        value: '',
        hint: 'Optional. An account can be under several holds, and each ends alone.',
        input: { maxLength: 64 },
        isShown: () => !row?.hold,
      },
      note: {
        label: 'Note',
        value: row?.hold?.note ?? '',
        hint: 'Optional, such as the case number.',
        input: { maxLength: 500 },
      },
    },
    async submit({ address, name, note }) {
      const args = {
        address: address.trim(),
        mailboxId: row?.mailboxId ?? null,
        name: row?.hold?.name ?? orNull(name),
        note: row?.hold ? note.trim() : orNull(note),
      };
      const placed = await call('legal-hold-add', args);
      toast(`${placed.address} is under the legal hold ${placed.name}.`);
    },
  });

const endLabelOf = ({ hold }: Row): string => (hold === null ? 'Delete now' : 'End hold');

async function end(row: Row): Promise<void> {
  const { address, mailboxId, hold, removedMs } = row;
  const args = { address, mailboxId, name: hold?.name ?? null, purge: hold === null };
  const plan = await call('legal-hold-remove', { ...args, dryRun: true });
  const { deleted, retainedMessages, otherHolds, keptUntilMs } = plan;
  const effect =
    deleted.messages === 0
      ? h(Notice, null, 'No mail is deleted now.')
      : h(
          Notice,
          { tone: 'warning' },
          `This permanently deletes ${formatCount(deleted.messages, 'message')} (${formatBytes(deleted.sizeBytes)}) that only the hold has preserved.`,
          keptUntilMs !== null &&
            ' The mail is kept for one more day. To undo this, place the hold again in that time.',
        );
  await askForm({
    title:
      hold === null ? `Delete the preserved mail of ${address} now?` : `End the legal hold ${hold.name} of ${address}?`,
    text: [
      removedMs === null ? 'The mail in the folders of the account stays.' : 'The account has been removed.',
      otherHolds.length > 0 && ` It stays under ${otherHolds.map(({ name }) => name).join(', ')}.`,
      retainedMessages > 0 && ` A minimum retention still keeps ${formatCount(retainedMessages, 'message')}.`,
    ],
    details: effect,
    submitLabel: endLabelOf(row),
    isDanger: true,
    fields: {},
    async submit() {
      await call('legal-hold-remove', args);
      toast(
        hold === null
          ? `Deleted the preserved mail of ${address}.`
          : `Ended the legal hold ${hold.name} of ${address}.`,
      );
    },
  });
}

export function LegalHoldPage(): VNode<any> {
  const may = useMay();
  const load = useLoad(() => call('legal-hold-list', {}), []);
  const mayChange = may('legal-hold-add');
  const buttons = (row: Row): ComponentChildren => [
    may('ediscovery-search') &&
      h(
        Link,
        { class: 'button small', href: `${pathOf('ediscovery')}?in=${encodeURIComponent(row.address)}` },
        'Search mail',
      ),
    mayChange &&
      rowButton(row.hold === null ? 'Place hold' : 'Edit note', labelOf(row), () => place(row).finally(load.reload)),
    mayChange &&
      (row.hold ?? row.keptUntilMs) !== null &&
      rowButton(endLabelOf(row), labelOf(row), () => end(row).finally(load.reload), 'danger'),
  ];
  const shown = [...columns, { title: 'Actions', kind: 'actions' as const, cell: buttons }];
  const empty = h(
    Empty,
    { title: 'No legal holds', icon: 'archive' },
    'Place one when mail may be needed as evidence.',
  );
  return h(
    Page,
    {
      title: 'Legal hold',
      description: 'Mail that a held account deletes is preserved out of sight, also after the account is removed.',
      actions: mayChange && h(Button, { kind: 'primary', onClick: () => place(null).finally(load.reload) }, 'Add hold'),
    },
    h(
      Card,
      null,
      loaded(load, ({ mailboxes }) =>
        table({
          label: 'Legal holds',
          columns: shown,
          rows: mailboxes.flatMap(rowsOf),
          keyOf: (row) => `${row.mailboxId} ${row.hold?.name}`,
          empty,
        }),
      ),
    ),
  );
}

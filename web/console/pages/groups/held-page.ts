/** The mail that waits for a decision: its list, a preview as plain text, and release or rejection. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { Button } from '../../../common/button.ts';
import { confirmed, Dialog, showDialog } from '../../../common/dialog.ts';
import { formatBytes, Time } from '../../../common/format.ts';
import { Badge, Card, Facts, Page } from '../../../common/layout.ts';
import { useQuery } from '../../../common/router.ts';
import { Empty, loaded, Notice } from '../../../common/states.ts';
import { type Column, pager, table, usePaging } from '../../../common/table.ts';
import { toast } from '../../../common/toast.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import { askForm, itemLink, muted, orNull, rowButton, twoLines } from '../parts.ts';

type Listed = Answer<'held-list'>;
type Row = Listed['rows'][number];

const pageMessages = 50;

const reasons: Readonly<Partial<Record<Row['reason'], string>>> = {
  notAllowed: 'The sender may not post',
  unverified: 'The sender is not verified',
  spam: 'It looks like spam',
  automatic: 'It is an automatic message',
  noMembers: 'The group had no members',
  failed: 'It could not be sent to the members',
};

export const senderOf = ({ from, sender }: Row): string => from || sender || 'No sender';

/** The name in a From field is free text, so a verified address that differs from the field is shown too. */
export function senderCell(row: Row): ComponentChildren {
  const { verifiedSender } = row;
  const shown = senderOf(row);
  const isSame = shown.toLowerCase().replace(/^.*<|>$/g, '') === verifiedSender;
  const note =
    verifiedSender === null
      ? // The quarantine does not record whether an outside sender was authenticated.
        row.quarantine === undefined && h(Badge, { tone: 'warning' }, 'Not verified')
      : !isSame && muted(`sent by ${verifiedSender}`);
  return [h('bdi', { class: 'wraps' }, shown), ' ', note];
}

/** An owner or another operator may have decided first. */
export function report({ decisions, notes = [] }: Answer<'held-release'>): void {
  for (const { outcome, isChanged, isSenderNotified } of decisions) {
    if (isChanged) toast(`The message is ${outcome}.${isSenderNotified ? ' The sender is notified.' : ''}`);
    else toast(`Nothing changed: the message was already ${outcome}.`, { tone: 'bad' });
  }
  for (const note of notes) toast(note, { tone: 'bad' });
}

async function release({ id, isRestored }: Row): Promise<void> {
  const question = {
    title: 'Release a restored message?',
    text: 'It comes from a backup. If it was released after that backup, the members get it twice.',
    submitLabel: 'Release message',
  };
  if (!isRestored || (await confirmed(question))) report(await call('held-release', { ids: [id], force: isRestored }));
}

async function reject(row: Row): Promise<void> {
  const { id, address, verifiedSender } = row;
  const unverified = verifiedSender === null ? ' The sender is not notified, because the address may be forged.' : '';
  await askForm({
    title: `Reject the message from ${senderOf(row)}?`,
    text: `It is deleted, and no member of ${address} gets it.${unverified}`,
    submitLabel: 'Reject message',
    isDanger: true,
    fields: {
      note: {
        label: 'Note to the sender',
        hint: `Optional. Without a note, ${verifiedSender ?? ''} is not notified.`,
        input: { maxLength: 250 },
        isShown: () => verifiedSender !== null,
      },
    },
    submit: ({ note }) => call('held-reject', { ids: [id], note: orNull(note) }).then(report),
  });
}

/** Returns the buttons of a deleted message. */
export function deletedButtons(row: Row, reload: () => void): ComponentChildren {
  const name = `message from ${senderOf(row)}`;
  const ids = [row.id];
  const undelete = async (): Promise<void> => {
    const { changed } = await call('held-undelete', { ids });
    toast(changed.length > 0 ? 'The message waits for a decision again.' : 'Nothing changed.');
  };
  const purge = async (): Promise<void> => {
    const question = {
      title: `Erase the ${name}?`,
      text: 'This cannot be undone.',
      submitLabel: 'Erase message',
      isDanger: true,
    };
    if (await confirmed(question)) await call('held-purge', { ids });
  };
  return [
    rowButton('Undelete', name, () => undelete().finally(reload)),
    rowButton('Erase', name, () => purge().finally(reload), 'danger'),
  ];
}

export function useDeleted(): { readonly deleted: boolean; readonly toggle: ComponentChildren } {
  const [value, setValue] = useQuery('deleted');
  const deleted = value !== '';
  return {
    deleted,
    toggle: h(
      Button,
      { onClick: () => setValue(deleted ? '' : '1') },
      deleted ? 'Show waiting mail' : 'Show deleted mail',
    ),
  };
}

export const timeColumn = (deleted: boolean): Column<Row> => ({
  title: deleted ? 'Deleted' : 'Held',
  cell: (row) =>
    twoLines(h(Time, { at: row.deleted?.atMs ?? row.heldMs }), [
      deleted ? 'Erased ' : 'Expires ',
      h(Time, { at: row.expiresMs }),
    ]),
});

export const deletedWords = {
  description: 'Deleted mail that can still be undeleted, and then released.',
  empty: 'No deleted mail is kept',
};

interface View {
  readonly to: string;
  readonly cause: ComponentChildren;
  /** Null if the operator may not decide. */
  readonly actions: Record<'release' | 'reject', (row: Row) => Promise<void>> | null;
}

export async function preview(id: string, { to, cause, actions }: View): Promise<void> {
  const message = await call('held-show', { id });
  const { subject, attachments, text, hasHtml, isCut } = message;
  const facts = [
    ['From', senderCell(message)],
    ['To', to],
    ['Held because', cause],
    ['Size', formatBytes(message.sizeBytes)],
    [
      'Attachments',
      attachments.length === 0
        ? null
        : attachments.map(({ name, type }) => h('p', null, h('bdi', null, name), ` (${type})`)),
    ],
  ] as const;
  const decide = await showDialog<typeof release | null>((close) =>
    h(
      Dialog,
      { title: subject || 'No subject', isWide: true, onClose: () => close(null) },
      h(Facts, { facts }),
      // It takes the first focus, so that Enter does not release an unread message.
      h('pre', { tabIndex: 0 }, text || muted('This message has no text.')),
      hasHtml && h(Notice, null, 'Recipients may see an HTML version, which can differ from this text.'),
      isCut && h(Notice, null, 'The message is longer than this preview.'),
      actions !== null &&
        h(
          'div',
          { class: 'row' },
          h(Button, { kind: 'primary', onClick: () => close(actions.release) }, 'Release'),
          h(Button, { kind: 'danger', onClick: () => close(actions.reject) }, 'Reject'),
        ),
    ),
  );
  await decide?.(message);
}

export function HeldPage(): VNode<any> {
  const may = useMay();
  const { deleted, toggle } = useDeleted();
  const mayRead = may('held-show');
  const mayDecide = may('held-release') && !deleted;
  const [address, setAddress] = useQuery('address');
  const paging = usePaging<NonNullable<Listed['next']>>(`${address} ${deleted}`);
  const load = useLoad(
    () =>
      call('held-list', {
        address: orNull(address),
        deleted,
        withSubjects: mayRead,
        after: paging.cursor ?? null,
        limit: pageMessages,
      }),
    [address, deleted, paging.cursor],
  );
  const buttons = (row: Row): ComponentChildren => {
    const name = `message from ${senderOf(row)}`;
    const view = { to: row.address, cause: reasons[row.reason], actions: mayDecide ? { release, reject } : null };
    return [
      mayRead && rowButton('Preview', name, () => preview(row.id, view).finally(load.reload)),
      mayDecide && rowButton('Release', name, () => release(row).finally(load.reload)),
      deleted && may('held-undelete') && deletedButtons(row, load.reload),
      mayDecide && rowButton('Reject', name, () => reject(row).finally(load.reload), 'danger'),
    ];
  };
  const columns: readonly Column<Row>[] = [
    {
      title: 'Message',
      cell: (row) => twoLines(senderCell(row), row.subject && h('bdi', { class: 'wraps' }, row.subject)),
    },
    {
      title: 'To',
      cell: (row) => twoLines(may('group-show') ? itemLink('groups', row.address) : row.address, reasons[row.reason]),
    },
    timeColumn(deleted),
    { title: 'Actions', kind: 'actions', cell: buttons },
  ];
  const empty = h(
    Empty,
    { title: deleted ? deletedWords.empty : 'No mail is held', icon: 'pause' },
    'A group can hold mail from senders who may not post.',
  );
  return h(
    Page,
    {
      title: 'Held mail',
      description: deleted
        ? deletedWords.description
        : address === ''
          ? 'Mail to groups that waits for a decision.'
          : `Mail to ${address} that waits for a decision.`,
      actions: [
        address !== '' && h(Button, { onClick: () => setAddress('') }, 'Show all groups'),
        toggle,
        h(Button, { onClick: load.reload }, 'Refresh'),
      ],
    },
    h(
      Card,
      null,
      loaded(load, ({ rows, next }) => [
        table({ label: 'Held mail', columns, rows, keyOf: ({ id }) => id, empty }),
        pager(paging, next),
      ]),
    ),
  );
}

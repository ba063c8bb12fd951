/** The quarantine: its list, a preview as plain text, and release or deletion. No attachment can be opened. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { Button } from '../../../common/button.ts';
import { SearchField } from '../../../common/form.ts';
import { formatCount } from '../../../common/format.ts';
import { Badge, Card, Page, Tabs } from '../../../common/layout.ts';
import { useQuery } from '../../../common/router.ts';
import { Empty, loaded } from '../../../common/states.ts';
import { type Column, pager, table, usePaging } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { useWhoami } from '../../whoami.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import {
  deletedButtons,
  deletedWords,
  preview,
  report,
  senderCell,
  senderOf,
  timeColumn,
  useDeleted,
} from '../groups/held-page.ts';
import { askForm, muted, orNull, rowButton, twoLines } from '../parts.ts';
import { askRecall, RecalledMail } from './recall.ts';

type Listed = Answer<'held-list'>;
type Row = Listed['rows'][number];

const pageMessages = 50;
const recipientsShownMax = 3;

const tabs = [
  { value: '', label: 'All' },
  { value: 'rule', label: 'Held by rules' },
  { value: 'virus', label: 'Viruses' },
  { value: 'spam', label: 'Spam' },
  { value: 'undeliverable', label: 'Undeliverable' },
] as const;

function causeOf({ quarantine }: Row): ComponentChildren {
  const cause = quarantine?.cause;
  if (cause === undefined) return null;
  if (cause.reason === 'spam') return [h(Badge, null, 'Spam'), ' ', muted(`score ${cause.score}`)];
  if (cause.reason === 'virus') return [h(Badge, { tone: 'bad' }, 'Virus'), ' ', muted(cause.virus)];
  if (cause.reason === 'undeliverable') return h(Badge, { tone: 'warning' }, 'Undeliverable');
  return [h(Badge, { tone: 'info' }, 'Rule'), ' ', muted(cause.rule.name)];
}

function recipientsOf({ quarantine, address }: Row): string {
  if (quarantine?.isOutbound !== true) return address;
  const more = quarantine.recipientCount - recipientsShownMax;
  return (
    quarantine.recipients.slice(0, recipientsShownMax).join(', ') +
    (more > 0 ? ` and ${formatCount(more, 'other')}` : '')
  );
}

async function release(row: Row): Promise<void> {
  const { id, reason, isRestored } = row;
  const isVirus = reason === 'virus';
  const warnings = [
    isVirus && 'The scanner found a virus in it. Release it only if you are sure that this is a false alarm.',
    isRestored && 'It comes from a backup, so it may have been delivered already.',
  ];
  await askForm({
    title: `Release the message from ${senderOf(row)}?`,
    text: [`It is delivered to ${recipientsOf(row)}.`, ...warnings].filter(Boolean).join(' '),
    submitLabel: isVirus ? 'Release despite the virus' : 'Release message',
    isDanger: isVirus,
    fields: {
      train: {
        label: 'Teach the spam filter that this is not spam',
        input: { type: 'checkbox' },
        isShown: () => reason === 'spam',
      },
    },
    submit: ({ train }) =>
      call('held-release', { ids: [id], force: isVirus || isRestored, train: train !== '' }).then(report),
  });
}

async function reject(row: Row): Promise<void> {
  const isNotified = row.verifiedSender !== null && !row.isRestored;
  await askForm({
    title: `Reject the message from ${senderOf(row)}?`,
    text: `It is deleted without being delivered. The sender is ${isNotified ? '' : 'not '}notified.`,
    submitLabel: 'Reject message',
    isDanger: true,
    fields: {
      note: { label: 'Note to the sender', hint: 'Optional.', input: { maxLength: 250 }, isShown: () => isNotified },
    },
    submit: ({ note }) => call('held-reject', { ids: [row.id], note: orNull(note) }).then(report),
  });
}

export function QuarantinePage(): VNode<any> {
  const may = useMay();
  const { deleted, toggle } = useDeleted();
  const mayRead = may('held-show');
  const mayDecide = may('held-release') && !deleted;
  const mayRecall = may('mailbox-recall') && !deleted;
  const { domains } = useWhoami();
  const needsOperator = ({ quarantine }: Row): boolean =>
    domains !== null && quarantine?.cause.reason === 'rule' && quarantine.cause.rule.domain === null;
  const [typed, setTyped] = useQuery('address');
  const [tab, setTab] = useQuery('reason');
  const address = /^\S+@\S+\.\w+$/.test(typed.trim()) ? typed.trim() : null;
  const reason = tabs.find(({ value }) => value === tab)?.value || null;
  const paging = usePaging<NonNullable<Listed['next']>>(`${address} ${reason} ${deleted}`);
  const after = paging.cursor ?? null;
  const load = useLoad(
    () =>
      call('held-list', {
        quarantine: true,
        address,
        reason,
        deleted,
        withSubjects: mayRead,
        after,
        limit: pageMessages,
      }),
    [address, reason, deleted, after],
  );
  const buttons = (row: Row): ComponentChildren => {
    const name = `message from ${senderOf(row)}`;
    const mayRelease = mayDecide && !needsOperator(row);
    const view = { to: recipientsOf(row), cause: causeOf(row), actions: mayRelease ? { release, reject } : null };
    return [
      mayRead && rowButton('Preview', name, () => preview(row.id, view).finally(load.reload)),
      mayRelease && rowButton('Release', name, () => release(row).finally(load.reload)),
      deleted && may('held-undelete') && deletedButtons(row, load.reload),
      mayRecall && rowButton('Recall', name, () => askRecall(row.mailId, mayRead).finally(load.reload)),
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
      cell: (row) =>
        twoLines(h('span', { class: 'wraps' }, recipientsOf(row)), [
          causeOf(row),
          needsOperator(row) && muted('. Only an operator of the whole server can release it.'),
        ]),
    },
    timeColumn(deleted),
    { title: 'Actions', kind: 'actions', cell: buttons },
  ];
  const empty = h(
    Empty,
    {
      title:
        address === null && reason === null
          ? deleted
            ? deletedWords.empty
            : 'The quarantine is empty'
          : 'No message matches',
      icon: 'shield',
    },
    'A rule can quarantine mail. So can the settings quarantine.spam and quarantine.viruses.',
  );
  return h(
    Page,
    {
      title: 'Quarantine',
      description: deleted
        ? deletedWords.description
        : 'Accepted mail that is not delivered unless it is released. Users can release their own spam.',
      actions: [toggle, h(Button, { onClick: load.reload }, 'Refresh')],
    },
    h(Tabs, { label: 'Cause', value: reason ?? '', options: tabs, onChange: setTab }),
    h(
      Card,
      null,
      h(SearchField, { label: 'Filter by a full address', value: typed, onChange: setTyped }),
      loaded(load, ({ rows, next }) => [
        table({ label: 'Quarantine', columns, rows, keyOf: ({ id }) => id, empty }),
        pager(paging, next),
      ]),
    ),
    h(RecalledMail, { revision: load.value, onChanged: load.reload }),
  );
}

/** All mail that waits for a decision: the quarantine, posts to groups, held entries of the queue, and recalled mail. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Button } from '../../../common/button.ts';
import { SearchField } from '../../../common/form.ts';
import { formatTime, Time } from '../../../common/format.ts';
import { helpLink } from '../../../common/help.ts';
import { Card, Page, Tabs } from '../../../common/layout.ts';
import { useQuery } from '../../../common/router.ts';
import { Empty, loaded, Notice } from '../../../common/states.ts';
import { type Column, pager, table, usePaging } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { useWhoami } from '../../whoami.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import { itemLink, muted, orNull, rowButton, twoLines } from '../parts.ts';
import {
  causeOf,
  deletedButtons,
  preview,
  recipientsOf,
  reject,
  release,
  type Row,
  senderCell,
  senderOf,
} from './held-message.ts';
import { QueuedMail } from './queued-mail.ts';
import { askRecall, RecalledMail, type SectionProps } from './recall.ts';
import { decideSelected, type Selection, useSelection } from './selection.ts';
import { askToList, listableAuthor } from './sender-dialog.ts';

const pageMessages = 50;
const searchCharactersMax = 320;

/** `filter` has the arguments of `held-list`, and is null for mail that is kept elsewhere. */
const views = [
  { value: '', label: 'All', filter: { all: true } },
  { value: 'spam', label: 'Spam', filter: { quarantine: true, reason: 'spam' } },
  { value: 'virus', label: 'Viruses', filter: { quarantine: true, reason: 'virus' } },
  { value: 'rule', label: 'Held by rules', filter: { quarantine: true, reason: 'rule' } },
  { value: 'post', label: 'Posts to groups', filter: { quarantine: false } },
  { value: 'undeliverable', label: 'Undeliverable', filter: { quarantine: true, reason: 'undeliverable' } },
  { value: 'queue', label: 'In the queue', filter: null },
  { value: 'recalled', label: 'Recalled', filter: null },
] as const;

const nameOf = (row: Row): string => `message from ${senderOf(row)}`;

function useColumns(deleted: boolean, selection: Selection<Row>, reload: () => void): readonly Column<Row>[] {
  const whoami = useWhoami();
  const may = useMay();
  const mayRead = may('held-show');
  const needsOperator = ({ quarantine }: Row): boolean =>
    whoami.domains !== null && quarantine?.cause.reason === 'rule' && quarantine.cause.rule.domain === null;

  const message = (row: Row): ComponentChildren => {
    const content = twoLines(senderCell(row), row.subject && h('bdi', { class: 'wraps' }, row.subject));
    return may('held-release') ? selection.cell(row, nameOf(row), content) : content;
  };

  const recipients = (row: Row): ComponentChildren =>
    twoLines(
      row.quarantine === undefined && may('group-show')
        ? itemLink('groups', row.address)
        : h('span', { class: 'wraps' }, recipientsOf(row)),
      [causeOf(row), needsOperator(row) && muted('. Only an operator of the whole server can release it.')],
    );

  const buttons = (row: Row): ComponentChildren => {
    const name = nameOf(row);
    const isWaiting = row.deleted === undefined;
    const mayDecide = may('held-release') && isWaiting;
    const mayRelease = mayDecide && !needsOperator(row);
    const author = may('block-add') ? listableAuthor(row) : null;
    return h(
      'div',
      { class: 'decisions' },
      h(
        'div',
        null,
        mayRead && rowButton('Preview', name, () => preview(row.id, mayRelease).finally(reload)),
        mayRelease && rowButton('Release', name, () => release(row).finally(reload)),
        mayDecide && rowButton('Reject', name, () => reject(row).finally(reload), 'danger'),
        !isWaiting && may('held-undelete') && deletedButtons(row, reload),
      ),
      h(
        'div',
        null,
        author !== null && [
          rowButton('Allow sender', author, () => askToList('allow', row, author, whoami).finally(reload)),
          rowButton('Block sender', author, () => askToList('block', row, author, whoami).finally(reload)),
        ],
        isWaiting &&
          may('mailbox-recall') &&
          rowButton('Recall', name, () => askRecall(row.mailId, mayRead).finally(reload)),
      ),
    );
  };

  return [
    { title: 'Message', cell: message },
    { title: 'To', cell: recipients },
    {
      title: deleted ? 'Deleted' : 'Held',
      cell: (row) =>
        twoLines(h(Time, { at: row.deleted?.atMs ?? row.heldMs }), [
          deleted ? 'Erased ' : 'Expires ',
          h(Time, { at: row.expiresMs }),
        ]),
    },
    { title: 'Actions', kind: 'actions', cell: buttons },
  ];
}

interface MessagesProps extends SectionProps {
  readonly filter: NonNullable<(typeof views)[number]['filter']>;
  readonly address: string | null;
  readonly deleted: boolean;
}

function Messages({ filter, address, deleted, search, revision, onChanged }: MessagesProps): ComponentChildren {
  const may = useMay();
  const args = { ...filter, address, deleted, search: orNull(search), withSubjects: may('held-show') };
  const argsText = JSON.stringify(args);
  const paging = usePaging<NonNullable<Answer<'held-list'>['next']>>(argsText);
  const after = paging.cursor ?? null;
  const load = useLoad(() => call('held-list', { ...args, after, limit: pageMessages }), [argsText, after, revision]);

  const selection = useSelection(load.value?.rows ?? [], ({ id }) => id);
  const columns = useColumns(deleted, selection, onChanged);
  const decide = (verb: Parameters<typeof decideSelected>[0]) => () =>
    decideSelected(verb, selection.chosen, onChanged);
  const actions = deleted ? { Undelete: decide('Undelete') } : { Release: decide('Release'), Reject: decide('Reject') };

  return loaded(load, ({ rows, next }) =>
    rows.length === 0 && next === null && after === null
      ? null
      : h(
          Card,
          null,
          may('held-release') && selection.bar(actions),
          table({
            label: 'Held mail',
            columns,
            rows,
            keyOf: ({ id }) => id,
            empty: next === null && muted('There are no further messages.'),
          }),
          next !== null &&
            rows.length < pageMessages &&
            h(Notice, null, `Searched back to ${formatTime(next.heldMs)}. Choose Next for older mail.`),
          pager(paging, next),
        ),
  );
}

export function HeldPage(): VNode<any> {
  const may = useMay();
  const [deletedText, setDeleted] = useQuery('deleted');
  const [typed, setTyped] = useQuery('q');
  const [linked, setLinked] = useQuery('address');
  const [tab, setTab] = useQuery('reason');
  const [revision, setRevision] = useState(0);

  const deleted = deletedText !== '';
  const address = /^\S+@\S+\.\S+$/.test(linked.trim()) ? linked.trim() : null;
  const search = typed.trim().slice(0, searchCharactersMax);
  const options = views.filter(
    ({ value, filter }) =>
      filter !== null || (!deleted && address === null && (value !== 'queue' || may('queue-list'))),
  );
  const { value, filter } = options.find((view) => view.value === tab) ?? views[0];
  const shows = (name: string): boolean => [name, ''].includes(value) && options.some((view) => view.value === name);

  const onChanged = (): void => setRevision((count) => count + 1);
  const section = { search, revision, onChanged };
  const isFiltered = search !== '' || value !== '' || address !== null;
  const title = isFiltered ? 'No message matches' : deleted ? 'No deleted mail is kept' : 'No mail is held';
  const hint =
    value === 'undeliverable' && !deleted
      ? 'Mail that could not be delivered is under "Show deleted mail".'
      : [
          'Rules and groups can hold mail. Spam and viruses wait here if you ',
          helpLink('mail/quarantine.md#turn-it-on', 'turn on the quarantine'),
          '.',
        ];

  return h(
    Page,
    {
      title: 'Held mail',
      description: deleted
        ? 'Deleted mail that can still be undeleted, and then released.'
        : address === null
          ? 'The quarantine, and all other mail that waits for a decision.'
          : `Mail of ${address} that waits for a decision.`,
      actions: [
        address !== null && h(Button, { onClick: () => setLinked('') }, 'Show all addresses'),
        h(
          Button,
          { onClick: () => setDeleted(deleted ? '' : '1') },
          deleted ? 'Show waiting mail' : 'Show deleted mail',
        ),
        h(Button, { onClick: onChanged }, 'Refresh'),
      ],
    },
    h(Tabs, { label: 'Cause', value, options, onChange: setTab }),
    h(SearchField, {
      label:
        value === 'recalled'
          ? 'Sender'
          : may('held-show') && filter !== null
            ? 'Sender, recipient or subject'
            : 'Sender or recipient',
      value: typed,
      onChange: setTyped,
    }),
    h(
      'div',
      { class: 'stack held-lists' },
      filter !== null && h(Messages, { ...section, filter, address, deleted }),
      shows('queue') && h(QueuedMail, section),
      shows('recalled') && h(RecalledMail, section),
      // The style sheet shows it only while no list has anything to show.
      h(Card, null, h(Empty, { title, icon: 'pause' }, hint)),
    ),
  );
}

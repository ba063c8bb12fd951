/** The list of groups, and the page of one group. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { Button } from '../../../common/button.ts';
import { SearchField } from '../../../common/form.ts';
import { Badge, Card, Facts, Page } from '../../../common/layout.ts';
import { Link, navigate, useQuery } from '../../../common/router.ts';
import type { PageProps } from '../../../common/shell.ts';
import { Empty, loaded, Notice } from '../../../common/states.ts';
import { type Column, pager, table, usePaging } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { useWhoami } from '../../whoami.ts';
import { call, useMay } from '../endpoints.ts';
import { isManaged, managedNotice, sourceBadge } from '../managed.ts';
import { itemLink, muted, pathOf, rowButton, toastNotes, twoLines } from '../parts.ts';
import {
  addGroup,
  addOwners,
  addSenders,
  editGroup,
  type Group,
  joiningWords,
  othersWords,
  postingWords,
  removeGroup,
  replyWords,
} from './group-dialogs.ts';
import { Members, membersText } from './members.ts';

interface Props {
  readonly group: Group;
  readonly reload: () => void;
}

const pageGroups = 50;

export function GroupsPage({ rest: [address] }: PageProps): ComponentChildren {
  return address === undefined ? h(GroupList, null) : h(GroupPage, { address });
}

const kindBadge = ({ list }: Group): VNode<any> =>
  h(Badge, { tone: list === null ? 'neutral' : 'info' }, list === null ? 'Group' : 'Mailing list');

const isModerated = ({ posting, others }: Group): boolean => posting !== 'anyone' && others === 'moderate';

const columns: readonly Column<Group>[] = [
  { title: 'Address', cell: ({ address, name }) => twoLines(itemLink('groups', address), name) },
  { title: 'Kind', cell: (group) => [kindBadge(group), sourceBadge(group)] },
  {
    title: 'Who may post',
    cell: (group) => twoLines(postingWords[group.posting], isModerated(group) && 'Other mail is held for review'),
  },
  { title: 'Members', cell: membersText },
];

function GroupList(): VNode<any> {
  const [text, setText] = useQuery('q');
  const paging = usePaging<number>(text);
  const load = useLoad(() => call('group-list', {}), []);
  const add = async (): Promise<void> => {
    const address = await addGroup();
    if (address !== null) navigate(pathOf('groups', address));
  };
  const words = text.toLowerCase().split(/\s+/);
  const isWanted = ({ address, name, description }: Group): boolean =>
    words.every((word) => `${address} ${name} ${description}`.toLowerCase().includes(word));
  const empty =
    text === ''
      ? h(Empty, { title: 'No groups yet', icon: 'users' }, 'Add one, or turn an alias into one on the Accounts page.')
      : h(Empty, { title: 'No group matches', icon: 'search' });
  return h(
    Page,
    {
      title: 'Groups',
      description: 'Addresses that reach several people, and mailing lists.',
      actions: useMay()('group-create') && h(Button, { kind: 'primary', onClick: add }, 'Add group'),
    },
    h(
      Card,
      null,
      h(SearchField, { label: 'Search groups', value: text, onChange: setText }),
      loaded(load, (groups) => {
        const [found, start] = [groups.filter(isWanted), paging.cursor ?? 0];
        const rows = found.slice(start, start + pageGroups);
        return [
          table({ label: 'Groups', columns, rows, keyOf: ({ address }) => address, empty }),
          pager(paging, start + pageGroups < found.length ? start + pageGroups : null),
        ];
      }),
    ),
  );
}

function GroupPage({ address }: { readonly address: string }): VNode<any> {
  const may = useMay();
  const load = useLoad(() => call('group-show', { address }), [address]);
  const { value: shown, reload } = load;
  const remove = async (group: Group): Promise<void> => {
    if ((await removeGroup(group)) !== null) navigate(pathOf('groups'));
  };
  return h(
    Page,
    {
      title: shown?.address ?? address,
      description: h(Link, { href: pathOf('groups') }, 'All groups'),
      actions:
        shown &&
        may('group-remove') &&
        !isManaged(shown, 'address') &&
        h(Button, { kind: 'danger', onClick: () => remove(shown) }, 'Remove'),
    },
    loaded(load, (group) => [
      managedNotice(
        group,
        !isManaged(group, 'members') &&
          'The directory no longer manages this group. It keeps its address until you remove it.',
      ),
      h('div', { class: 'columns' }, h(Settings, { group, reload }), h(Owners, { group, reload })),
      h(Members, { group, reload }),
      may('account-show') && h(Senders, { address: group.address }),
    ]),
  );
}

function Settings({ group, reload }: Props): VNode<any> {
  const { may, holds } = useWhoami();
  const { list, sharedMailbox } = group;
  const edit = (): Promise<void> => editGroup(group, holds('mail.read')).then(reload);
  const encoded = encodeURIComponent(group.address);
  const links = [
    may('trace-search') && h(Link, { href: `${pathOf('trace')}?to=${encoded}` }, 'Received'),
    may('held-list') && h(Link, { href: `${pathOf('held')}?address=${encoded}` }, 'Held'),
  ].filter(Boolean);
  return h(
    Card,
    { title: 'Settings', actions: may('group-set') && h(Button, { isSmall: true, onClick: edit }, 'Edit') },
    h(Facts, {
      facts: [
        ['Kind', [kindBadge(group), sourceBadge(group)]],
        ['Aliases', group.managed?.aliases.join(', ') || null],
        ['Name', group.name || null],
        ['Description', group.description || null],
        ['Who may post', postingWords[group.posting]],
        ['Mail from anyone else', group.posting === 'anyone' ? null : othersWords[group.others]],
        ['Shared mailbox', sharedMailbox && itemLink('accounts', sharedMailbox)],
        ['Who may join', list && joiningWords[list.joining]],
        ['Replies go to', list && replyWords[list.replyTo]],
        ['Subject tag', list?.subjectTag ? `[${list.subjectTag}]` : null],
        ['Footer', list?.footer || null],
        ['Archive', list?.archive && itemLink('accounts', list.archive)],
        ['Recent mail', links.length === 0 ? null : h('span', { class: 'row' }, links)],
      ],
    }),
  );
}

function Owners({ group, reload }: Props): VNode<any> {
  const { address, owners } = group;
  const mayChange = useMay()('group-set');
  const remove = (owner: string): Promise<void> =>
    call('group-set', { address, removeOwners: [owner] })
      .then(toastNotes)
      .then(reload);
  const ownerColumns: readonly Column<string>[] = [
    { title: 'Account', cell: (owner) => itemLink('accounts', owner) },
    {
      title: 'Actions',
      kind: 'actions',
      cell: (owner) => mayChange && rowButton('Remove', `owner ${owner}`, () => remove(owner)),
    },
  ];
  const effect =
    group.posting === 'owners'
      ? ', so no sender may post'
      : isModerated(group) && ', so the postmaster of its domain is told about held mail';
  const empty = effect ? h(Notice, { tone: 'warning' }, `This group has no owner${effect}.`) : muted('No owners.');
  return h(
    Card,
    {
      title: 'Owners',
      description: `They manage ${isManaged(group, 'members') ? '' : 'members and '}held mail at /account.`,
      actions: mayChange && h(Button, { isSmall: true, onClick: () => addOwners(address).then(reload) }, 'Add owner'),
    },
    table({ label: 'Owners', columns: ownerColumns, rows: owners, keyOf: (owner) => owner, empty }),
  );
}

/** Loads apart from the rest of the page, because it searches all accounts. */
function Senders({ address }: { readonly address: string }): VNode<any> {
  const mayChange = useWhoami().holds('account.write');
  const load = useLoad(() => call('group-show', { address, withSenders: true }), [address]);
  const revoke = (sender: string): Promise<void> =>
    call('account-send-as', { address: sender, grant: [], revoke: [address] }).then(load.reload);
  const senderColumns: readonly Column<NonNullable<Group['senders']>[number]>[] = [
    {
      title: 'Account',
      cell: (sender) =>
        twoLines(itemLink('accounts', sender.address), sender.isForDomain && 'May send as every address of the domain'),
    },
    {
      title: 'Actions',
      kind: 'actions',
      cell: (sender) =>
        mayChange &&
        !sender.isForDomain &&
        rowButton('Remove', `sender ${sender.address}`, () => revoke(sender.address)),
    },
  ];

  return h(
    Card,
    {
      title: 'Send as this group',
      description: 'Members and owners need this permission too.',
      actions:
        mayChange && h(Button, { isSmall: true, onClick: () => addSenders(address).then(load.reload) }, 'Add sender'),
    },
    loaded(load, ({ senders = [] }) =>
      table({
        label: 'Senders',
        columns: senderColumns,
        rows: senders,
        keyOf: (sender) => sender.address,
        empty: muted(`No account may send as ${address}.`),
      }),
    ),
  );
}

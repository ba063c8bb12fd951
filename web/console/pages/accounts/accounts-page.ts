/** The list of accounts and aliases. The server searches and pages it, so its length does not matter. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { Button } from '../../../common/button.ts';
import { SearchField } from '../../../common/form.ts';
import { formatNumber } from '../../../common/format.ts';
import { Card, Page } from '../../../common/layout.ts';
import { navigate, useQuery } from '../../../common/router.ts';
import type { PageProps } from '../../../common/shell.ts';
import { Empty, loaded } from '../../../common/states.ts';
import { type Column, pager, table, usePaging } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { useWhoami } from '../../whoami.ts';
import { type Answer, call, type useMay } from '../endpoints.ts';
import { addGroup } from '../groups/group-dialogs.ts';
import { importAccounts } from '../import/kinds.ts';
import { sourceBadge } from '../managed.ts';
import { itemLink, pathOf, rowButton, twoLines } from '../parts.ts';
import { accountBadges, stateBadge, storageText } from './account-cells.ts';
import { addAccount, addAlias, editAlias, removeAlias } from './account-dialogs.ts';
import { AccountPage } from './account-page.ts';
import { RemovedAccounts } from './removed-accounts.ts';

type Found = Answer<'account-search'>;
type Row = Found['addresses'][number];

export function AccountsPage({ rest: [address] }: PageProps): ComponentChildren {
  return address === undefined ? h(AccountList, null) : h(AccountPage, { key: address, address });
}

function addressCell(row: Row): VNode<any> {
  if (row.type === 'account') return twoLines(itemLink('accounts', row.address), row.displayName);
  if (row.type === 'group') return itemLink('groups', row.address);
  return twoLines(row.address, row.targets.length > 0 && `to ${row.targets.join(', ')}`);
}

const columns: readonly Column<Row>[] = [
  { title: 'Address', cell: addressCell },
  {
    title: 'Status',
    cell: (row) => (row.type === 'account' ? [accountBadges(row), sourceBadge(row)] : stateBadge(row.type)),
  },
  { title: 'Messages', kind: 'number', cell: (row) => (row.type === 'account' ? formatNumber(row.messages) : '–') },
  { title: 'Storage', kind: 'number', cell: (row) => (row.type === 'account' ? storageText(row) : '–') },
];

/** The server bounds each call, so a search through a very long list can take several. */
const callsPerSearchMax = 10;

async function search(text: string, from: Found['next']): Promise<Found> {
  let found: Found = { addresses: [], next: from };
  for (let calls = 0; calls < callsPerSearchMax; calls++) {
    found = await call('account-search', { text, after: found.next });
    if (found.addresses.length > 0 || found.next === null) break;
  }
  return found;
}

function aliasButtons(row: Row, may: ReturnType<typeof useMay>, reload: () => void): ComponentChildren {
  if (row.type === 'account' || row.type === 'group') return null;
  const { address } = row;
  const convert = async (): Promise<void> => {
    if ((await addGroup(row)) !== null) navigate(pathOf('groups', address));
  };
  const hasTargets = row.type === 'alias' || row.type === 'forward';
  return [
    hasTargets && may('address-set') && rowButton('Edit', address, () => editAlias(row).then(reload)),
    hasTargets && may('group-create') && rowButton('Turn into group', address, convert),
    may('address-remove') && rowButton('Remove', address, () => removeAlias(address).then(reload), 'danger'),
  ];
}

function AccountList(): VNode<any> {
  const { may, holds } = useWhoami();
  const [text, setText] = useQuery('q');
  const paging = usePaging<NonNullable<Found['next']>>(text);
  const load = useLoad(() => search(text, paging.cursor ?? null), [text, paging.cursor]);
  const showAdded = (address: string | null): void => {
    if (address === null) return;
    // On a longer list the new address could be on any page.
    if (text !== '' || paging.pageNumber > 1 || load.value?.next != null) setText(address);
    load.reload();
  };
  const allowed = {
    invite: may('account-invite') && holds('mail.read'),
    addToGroups: may('group-list') && may('group-change-members'),
  };
  const actions = [
    may('account-import') &&
      h(Button, { onClick: () => importAccounts(allowed.invite).then(load.reload) }, 'Import file'),
    may('address-add') && h(Button, { onClick: () => addAlias().then(showAdded) }, 'Add alias'),
    may('account-add') &&
      h(Button, { kind: 'primary', onClick: () => addAccount(allowed).then(showAdded) }, 'Add account'),
  ];
  const buttons: Column<Row> = {
    title: 'Actions',
    kind: 'actions',
    cell: (row) => aliasButtons(row, may, load.reload),
  };
  const hint =
    load.value?.next == null
      ? 'Type a part of a name or an address, or @ and a domain.'
      : 'Next searches more of the list.';
  const empty =
    text === ''
      ? h(Empty, { title: 'No accounts yet', icon: 'users' }, 'An account is a mailbox in one of your domains.')
      : h(Empty, { title: 'No name or address matches', icon: 'search' }, hint);
  return h(
    Page,
    { title: 'Accounts', description: 'The people in your domains, and all other addresses.', actions },
    h(
      Card,
      null,
      h(SearchField, { label: 'Search by name or address', value: text, onChange: setText }),
      loaded(load, ({ addresses: rows, next }) => {
        const hasButtons = may('address-remove') && rows.some(({ type }) => type !== 'account' && type !== 'group');
        const shown = hasButtons ? [...columns, buttons] : columns;
        return [
          table({ label: 'Accounts', columns: shown, rows, keyOf: (row) => row.address, empty }),
          pager(paging, next),
        ];
      }),
    ),
    h(RemovedAccounts, { text, onUndeleted: load.reload }),
  );
}

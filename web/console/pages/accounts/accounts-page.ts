/** The list of accounts and aliases. The server searches and pages it, so its length does not matter. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { Button } from '../../../common/button.ts';
import { SearchField } from '../../../common/form.ts';
import { formatNumber } from '../../../common/format.ts';
import { Card, Page } from '../../../common/layout.ts';
import { useQuery } from '../../../common/router.ts';
import type { PageProps } from '../../../common/shell.ts';
import { Empty, loaded } from '../../../common/states.ts';
import { type Column, pager, table, usePaging } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import { itemLink, rowButton, twoLines } from '../parts.ts';
import { stateBadge, storageText } from './account-cells.ts';
import { addAccount, addAlias, removeAlias } from './account-dialogs.ts';
import { AccountPage } from './account-page.ts';

type Found = Answer<'account-search'>;
type Row = Found['addresses'][number];

export function AccountsPage({ rest: [address] }: PageProps): ComponentChildren {
  return address === undefined ? h(AccountList, null) : h(AccountPage, { key: address, address });
}

function addressCell(row: Row): VNode<any> {
  if (row.type === 'account') return twoLines(itemLink('accounts', row.address), row.displayName);
  return twoLines(row.address, row.targets.length > 0 && `to ${row.targets.join(', ')}`);
}

const columns: readonly Column<Row>[] = [
  { title: 'Address', cell: addressCell },
  { title: 'Status', cell: (row) => stateBadge(row.type === 'account' ? row.state : row.type) },
  { title: 'Messages', kind: 'number', cell: (row) => (row.type === 'account' ? formatNumber(row.messages) : '–') },
  { title: 'Storage', kind: 'number', cell: (row) => (row.type === 'account' ? storageText(row) : '–') },
];

function AccountList(): VNode<any> {
  const may = useMay();
  const [prefix, setPrefix] = useQuery('q');
  const paging = usePaging<NonNullable<Found['next']>>(prefix);
  const load = useLoad(() => call('account-search', { prefix, after: paging.cursor ?? null }), [prefix, paging.cursor]);
  const showAdded = (address: string | null): void => {
    if (address === null) return;
    // On a longer list the new address could be on any page.
    if (prefix !== '' || paging.pageNumber > 1 || load.value?.next != null) setPrefix(address);
    load.reload();
  };
  const actions = [
    may('address-add') && h(Button, { onClick: () => addAlias().then(showAdded) }, 'Add alias'),
    may('account-add') && h(Button, { kind: 'primary', onClick: () => addAccount().then(showAdded) }, 'Add account'),
  ];
  const removal: Column<Row> = {
    title: 'Actions',
    kind: 'actions',
    cell: ({ type, address }) =>
      type !== 'account' && rowButton('Remove', address, () => removeAlias(address).then(load.reload), 'danger'),
  };
  const empty =
    prefix === ''
      ? h(Empty, { title: 'No accounts yet', icon: 'users' }, 'An account is a mailbox in one of your domains.')
      : h(Empty, { title: 'No address matches', icon: 'search' }, 'Type the start of an address, or @ and a domain.');
  return h(
    Page,
    { title: 'Accounts', description: 'Mailboxes, aliases and forwards of your domains.', actions },
    h(
      Card,
      null,
      h(SearchField, { label: 'Search accounts', value: prefix, onChange: setPrefix }),
      loaded(load, ({ addresses: rows, next }) => {
        const hasRemoval = may('address-remove') && rows.some(({ type }) => type !== 'account');
        const shown = hasRemoval ? [...columns, removal] : columns;
        return [
          table({ label: 'Accounts', columns: shown, rows, keyOf: (row) => row.address, empty }),
          pager(paging, next),
        ];
      }),
    ),
  );
}

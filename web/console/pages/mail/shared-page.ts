/** The shared mailboxes, and who may use each. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { ApiError } from '../../../common/api.ts';
import { Button } from '../../../common/button.ts';
import { formatCount, formatNumber } from '../../../common/format.ts';
import { Card, Page } from '../../../common/layout.ts';
import { Link, navigate } from '../../../common/router.ts';
import type { PageProps } from '../../../common/shell.ts';
import { Empty, loaded, Notice } from '../../../common/states.ts';
import { type Column, table } from '../../../common/table.ts';
import { toast } from '../../../common/toast.ts';
import { useLoad } from '../../../common/use-load.ts';
import { storageText } from '../accounts/account-cells.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import { askForm, itemLink, muted, pathOf, rowButton, twoLines } from '../parts.ts';

type User = Answer<'shared-show'>['users'][number];

const addressInput = { required: true, autocapitalize: 'off', autocomplete: 'off', inputmode: 'email' };
const levels = [
  { value: 'read', label: 'Read', hint: 'Sees the messages, and changes nothing.' },
  { value: 'write', label: 'Read and write', hint: 'Also marks, moves and deletes messages, and creates folders.' },
  { value: 'admin', label: 'Manage', hint: 'Also deletes folders, and gives rights to others.' },
];
const levelName = (level: string): string => levels.find(({ value }) => value === level)?.label ?? level;

export const SharedPage = ({ rest: [address] }: PageProps): ComponentChildren =>
  address === undefined ? h(SharedList, {}) : h(SharedRights, { key: address, address });

async function create(): Promise<void> {
  const created = await askForm({
    title: 'Add a shared mailbox',
    text: 'To share the mailbox of a person, open their account and choose Share this mailbox.',
    submitLabel: 'Create mailbox',
    fields: {
      address: { label: 'Address', input: { ...addressInput, placeholder: 'support@example.org' } },
      displayName: { label: 'Name' },
    },
    async submit({ address: typed, displayName }) {
      const address = typed.trim();
      try {
        return await call('shared-create', { address, displayName });
      } catch (error) {
        if (!(error instanceof ApiError) || error.code !== 'accountExists') throw error;

        toast(`${address} already has a mailbox, so none was created. You can share it here.`);
        return { address };
      }
    },
  });
  if (created !== null) navigate(pathOf('shared', created.address));
}

function SharedList(): VNode<any> {
  const load = useLoad(() => call('shared-list', {}), []);
  return h(
    Page,
    {
      title: 'Shared mailboxes',
      description: 'A shared mailbox has no password. Its users see it beside their own folders.',
      actions: useMay()('shared-create') && h(Button, { kind: 'primary', onClick: create }, 'Add shared mailbox'),
    },
    h(
      Card,
      null,
      loaded(load, (rows) =>
        table({
          label: 'Shared mailboxes',
          columns: [
            {
              title: 'Address',
              cell: ({ address, displayName }) => twoLines(itemLink('shared', address), displayName),
            },
            { title: 'Users', kind: 'number', cell: ({ users }) => formatNumber(users) },
            { title: 'Messages', kind: 'number', cell: ({ messages }) => formatNumber(messages) },
            { title: 'Storage', kind: 'number', cell: storageText },
          ],
          rows,
          keyOf: ({ address }) => address,
          empty: h(Empty, { title: 'No shared mailboxes yet' }, 'Use one for an address such as support@.'),
        }),
      ),
    ),
  );
}

/** A grant cannot take the right to send away, so the form offers it only to a user who lacks it. */
const grant = (address: string, known?: User) =>
  askForm({
    title: `Access to ${address}`,
    submitLabel: 'Save',
    fields: {
      user: { label: 'User', value: known?.user ?? '', input: { ...addressInput, readOnly: known !== undefined } },
      rights: {
        label: 'Rights',
        value: levels.some(({ value }) => value === known?.level) ? known!.level : 'write',
        options: levels,
      },
      sendAs: {
        label: `May send as ${address}`,
        value: known?.canSendAs ? 'on' : '',
        hint: known?.canSendAs && 'To end this, remove the user and add them again.',
        input: { type: 'checkbox', disabled: known?.canSendAs === true },
      },
    },
    submit: ({ user, rights, sendAs }) =>
      call('shared-grant', { address, user: user.trim(), rights, sendAs: sendAs !== '' && !known?.canSendAs }),
  });

const revoke = (address: string, user: string) =>
  askForm({
    title: `Remove ${user}?`,
    text: `The user can no longer open ${address} or send as it. Rights that the user gave to others there end too.`,
    submitLabel: 'Remove user',
    isDanger: true,
    fields: {},
    submit: () => call('shared-revoke', { address, user }),
  });

function SharedRights({ address }: { readonly address: string }): VNode<any> {
  const may = useMay();
  const load = useLoad(() => call('shared-show', { address }), []);
  const actions = (row: User) =>
    row.user !== null && [
      may('shared-grant') && rowButton('Edit', row.user, () => grant(address, row).then(load.reload)),
      may('shared-revoke') &&
        rowButton('Remove', row.user, () => revoke(address, row.user!).then(load.reload), 'danger'),
    ];
  const columns: readonly Column<User>[] = [
    { title: 'User', cell: ({ user }) => (user === null ? muted('In another domain') : itemLink('accounts', user)) },
    {
      title: 'Rights',
      cell: ({ level, folders }) =>
        twoLines(levelName(level), folders.length > 0 && `Other rights on ${formatCount(folders.length, 'folder')}`),
    },
    { title: 'May send as it', cell: ({ canSendAs }) => (canSendAs ? 'Yes' : 'No') },
    { title: 'Actions', kind: 'actions', cell: actions },
  ];
  const add = () => grant(address).then(load.reload);
  return h(
    Page,
    {
      title: address,
      description: [
        h(Link, { href: pathOf('shared') }, 'All shared mailboxes'),
        ' · ',
        itemLink('accounts', address, 'Quota, aliases and removal'),
      ],
      actions: may('shared-grant') && h(Button, { kind: 'primary', onClick: add }, 'Add user'),
    },
    h(
      Card,
      { title: 'Users' },
      load.value?.deputy && h(Notice, null, `${load.value.deputy} can read this mailbox while its owner is away.`),
      loaded(load, ({ users }) =>
        table({
          label: 'Users',
          columns,
          rows: users,
          keyOf: (row) => row.user ?? users.indexOf(row),
          empty: h(Empty, { title: 'This mailbox has no added users yet', icon: 'users' }),
        }),
      ),
    ),
  );
}

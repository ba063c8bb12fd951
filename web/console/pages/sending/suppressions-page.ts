/** The suppression lists: search, add and remove. */
import { h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Button } from '../../../common/button.ts';
import { SelectField, TextField } from '../../../common/form.ts';
import { formatCount, formatNumber, Time } from '../../../common/format.ts';
import { Card, Page } from '../../../common/layout.ts';
import { navigate, useLocation } from '../../../common/router.ts';
import { Empty, loaded } from '../../../common/states.ts';
import { type Column, pager, table, usePaging } from '../../../common/table.ts';
import { toast } from '../../../common/toast.ts';
import { useLoad } from '../../../common/use-load.ts';
import { useWhoami } from '../../whoami.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import { importSuppressions } from '../import/kinds.ts';
import { askForm, itemLink, muted, pastedAddresses, pathOf, rowButton } from '../parts.ts';

type Entry = Answer<'suppression-list'>['entries'][number];
type Reason = Entry['reason'];
type Search = Readonly<Record<'address' | 'sender' | 'reason', string>>;

const globalList = 'global';
const reasonNames: Readonly<Record<Reason, string>> = {
  manual: 'Manual',
  bounce: 'Bounce',
  complaint: 'Complaint',
  unsubscribe: 'Unsubscribe',
};
const reasons = Object.entries(reasonNames).map(([value, label]) => ({ value, label }));

const listName = (sender: string): string => (sender === globalList ? 'the global list' : `the list of ${sender}`);

/** Returns the sender whose list was changed, or null if the operator cancels. */
function addAddresses(sender: string, isLimited: boolean): Promise<string | null> {
  return askForm({
    title: 'Suppress addresses',
    submitLabel: 'Suppress',
    fields: {
      addresses: { label: 'Addresses', hint: 'One on each line.', input: { required: true, rows: 4 } },
      sender: {
        label: 'Sender',
        value: sender,
        hint: `The address of an account.${isLimited ? '' : ' If empty, mail from all senders is stopped.'}`,
        input: { required: isLimited, autocapitalize: 'off' },
      },
      reason: { label: 'Reason', value: 'manual', options: reasons, hint: 'Unsubscribe stops only bulk mail.' },
      note: { label: 'Note' },
    },
    async submit({ addresses, reason, note, ...values }) {
      const list = values.sender.trim() || globalList;
      const shared = { reason: reason as Reason, ...(note.trim() !== '' && { note: note.trim() }) };
      const entries = (await pastedAddresses(addresses)).map((address) => ({ address, ...shared }));
      // The refusal of the server does not say which of the addresses is wrong.
      const bad = entries.find(({ address }) => !/^[^@]+@[^@]+$/.test(address));
      if (bad !== undefined) throw new Error(`"${bad.address}" is not a mail address. Correct or delete it.`);
      const { added, existed } = await call('suppression-add', { sender: list, entries });
      const known = existed === 0 ? '' : ` It already had ${formatNumber(existed)}.`;
      toast(`Added ${formatCount(added, 'address', 'addresses')} to ${listName(list)}.${known}`);
      return list;
    },
  });
}

const removeEntry = ({ address, sender, reason }: Entry) =>
  askForm({
    title: `Remove ${address} from ${listName(sender)}?`,
    text: `Only the entry with the reason "${reasonNames[reason]}" is removed. Mail is sent again unless another entry stops it.`,
    submitLabel: 'Remove entry',
    isDanger: true,
    fields: {},
    submit: () => call('suppression-remove', { sender, address, reason }),
  });

interface SearchProps {
  readonly search: Search;
  readonly isLimited: boolean;
  readonly onSearch: (search: Search) => void;
}

/** It searches on submit, because the server refuses an incomplete address. */
function SearchForm({ search, isLimited, onSearch }: SearchProps): VNode<any> {
  const shown = JSON.stringify(search);
  const [draft, setDraft] = useState({ shown, values: search });
  const values = draft.shown === shown ? draft.values : search;
  const field = (name: keyof Search, label: string) => ({
    label,
    value: values[name],
    onChange: (value: string) => setDraft({ shown, values: { ...values, [name]: value } }),
  });
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    onSearch(values);
  };
  const placeholder = isLimited ? 'Account address' : 'Account address, or global';
  return h(
    'form',
    { class: 'filters', role: 'search', onSubmit },
    h(TextField, { ...field('address', 'Address'), input: { placeholder: 'Complete address', autocapitalize: 'off' } }),
    h(TextField, { ...field('sender', 'Sender'), input: { placeholder, autocapitalize: 'off' } }),
    h(SelectField, { ...field('reason', 'Reason'), options: [{ value: '', label: 'Any reason' }, ...reasons] }),
    h('button', { type: 'submit', class: 'button primary' }, 'Search'),
  );
}

function Entries({ search: { address, sender, reason } }: { readonly search: Search }): VNode<any> {
  const may = useMay();
  const paging = usePaging('');
  const filter = {
    ...(address && { address }),
    ...(sender && { sender }),
    ...(reason && { reason: reason as Reason }),
  };
  const after = paging.cursor ?? null;
  const load = useLoad(() => call('suppression-list', { ...filter, after, limit: 50 }), [after]);
  const actions = (entry: Entry) => [
    entry.mailId !== null && may('trace') && itemLink('trace', entry.mailId, 'Timeline'),
    may('suppression-remove') &&
      rowButton('Remove', entry.address, () => removeEntry(entry).then(load.reload), 'danger'),
  ];
  const columns: readonly Column<Entry>[] = [
    { title: 'Address', cell: (entry) => entry.address },
    { title: 'Sender', cell: (entry) => (entry.sender === globalList ? 'All senders' : entry.sender) },
    { title: 'Reason', cell: (entry) => reasonNames[entry.reason] },
    { title: 'Note', cell: ({ note }) => h('small', { class: 'reply' }, note ?? '–') },
    { title: 'Added', cell: ({ createdAtMs }) => h(Time, { at: createdAtMs }) },
    {
      title: 'Expires',
      cell: ({ expiresAtMs }) => (expiresAtMs === undefined ? 'Never' : h(Time, { at: expiresAtMs })),
    },
    { title: 'Actions', kind: 'actions', cell: actions },
  ];
  const none =
    address + sender + reason === ''
      ? h(
          Empty,
          { title: 'No address is suppressed', icon: 'filter' },
          'Hard bounces, complaints and unsubscribes appear here.',
        )
      : h(Empty, { title: 'No entry matches', icon: 'search' });
  return loaded(load, ({ entries, next }) => [
    table({
      label: 'Suppressed addresses',
      columns,
      rows: entries,
      keyOf: (entry) => `${entry.address} ${entry.sender} ${entry.reason}`,
      empty: next === null && after === null ? none : muted('No entry on this page matches.'),
    }),
    pager(paging, next),
  ]);
}

export function SuppressionsPage(): VNode<any> {
  const { may, domains } = useWhoami();
  const isLimited = domains !== null;
  const { href, searchParams } = useLocation();
  const [address = '', sender = '', reason = ''] = ['address', 'sender', 'reason'].map(
    (name) => searchParams.get(name)?.trim() ?? '',
  );
  const search = { address, sender, reason };
  // Submitting the same search again must load it again.
  const [submits, setSubmits] = useState(0);
  const onSearch = (filters: Search): void => {
    const query = new URLSearchParams(Object.entries(filters).filter(([, value]) => value !== ''));
    navigate(`${pathOf('suppressions')}?${query.toString()}`);
    setSubmits((count) => count + 1);
  };
  const add = async (): Promise<void> => {
    const list = await addAddresses(sender, isLimited);
    if (list !== null) onSearch({ address: '', sender: list, reason: '' });
  };
  return h(
    Page,
    {
      title: 'Suppressions',
      description: 'Addresses that get no API or bulk mail, from one sender or from all.',
      actions: may('suppression-add') && [
        h(Button, { onClick: () => importSuppressions(sender, reasons).then(() => onSearch(search)) }, 'Import file'),
        h(Button, { kind: 'primary', onClick: add }, 'Add addresses'),
      ],
    },
    h(Card, null, h(SearchForm, { search, isLimited, onSearch })),
    h(
      Card,
      null,
      // An operator who is limited to domains may read only the list of a named account.
      isLimited && sender === ''
        ? h(Empty, { title: 'Choose a sender', icon: 'search' }, 'Enter the address of an account to see its list.')
        : h(Entries, { key: `${submits} ${href}`, search }),
    ),
  );
}

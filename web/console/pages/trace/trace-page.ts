/** "Where is my mail?": finds a message by its id, sender or recipient, and shows its timeline. */
import { h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import { SelectField, TextField } from '../../../common/form.ts';
import { Time } from '../../../common/format.ts';
import { Badge, Card, Page } from '../../../common/layout.ts';
import { navigate, useLocation } from '../../../common/router.ts';
import type { PageProps } from '../../../common/shell.ts';
import { Empty, loaded, Notice } from '../../../common/states.ts';
import { type Column, table } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, call } from '../endpoints.ts';
import { itemLink, muted, orNull, pathOf, periods, sinceMsOf } from '../parts.ts';
import { describeEvent, replyOf, textOf } from './event-words.ts';
import { Timelines } from './timeline.ts';

type Hit = Answer<'trace-search'>['hits'][number];

interface Search {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  readonly hours: string;
}

const hitsMax = 100;

export function TracePage({ rest: [id = ''] }: PageProps): VNode<any> {
  const { href, searchParams } = useLocation();
  const [from = '', to = '', hours = ''] = ['from', 'to', 'hours'].map((name) => searchParams.get(name) ?? '');
  const search = { id, from, to, hours };
  // Submitting the same search again must load it again.
  const [submits, setSubmits] = useState(0);
  const key = `${submits} ${href}`;
  const onSearch = ({ id: typedId, ...filters }: Search): void => {
    const query = new URLSearchParams(Object.entries(filters).filter(([, value]) => value !== ''));
    navigate(typedId.trim() === '' ? `${pathOf('trace')}?${query.toString()}` : pathOf('trace', typedId.trim()));
    setSubmits(submits + 1);
  };
  return h(
    Page,
    {
      title: 'Where is my mail?',
      description: 'Find a message by its id, sender or recipient, and see what happened to it.',
    },
    h(Card, null, h(SearchForm, { search, onSearch })),
    id === '' ? h(Results, { key, search }) : h(Timelines, { key, subject: id }),
  );
}

function SearchForm({
  search,
  onSearch,
}: {
  readonly search: Search;
  readonly onSearch: (search: Search) => void;
}): VNode<any> {
  const shown = JSON.stringify(search);
  const [draft, setDraft] = useState({ shown, values: search });
  const values = draft.shown === shown ? draft.values : search;
  // An id and the other fields exclude each other.
  const field = (name: keyof Search, label: string) => ({
    label,
    value: values[name],
    onChange: (value: string) =>
      setDraft({ shown, values: { ...values, id: '', ...(name === 'id' && { from: '', to: '' }), [name]: value } }),
  });
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    onSearch(values);
  };
  const input = { placeholder: 'Address or domain', autocapitalize: 'off' };
  return h(
    'form',
    { class: 'filters', role: 'search', onSubmit },
    h(TextField, { ...field('from', 'Sender'), input }),
    h(TextField, { ...field('to', 'Recipient'), input }),
    h(SelectField, { ...field('hours', 'Period'), options: periods }),
    h(TextField, { ...field('id', 'Or an id'), input: { ...input, placeholder: 'Id or <Message-ID>' } }),
    h('button', { type: 'submit', class: 'button primary' }, 'Search'),
  );
}

function outcomeCell(hit: Hit): VNode<any> {
  const { tone, outcome } = describeEvent(hit.event ?? '', hit);
  return h(Badge, { tone }, outcome);
}

const columns: readonly Column<Hit>[] = [
  { title: 'Time', cell: ({ time }) => h(Time, { at: time }) },
  { title: 'Outcome', cell: outcomeCell },
  { title: 'From', cell: (hit) => textOf(hit, 'from') || muted(hit['from'] === '' ? 'No sender' : '–') },
  { title: 'To', cell: (hit) => textOf(hit, 'to') || muted('–') },
  // The `text` of a log line only repeats the event.
  {
    title: 'Detail',
    cell: (hit) => h('small', { class: 'reply' }, replyOf({ ...hit, text: null }) || textOf(hit, 'folder') || '–'),
  },
  {
    title: 'Actions',
    kind: 'actions',
    cell: (hit) => hit['mailId'] !== undefined && itemLink('trace', textOf(hit, 'mailId'), 'Timeline'),
  },
];

function Results({ search: { from, to, hours } }: { readonly search: Search }): VNode<any> {
  const sinceMs = sinceMsOf(hours);
  const load = useLoad(() => call('trace-search', { from: orNull(from), to: orNull(to), sinceMs, limit: hitsMax }), []);
  const isFiltered = from + to + hours !== '';
  const empty = isFiltered
    ? h(
        Empty,
        { title: 'No mail matches', icon: 'search' },
        'Give a complete address or domain, or choose a longer period.',
      )
    : h(
        Empty,
        { title: 'No mail yet', icon: 'mail' },
        'Messages appear here as soon as a node accepts or refuses them.',
      );
  return h(
    Card,
    { title: isFiltered ? 'Results' : 'Recent mail' },
    loaded(load, ({ hits, hasMore, missingNodes }) => [
      missingNodes.map(({ text }) => h(Notice, { tone: 'warning' }, `The results may be incomplete: ${text}`)),
      table({
        label: 'Messages',
        columns,
        rows: hits.toReversed(),
        keyOf: (hit) => `${textOf(hit, 'mailId')} ${textOf(hit, 'to')}`,
        empty,
      }),
      hasMore && muted('These are the newest results. Narrow the search to find older mail.'),
    ]),
  );
}

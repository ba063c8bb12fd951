/** "Where is my mail?": finds a message by an address, a name, a domain or an id, and shows its timeline. */
import { h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import { SelectField, TextField } from '../../../common/form.ts';
import { formatTime, Time } from '../../../common/format.ts';
import { Badge, Card, Page } from '../../../common/layout.ts';
import { Link, navigate, useLocation } from '../../../common/router.ts';
import type { PageProps } from '../../../common/shell.ts';
import { Empty, loaded, Notice } from '../../../common/states.ts';
import { type Column, table } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import { itemLink, muted, orNull, pathOf, periods, sinceMsOf, twoLines } from '../parts.ts';
import { describeEvent, replyOf, textOf } from './event-words.ts';
import { SubjectResults } from './subject-results.ts';
import { Timelines } from './timeline.ts';

type Hit = Answer<'trace-search'>['hits'][number];

interface Search {
  /** Anything that a person knows of a message. */
  readonly q: string;
  readonly from: string;
  readonly to: string;
  readonly hours: string;
  readonly subject: string;
}

const hitsMax = 100;
/** The id of a message, or a Message-ID in brackets. */
const idForm = /^(?:[0-9a-z]{26}|<.+>)$/;

export function TracePage({ rest: [id = ''] }: PageProps): VNode<any> {
  const { href, searchParams } = useLocation();
  const [q = '', from = '', to = '', hours = '', subject = ''] = ['q', 'from', 'to', 'hours', 'subject'].map(
    (name) => searchParams.get(name) ?? '',
  );
  const search = { q: id || q, from, to, hours, subject };
  const isBySubject = useMay()('trace-subjects') && subject !== '';
  // Submitting the same search again must load it again.
  const [submits, setSubmits] = useState(0);
  const key = `${submits} ${href}`;
  const onSearch = (values: Search): void => {
    const filters = Object.entries(values).map(([name, value]: [string, string]) => [name, value.trim()]);
    const query = new URLSearchParams(filters.filter(([, value]) => value !== ''));
    const typed = values.q.trim();
    navigate(idForm.test(typed) ? pathOf('trace', typed) : `${pathOf('trace')}?${query.toString()}`);
    setSubmits(submits + 1);
  };
  return h(
    Page,
    {
      title: 'Where is my mail?',
      description: 'Find a message by what you know of it, and see what happened to it.',
    },
    h(Card, null, h(SearchForm, { search, onSearch })),
    id === '' ? h(isBySubject ? SubjectResults : Results, { key, search }) : h(Timelines, { key, subject: id }),
  );
}

function SearchForm({
  search,
  onSearch,
}: {
  readonly search: Search;
  readonly onSearch: (search: Search) => void;
}): VNode<any> {
  const may = useMay();
  const shown = JSON.stringify(search);
  const [draft, setDraft] = useState({ shown, values: search });
  const values = draft.shown === shown ? draft.values : search;
  // An id and the other fields exclude each other.
  const kept = idForm.test(values.q) ? { ...values, q: '' } : values;
  // So do a subject and the general search.
  const cleared: Partial<Record<keyof Search, Partial<Search>>> = { q: { subject: '' }, subject: { q: '' } };
  const field = (name: keyof Search, label: string, placeholder = '') => ({
    label,
    value: values[name],
    onChange: (value: string) => setDraft({ shown, values: { ...kept, ...cleared[name], [name]: value } }),
    ...(placeholder !== '' && { input: { placeholder, autocapitalize: 'off' } }),
  });
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    onSearch(values);
  };
  return h(
    'form',
    { class: 'stack', role: 'search', onSubmit },
    h(TextField, field('q', 'Search for', 'Address, name, domain, Message-ID or id')),
    h(
      'div',
      { class: 'filters' },
      h(TextField, field('from', 'Sender', 'Optional')),
      h(TextField, field('to', 'Recipient', 'Optional')),
      may('trace-subjects') && h(TextField, field('subject', 'Subject', 'Optional')),
      h(SelectField, { ...field('hours', 'Period'), options: periods }),
      h('button', { type: 'submit', class: 'button primary' }, 'Search'),
    ),
  );
}

function fromCell(hit: Hit): VNode<any> | string {
  const [address, name] = [textOf(hit, 'headerFrom', 'from'), textOf(hit, 'fromName')];
  if (address === '') return muted(hit['from'] === '' ? 'No sender' : '–');
  // Anyone can write any From field, so the envelope sender stays in view.
  const sender = textOf(hit, 'from');
  const envelope = 'headerFrom' in hit && (sender === '' ? 'no return address' : `sent by ${sender}`);
  const more = [name, envelope].filter(Boolean).join(' · ');
  return more === '' ? address : h('span', { class: 'wraps' }, twoLines(address, more));
}

/** A notice from the server has no envelope. A copy in Sent has no recipient either, but its owner is the sender. */
const recipientOf = (hit: Hit): string =>
  textOf(hit, 'from') === '' ? textOf(hit, 'to', 'storedFor') : textOf(hit, 'to');

function outcomeCell(hit: Hit): VNode<any> {
  const { tone, outcome } = describeEvent(hit.event ?? '', hit);
  return h(Badge, { tone }, outcome);
}

function detailOf(hit: Hit): string {
  const reply = replyOf({ ...hit, text: null });
  // The timeline has the reasons of these events in words.
  const isCoded = hit.event === 'held' || hit.event === 'skipped';
  return isCoded ? reply.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`) : reply || textOf(hit, 'folder');
}

const columns: readonly Column<Hit>[] = [
  { title: 'Time', cell: ({ time }) => h(Time, { at: time }) },
  { title: 'Outcome', cell: outcomeCell },
  { title: 'From', cell: fromCell },
  { title: 'To', cell: (hit) => recipientOf(hit) || muted('–') },
  // The `text` of a log line only repeats the event.
  {
    title: 'Detail',
    cell: (hit) => h('small', { class: 'reply' }, detailOf(hit) || '–'),
  },
  {
    title: 'Actions',
    kind: 'actions',
    cell: (hit) => hit['mailId'] !== undefined && itemLink('trace', textOf(hit, 'mailId'), 'Timeline'),
  },
];

function Results({ search: { q, from, to, hours } }: { readonly search: Search }): VNode<any> {
  const args = { query: orNull(q), from: orNull(from), to: orNull(to), sinceMs: sinceMsOf(hours), limit: hitsMax };
  const load = useLoad(() => call('trace-search', args), []);
  const isFiltered = q + from + to + hours !== '';
  const href = `${pathOf('trace')}?${new URLSearchParams({ subject: q, from, to, hours }).toString()}`;
  // Reading subjects is audited, so it takes a click.
  const subjects = useMay()('trace-subjects')
    ? h(Link, { href }, 'Look for it in the subjects')
    : 'Your role cannot search subjects.';
  const searched = load.value?.searched.replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, (time) =>
    Number.isNaN(Date.parse(time)) ? time : formatTime(time),
  );
  const empty = isFiltered
    ? h(Empty, { title: 'No mail matches', icon: 'search' }, `Searched for ${searched}. `, q !== '' && subjects)
    : h(
        Empty,
        { title: 'No mail yet', icon: 'mail' },
        'Messages appear here as soon as a node accepts or refuses them.',
      );
  const results = h(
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
  // A Message-ID without brackets looks like an address.
  const mayBeMessageId = load.value?.hits.length === 0 && from + to === '' && /^[^\s<>]+@[^\s<>]+$/.test(q);
  return mayBeMessageId ? h(Timelines, { subject: `<${q}>`, empty: results }) : results;
}

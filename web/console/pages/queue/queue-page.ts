/** The outbound queue: a filtered list of its entries, with actions on one entry or on all that match. */
import { h, type VNode } from 'preact';
import { Button } from '../../../common/button.ts';
import { SearchField, SelectField } from '../../../common/form.ts';
import { formatCount, Time } from '../../../common/format.ts';
import { Badge, Card, Page, Tabs, type Tone } from '../../../common/layout.ts';
import { useQuery } from '../../../common/router.ts';
import { Empty, loaded } from '../../../common/states.ts';
import { type Column, pager, table, usePaging } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { useMay } from '../endpoints.ts';
import { itemLink, orNull, twoLines } from '../parts.ts';
import { Destinations } from './destinations.ts';
import { previewAction, runAction, wordings } from './queue-actions.ts';
import {
  type Action,
  applies,
  type Entry,
  type Filter,
  keyOf,
  type Position,
  readEntries,
  recipientsOf,
} from './queue-entries.ts';

const pageEntries = 50;
const refreshMs = 10_000;

const views = [
  { value: 'all', label: 'All', state: null, actions: ['retry', 'hold', 'release', 'drop'] },
  { value: 'queued', label: 'Waiting', state: 'queued', actions: ['retry', 'hold', 'drop'] },
  { value: 'held', label: 'Held', state: 'held', actions: ['release', 'drop'] },
  { value: 'inDoubt', label: 'In doubt', state: 'inDoubt', actions: ['retry', 'hold', 'drop'] },
  { value: 'dropped', label: 'Dropped', state: null, actions: ['undrop'] },
] as const;

const ages = [
  { value: '', label: 'Any age' },
  { value: '600000', label: 'Older than 10 minutes' },
  { value: '3600000', label: 'Older than 1 hour' },
  { value: '86400000', label: 'Older than 1 day' },
];

function stateOf({ state, attempts, droppedUntilMs }: Entry): readonly [Tone, string] {
  if (droppedUntilMs !== null) return ['bad', 'Dropped'];
  if (state === 'queued') return attempts === 0 ? ['info', 'Queued'] : ['warning', 'Deferred'];
  return ({ attempting: ['info', 'Sending'], inDoubt: ['bad', 'In doubt'], held: ['neutral', 'Held'] } as const)[state];
}

function stateCell(entry: Entry): VNode<any> {
  const [tone, text] = stateOf(entry);
  const [what, at] =
    entry.droppedUntilMs === null ? ['next ', entry.nextAttemptAtMs] : ['deleted ', entry.droppedUntilMs];
  const when = at !== null && h('span', { class: 'nowrap' }, at <= Date.now() ? 'due now' : [what, h(Time, { at })]);
  return twoLines(h(Badge, { tone }, text), when);
}

function columnsOf(mayTrace: boolean, act: ((action: Action, entry: Entry) => Promise<void>) | null): Column<Entry>[] {
  const columns: Column<Entry>[] = [
    {
      title: 'To',
      cell: (entry) =>
        twoLines(
          mayTrace ? itemLink('trace', entry.mailId, recipientsOf(entry)) : recipientsOf(entry),
          (entry.sender === '' ? 'no sender, as in a bounce' : `from ${entry.sender}`) +
            (entry.tlsRequest === undefined ? '' : `, TLS ${entry.tlsRequest}`),
        ),
    },
    { title: 'State', cell: stateCell },
    {
      title: 'Queued',
      cell: ({ enqueuedAtMs, attempts }) => twoLines(h(Time, { at: enqueuedAtMs }), formatCount(attempts, 'attempt')),
    },
    { title: 'Last reply', cell: ({ lastReply }) => h('small', { class: 'reply' }, lastReply ?? '–') },
  ];
  if (act === null) return columns;
  // Each button keeps its place, so that a double click on Hold cannot hit Release and send the message.
  const buttons = (entry: Entry) => {
    const actions: readonly Action[] =
      entry.droppedUntilMs === null ? [entry.state === 'held' ? 'release' : 'retry', 'hold', 'drop'] : ['undrop'];
    return actions.map((action) => {
      const { verb } = wordings[action];
      const label = `${verb} message to ${recipientsOf(entry)}`;
      const kind = action === 'drop' ? 'danger' : 'normal';
      return h(
        Button,
        { isSmall: true, kind, label, isDisabled: !applies(action, entry), onClick: () => act(action, entry) },
        verb,
      );
    });
  };
  return [...columns, { title: 'Actions', kind: 'actions', cell: buttons }];
}

function useFilter() {
  const [viewName, setView] = useQuery('state', 'all');
  const [domain, setDomain] = useQuery('domain');
  const [sender, setSender] = useQuery('sender');
  const [id, setId] = useQuery('id');
  const [age, setAge] = useQuery('older');
  const view = views.find(({ value }) => value === viewName) ?? views[0];
  const filter: Filter = {
    domain: orNull(domain),
    id: orNull(id),
    sender: orNull(sender)?.replace(/^<(.*)>$/, '$1') ?? null,
    olderThanMs: Number(age) || null,
    state: view.state,
    dropped: view.value === 'dropped',
  };
  const fields = h(
    'div',
    { class: 'filters' },
    h(SearchField, { label: 'Recipient domain', value: domain, onChange: setDomain }),
    h(SearchField, { label: 'Sender address', value: sender, onChange: setSender }),
    h(SearchField, { label: 'Message id', value: id, onChange: setId }),
    h('div', { class: 'unlabelled' }, h(SelectField, { label: 'Age', value: age, options: ages, onChange: setAge })),
  );
  const tabs = h(Tabs, { label: 'State', value: view.value, options: views, onChange: setView });
  return { filter, view, fields, tabs, setDomain };
}

export function QueuePage(): VNode<any> {
  const may = useMay();
  const { filter, view, fields, tabs, setDomain } = useFilter();
  const filterText = JSON.stringify(filter);
  const paging = usePaging<Position>(filterText);
  const load = useLoad(() => readEntries(filter, pageEntries, paging.cursor), [filterText, paging.cursor], {
    everyMs: refreshMs,
  });
  const bulk =
    may('queue-change') &&
    view.actions.map((action) =>
      h(
        Button,
        {
          isSmall: true,
          isDisabled: !load.value?.entries.length,
          onClick: () => previewAction(action, filter, load.reload),
        },
        `${wordings[action].verb} all…`,
      ),
    );
  const columns = columnsOf(
    may('trace'),
    may('queue-change') ? (action, entry) => runAction(action, [entry], load.reload) : null,
  );
  const empty = Object.values(filter).some((value) => value !== null && value !== false)
    ? h(Empty, { title: 'No message matches', icon: 'filter' }, 'The filters take a complete domain, address or id.')
    : h(
        Empty,
        { title: 'The queue is empty', icon: 'check' },
        'Mail for other servers waits here until they accept it.',
      );
  return h(
    Page,
    { title: 'Queue', description: 'Mail that is waiting for delivery to other servers.' },
    h(
      Card,
      null,
      h('div', { class: 'row spread' }, tabs, h('div', { class: 'row' }, bulk)),
      fields,
      loaded(load, ({ entries, next }) => [
        table({ label: 'Queued messages', columns, rows: entries, keyOf, empty }),
        pager(paging, next),
      ]),
    ),
    may('queue-domains') && h(Destinations, { version: load.value, onSelect: setDomain }),
  );
}

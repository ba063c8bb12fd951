/** The senders of tracked mail with their bounce and complaint rates. They can be paused and resumed. */
import { h, type VNode } from 'preact';
import { formatNumber, formatRelative } from '../../../common/format.ts';
import { Badge, Card, Page, Tabs } from '../../../common/layout.ts';
import { useQuery } from '../../../common/router.ts';
import { Empty, loaded } from '../../../common/states.ts';
import { type Column, pager, table, usePaging } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import { askForm, rowButton, twoLines } from '../parts.ts';

type Sender = Answer<'sender-list'>['senders'][number];

const views = [
  { value: 'all', label: 'All' },
  { value: 'paused', label: 'Paused' },
];
const causes = { bounceRate: 'hard bounces', complaintRate: 'complaints', operator: 'By an operator' };

/** Complaint thresholds are fractions of a percent, so one decimal is too few. */
const formatPercent = (percent: number): string => `${Number(percent.toFixed(2))} %`;

function stateCell({ pause }: Sender) {
  if (pause === null) return h(Badge, { tone: 'good' }, 'Active');
  const cause = `${pause.percent === null ? '' : `${formatPercent(pause.percent)} `}${causes[pause.cause]}`;
  return twoLines(h(Badge, { tone: 'warning' }, 'Paused'), `${cause}, ${formatRelative(pause.at)}`);
}

const columns: readonly Column<Sender>[] = [
  { title: 'Sender', cell: ({ sender }) => sender },
  { title: 'State', cell: stateCell },
  { title: 'Accepted', kind: 'number', cell: ({ accepted }) => formatNumber(accepted) },
  { title: 'Finished', kind: 'number', cell: ({ finished }) => formatNumber(finished) },
  {
    title: 'Hard bounces',
    kind: 'number',
    cell: ({ bouncePercent, hardBounces }) => twoLines(formatPercent(bouncePercent), formatNumber(hardBounces)),
  },
  {
    title: 'Complaints',
    kind: 'number',
    cell: ({ complaintPercent, complaints }) => twoLines(formatPercent(complaintPercent), formatNumber(complaints)),
  },
];

const pauseSender = ({ id, sender }: Sender) =>
  askForm({
    title: `Pause ${sender}?`,
    text: 'New tracked mail from this sender is refused until you resume it. Queued mail is still sent.',
    submitLabel: 'Pause sender',
    isDanger: true,
    fields: {},
    submit: () => call('sender-pause', { sender: id }),
  });

const resumeSender = ({ id, sender }: Sender) =>
  askForm({
    title: `Resume ${sender}?`,
    text: 'The sender can send again, and its rates start again from zero.',
    submitLabel: 'Resume sender',
    fields: {},
    submit: () => call('sender-resume', { sender: id }),
  });

export function SendersPage(): VNode<any> {
  const may = useMay();
  const [view, setView] = useQuery('view', 'all');
  const paging = usePaging(view);
  const paused = view === 'paused';
  const load = useLoad(
    () => call('sender-list', { paused, after: paging.cursor ?? null, limit: 50 }),
    [paused, paging.cursor],
    { everyMs: 5_000 },
  );
  const action = (row: Sender) =>
    row.pause === null
      ? rowButton('Pause', row.sender, () => pauseSender(row).then(load.reload))
      : rowButton('Resume', row.sender, () => resumeSender(row).then(load.reload));
  const empty = paused
    ? h(Empty, { title: 'No sender is paused', icon: 'check' })
    : h(Empty, { title: 'No senders yet', icon: 'mail' }, 'An account appears here when it sends API or bulk mail.');
  return h(
    Page,
    {
      title: 'Senders',
      description: 'Recipients of API and bulk mail in the last 24 hours. Rates count from the last resume.',
    },
    h(
      Card,
      null,
      h(Tabs, { label: 'Senders to show', value: view, options: views, onChange: setView }),
      loaded(load, ({ senders, next }) => [
        table({
          label: 'Senders',
          columns: may('sender-pause') ? [...columns, { title: 'Actions', kind: 'actions', cell: action }] : columns,
          rows: senders,
          keyOf: ({ id }) => id,
          empty,
        }),
        pager(paging, next),
      ]),
    ),
  );
}

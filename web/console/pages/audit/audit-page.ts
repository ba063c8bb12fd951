/** The audit log, newest first, with filters and the details of each record. */
import { h, type VNode } from 'preact';
import { Button } from '../../../common/button.ts';
import { Dialog, showDialog } from '../../../common/dialog.ts';
import { SearchField, SelectField } from '../../../common/form.ts';
import { formatNumber, formatTime } from '../../../common/format.ts';
import { Badge, Card, Facts, Page } from '../../../common/layout.ts';
import { useQuery } from '../../../common/router.ts';
import { Empty, loaded } from '../../../common/states.ts';
import { type Column, pager, table, usePaging } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, call } from '../endpoints.ts';
import { muted, orNull, periods, rowButton, sinceMsOf, twoLines } from '../parts.ts';

type AuditRecord = Answer<'audit'>['records'][number];

const outcomes = {
  ok: { tone: 'good', label: 'Succeeded' },
  denied: { tone: 'bad', label: 'Denied' },
  failed: { tone: 'warning', label: 'Failed' },
  started: { tone: 'info', label: 'Running' },
  unknown: { tone: 'warning', label: 'Unknown' },
} as const;

const outcomeOptions = [
  { value: '', label: 'Any outcome' },
  ...Object.entries(outcomes).map(([value, { label }]) => ({ value, label })),
];

const outcomeBadge = ({ outcome }: AuditRecord): VNode<any> =>
  h(Badge, { tone: outcomes[outcome].tone }, outcomes[outcome].label);

function showRecord(record: AuditRecord): Promise<void> {
  const { actor, details } = record;
  const facts = h(Facts, {
    facts: [
      ['Time', formatTime(record.atMs)],
      ['Who', `${actor.name} (${actor.kind})`],
      ['Roles', actor.roles.join(', ') || null],
      ['Through', [actor.via, actor.credentialId].join(' ')],
      ['From', actor.clientAddress],
      ['Target', record.target],
      ['Domains', record.domains.join(', ') || null],
      ['Outcome', [outcomeBadge(record), ' ', record.errorCode]],
      ['Requests', record.count > 1 ? formatNumber(record.count) : null],
      ['Record', h('code', null, record.id)],
    ],
  });
  const args = Object.keys(details).length > 0 && h('pre', null, JSON.stringify(details, null, 2));
  return showDialog((close) => h(Dialog, { title: record.action, isWide: true, onClose: () => close() }, facts, args));
}

/** One endpoint can have several actions, such as those on the queue. */
function actionCell({ action, details, count }: AuditRecord): VNode<any> {
  const notes = [
    typeof details['action'] === 'string' && details['action'],
    count > 1 && `${formatNumber(count)} requests`,
  ];
  return twoLines(h('code', { class: 'nowrap' }, action), notes.filter(Boolean).join(', '));
}

const columns: readonly Column<AuditRecord>[] = [
  { title: 'Time', cell: ({ atMs }) => h('time', null, formatTime(atMs)) },
  { title: 'Who', cell: ({ actor }) => twoLines(actor.name, [actor.via, actor.clientAddress ?? ''].join(' ')) },
  { title: 'Action', cell: actionCell },
  { title: 'Target', cell: ({ target }) => h('span', { class: 'wraps' }, target ?? muted('–')) },
  { title: 'Outcome', cell: (record) => twoLines(outcomeBadge(record), record.errorCode) },
  {
    title: 'Actions',
    kind: 'actions',
    cell: (record) => rowButton('Details', `of ${record.action}`, () => showRecord(record)),
  },
];

export function AuditPage(): VNode<any> {
  const [text, setText] = useQuery('q');
  const [actor, setActor] = useQuery('actor');
  const [outcome, setOutcome] = useQuery('outcome');
  const [hours, setHours] = useQuery('hours');
  const filterText = [text, actor, outcome, hours].join('\n');
  const paging = usePaging(filterText);
  const filter = {
    text: orNull(text) ?? undefined,
    actor: orNull(actor) ?? undefined,
    outcome: (Object.keys(outcomes) as AuditRecord['outcome'][]).find((each) => each === outcome),
    sinceMs: sinceMsOf(hours),
  };
  const load = useLoad(() => call('audit', { ...filter, after: paging.cursor ?? null }), [filterText, paging.cursor]);
  const empty =
    filterText.trim() === ''
      ? h(Empty, { title: 'No records yet', icon: 'list' }, 'Changes, sign-ins and reads of mail appear here.')
      : h(Empty, { title: 'No record matches', icon: 'search' });
  return h(
    Page,
    {
      title: 'Audit log',
      description: 'Who changed what, read mail or signed in.',
      actions: h(Button, { onClick: load.reload }, 'Refresh'),
    },
    h(
      Card,
      null,
      h(
        'div',
        { class: 'filters unlabelled' },
        h(SearchField, { label: 'Search the audit log', value: text, onChange: setText }),
        h(SearchField, { label: 'Operator or user', value: actor, onChange: setActor }),
        h(SelectField, { label: 'Outcome', value: outcome, options: outcomeOptions, onChange: setOutcome }),
        h(SelectField, { label: 'Period', value: hours, options: periods, onChange: setHours }),
      ),
      loaded(load, ({ records, next }) => [
        table({ label: 'Audit records', columns, rows: records, keyOf: ({ id }) => id, empty }),
        pager(paging, next),
      ]),
    ),
  );
}

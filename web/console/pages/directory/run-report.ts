/** The report of one run of the LDAP sync: its counts, its problems with their fixes, and its changes. */
import { type ComponentChildren, h, type VNode } from 'preact';
import type { Change, Counts, Problem, RunReport } from '../../../../actors/operations/directory-sync/protocol.ts';
import { capitalized, formatCount, formatDuration, formatNumber, Time } from '../../../common/format.ts';
import { withHelpLinks } from '../../../common/help.ts';
import { Badge, Card } from '../../../common/layout.ts';
import { Notice } from '../../../common/states.ts';
import { type Column, pager, table, usePaging } from '../../../common/table.ts';
import { muted, rowButton, twoLines } from '../parts.ts';

const outcomes = {
  done: { tone: 'good', text: 'Finished' },
  stopped: { tone: 'warning', text: 'Stopped' },
  failed: { tone: 'bad', text: 'Failed' },
} as const;
const pageRows = 20;

const counted = {
  listed: 'In the directory',
  added: 'New',
  changed: 'Changed',
  removed: 'Leavers',
  skipped: 'With a problem',
};
const countColumns: readonly Column<Counts & { readonly kind: string }>[] = [
  { title: 'Entries', cell: ({ kind }) => kind },
  ...Object.entries(counted).map(([field, title]) => ({
    title,
    kind: 'number' as const,
    cell: (row: Counts) => formatNumber(row[field as keyof Counts]),
  })),
];

export const changeColumns: readonly Column<Change>[] = [
  { title: 'Address', cell: ({ address }) => address },
  { title: 'Change', cell: ({ what }) => capitalized(what) },
];

export const explanation = (
  tone: 'bad' | 'warning',
  problem: string,
  fix?: string | null,
  more?: ComponentChildren,
): VNode<any> =>
  h(Notice, { tone }, h('strong', null, problem), fix && h('p', null, withHelpLinks(capitalized(fix))), more);

export function Paged<Row>(props: {
  readonly label: string;
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly isUntitled?: true;
}): ComponentChildren {
  const { label, columns, rows } = props;
  const paging = usePaging<number>('');
  const start = Math.min(paging.cursor ?? 0, pageRows * Math.floor((rows.length - 1) / pageRows));
  if (rows.length === 0) return null;
  return [
    props.isUntitled !== true && h('h3', null, label),
    table({
      label,
      columns,
      rows: rows.slice(start, start + pageRows),
      keyOf: (row) => String(rows.indexOf(row)),
      empty: null,
    }),
    pager(paging, start + pageRows < rows.length ? start + pageRows : null),
  ];
}

export function ReportCard(props: {
  readonly report: RunReport;
  /** Null for an operator who may only read. */
  readonly takeOver: ((address: string) => unknown) | null;
}): VNode<any> {
  const { report, takeOver } = props;
  const { options, outcome, error, people, groups, changes, problems, waiting } = report;
  const problemColumns: readonly Column<Problem>[] = [
    { title: 'Entry', cell: ({ subject }) => subject },
    { title: 'Problem and fix', cell: ({ what, fix }) => twoLines(what, withHelpLinks(capitalized(fix))) },
    {
      title: 'Actions',
      kind: 'actions',
      cell: ({ code, subject }) =>
        code === 'addressConflict' && takeOver && rowButton('Take over', subject, () => takeOver(subject)),
    },
  ];
  const description = [
    h(Time, { at: report.finishedMs }),
    `, took ${formatDuration(report.finishedMs - report.startedMs)} on ${report.node}`,
    report.requestedBy !== null && `, started by ${report.requestedBy}`,
  ];
  const isPlan = options.isDryRun || (outcome === 'stopped' && waiting === undefined);
  const title = options.isDryRun ? 'Dry run' : 'Last run';
  const rows = [
    { kind: 'People', ...people },
    { kind: 'Groups', ...groups },
  ];
  const total = rows.reduce((sum, { added, changed, removed }) => sum + added + changed + removed, 0);
  return h(
    Card,
    { title, description, actions: h(Badge, { tone: outcomes[outcome].tone }, outcomes[outcome].text) },
    // The page shows a stopped sync at its top.
    error !== null &&
      (outcome === 'failed' || options.isDryRun) &&
      h(Notice, { tone: outcomes[outcome].tone }, error.text),
    outcome !== 'failed' &&
      table({ label: `${title}: counts`, columns: countColumns, rows, keyOf: ({ kind }) => kind, empty: null }),
    h(Paged<Problem>, { label: 'Problems', columns: problemColumns, rows: problems }),
    h(Paged<Change>, { label: 'Changes that need a confirmation', columns: changeColumns, rows: waiting ?? [] }),
    h(Paged<Change>, {
      label: isPlan ? 'Changes that it would make' : 'Changes',
      columns: changeColumns,
      rows: changes,
    }),
    total > changes.length &&
      changes.length > 0 &&
      muted(`The report lists only the first ${formatCount(changes.length, 'change')}.`),
  );
}

/** The state of the backup schedule, its latest runs and its settings. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { capitalized, formatDuration, formatRelative, Time } from '../../../common/format.ts';
import { Badge, Card, Page, Stat } from '../../../common/layout.ts';
import { Empty, loaded, Notice } from '../../../common/states.ts';
import { type Column, table } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, call, useMay } from '../endpoints.ts';
import { twoLines } from '../parts.ts';
import { settingTable } from '../settings/setting-table.ts';

type Status = NonNullable<Answer<'backup-status'>['status']>;
type Run = Answer<'backup-status'>['runs'][number];

const refreshMs = 5_000;
const jobNames = { create: 'Backup', verify: 'Test restore', prune: 'Prune' } as const;

function figures({
  lastBackup,
  lastVerify,
  nextBackupAt,
  running,
  overdue,
  target,
}: NonNullable<Status['summary']>): VNode<any> {
  const last = (label: string, job: string, record: typeof lastBackup) =>
    h(Stat, {
      label,
      value: record === null ? 'None yet' : h(Time, { at: record.at }),
      detail: record?.id,
      tone: overdue.includes(job) ? 'bad' : 'neutral',
    });
  const next =
    running === null
      ? {
          label: 'Next backup',
          value: nextBackupAt === null ? 'No schedule' : h(Time, { at: nextBackupAt }),
          detail: nextBackupAt && `to ${target}`,
        }
      : {
          label: 'Running',
          value: jobNames[running.job],
          detail: `on ${running.node}, started ${formatRelative(running.at)}`,
        };
  return h(
    'div',
    { class: 'stats' },
    last('Last backup', 'create', lastBackup),
    last('Last test restore', 'verify', lastVerify),
    h(Stat, next),
  );
}

function overview(status: Status | null): ComponentChildren {
  if (status?.summary == null)
    return h(Notice, { tone: 'warning' }, `The state of backups is ${status?.line ?? 'not known yet'}.`);
  const notices = (tone: 'bad' | 'warning', findings: Status['problems']) =>
    findings.map(({ what, cure }) =>
      h(Notice, { tone }, h('strong', null, `${capitalized(what)}.`), h('p', null, capitalized(cure))),
    );
  const unscheduled = 'Backups are not scheduled. The schedule starts when backup.target and backup.every are set.';
  return [
    !status.summary.isScheduled && h(Notice, { tone: 'warning' }, unscheduled),
    notices('bad', status.problems),
    notices('warning', status.warnings),
    figures(status.summary),
  ];
}

const columns: readonly Column<Run>[] = [
  { title: 'Finished', cell: ({ finishedMs }) => h(Time, { at: finishedMs }) },
  { title: 'Job', cell: ({ job, backupId }) => twoLines(jobNames[job], backupId) },
  { title: 'Target', cell: ({ target }) => h('code', null, target) },
  {
    title: 'Outcome',
    cell: ({ error }) =>
      twoLines(
        h(Badge, { tone: error === null ? 'good' : 'bad' }, error === null ? 'Succeeded' : 'Failed'),
        error?.text,
      ),
  },
  {
    title: 'Took',
    kind: 'number',
    cell: ({ startedMs, finishedMs }) => (startedMs === null ? '–' : formatDuration(finishedMs - startedMs)),
  },
];

function Schedule({ onChange }: { readonly onChange: () => void }): VNode<any> {
  const mayChange = useMay()('settings-set');
  const load = useLoad(() => call('settings-describe', {}), []);
  const changed = (): void => {
    load.reload();
    onChange();
  };
  return h(
    Card,
    { title: 'Schedule and target' },
    loaded(load, ({ settings }) => {
      const target = settings.filter(({ key }) => key === 'backup.target');
      const isS3 = target[0]?.text.startsWith('s3://') === true;
      const others = settings.filter(
        ({ key }) => key.startsWith('backup.') && key !== 'backup.target' && (isS3 || !key.startsWith('backup.s3.')),
      );
      return settingTable('Backup settings', [...target, ...others], mayChange ? changed : null);
    }),
  );
}

export function BackupsPage(): VNode<any> {
  const load = useLoad(() => call('backup-status', {}), [], { everyMs: refreshMs });
  const empty = h(
    Empty,
    { title: 'No runs yet', icon: 'archive' },
    'Scheduled runs and those of "ringpost backup" appear here.',
  );
  return h(
    Page,
    { title: 'Backups', description: 'Backups of the whole cluster, and the test restores that prove them.' },
    loaded(load, ({ status, runs }) => [
      overview(status),
      h(
        Card,
        { title: 'Latest runs' },
        table({
          label: 'Latest runs',
          columns,
          rows: runs,
          keyOf: ({ job, finishedMs }) => `${job} ${finishedMs}`,
          empty,
        }),
      ),
    ]),
    useMay()('settings-describe') && h(Schedule, { onChange: load.reload }),
  );
}

/** The LDAP sync: its state, its latest run, its settings, and the buttons that test and start it. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Losses, RunReport } from '../../../../actors/operations/directory-sync/protocol.ts';
import { Button } from '../../../common/button.ts';
import { formatCount, formatDuration, formatNumber, Time } from '../../../common/format.ts';
import { Card, Page, Stat } from '../../../common/layout.ts';
import { Link } from '../../../common/router.ts';
import { Empty, loaded } from '../../../common/states.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, type Args, call, useMay } from '../endpoints.ts';
import { askForm, pathOf } from '../parts.ts';
import { settingTable } from '../settings/setting-table.ts';
import { WaitingCard, WarningsCard } from './review.ts';
import { explanation, ReportCard } from './run-report.ts';
import { testDirectory } from './test-dialog.ts';

type Status = Answer<'directory-status'>;
type Start = (args: Args<'directory-sync'>) => Promise<void>;

const refreshMs = 2_000;
const phases = { reading: 'Reading the directory', people: 'People', groups: 'Groups' } as const;
/** The address comes last, because setting it starts the schedule. */
const mainSettings = ['preset', 'baseDn', 'bindDn', 'bindPassword', 'caFile', 'syncInterval', 'url'];

function figures({ lastSuccessMs, failures, nextRunMs, intervalMs }: Status): VNode<any> {
  return h(
    'div',
    { class: 'stats' },
    h(Stat, {
      label: 'Last complete sync',
      value: lastSuccessMs === null ? 'None yet' : h(Time, { at: lastSuccessMs }),
      detail: failures > 0 && `${formatCount(failures, 'run')} failed since`,
      tone: failures > 0 ? 'bad' : 'neutral',
    }),
    h(Stat, {
      label: 'Next sync',
      value: nextRunMs === null ? 'No schedule' : h(Time, { at: nextRunMs }),
      detail: intervalMs > 0 && `every ${formatDuration(intervalMs)}`,
    }),
  );
}

function progressCard({ running, requested }: Status): ComponentChildren {
  if (running === null)
    return requested && h(Card, { title: 'Waiting for a node' }, h('progress', { 'aria-label': 'Progress' }));
  const { phase, done, total } = running.progress;
  const count =
    total === null ? formatCount(done, 'entry', 'entries') : `${formatNumber(done)} of ${formatNumber(total)}`;
  return h(
    Card,
    {
      title: running.isDryRun ? 'Dry run in progress' : 'Sync in progress',
      description: `${phases[phase]}: ${count}, on ${running.node}`,
    },
    h('progress', {
      key: phase,
      'aria-label': 'Progress',
      ...(total !== null && { value: done, max: Math.max(1, total) }),
    }),
  );
}

function stoppedNotice(
  { people, groups, aliases = 0, addresses = 0, quotas = 0 }: Losses,
  start: Start | null,
): VNode<any> {
  const losses = [
    people > 0 && `disable ${formatCount(people, 'person', 'people')}`,
    groups > 0 && `empty ${formatCount(groups, 'group')}`,
    aliases > 0 && `remove aliases of ${formatCount(aliases, 'person or group', 'people or groups')}`,
    addresses > 0 && `give ${formatCount(addresses, 'person', 'people')} the address of another`,
    quotas > 0 && `lower ${formatCount(quotas, 'quota')}`,
  ]
    .filter(Boolean)
    .join(' and ');
  const rebuilt = ' Do not confirm if the directory was rebuilt with new ids: each person would get an empty mailbox.';
  const confirm = () =>
    askForm({
      title: 'Confirm the sync?',
      text: `It will ${losses}. No mail is deleted. If the number has grown meanwhile, it stops again.${people > 0 ? rebuilt : ''}`,
      submitLabel: 'Confirm and sync',
      isDanger: true,
      fields: {},
      submit: async () => start?.({ confirm: people + groups + aliases + addresses + quotas }),
    });
  return explanation(
    'warning',
    `The sync needs a confirmation to ${losses}.`,
    'people who are disabled in the directory are locked out meanwhile.',
    start && h(Button, { kind: 'danger', onClick: confirm }, 'Confirm'),
  );
}

const takeOver = (start: Start) => (address: string) =>
  askForm({
    title: `Take over ${address}?`,
    text: 'The directory will manage the local account or group with this address. The person with the address in the directory gets the stored mail of an account, and its local password ends. A group loses the members that the directory does not list.',
    submitLabel: 'Take over and sync',
    isDanger: true,
    fields: {},
    submit: () => start({ takeOver: [address] }),
  });

function Settings(props: { readonly status: Status; readonly onChange: () => void }): VNode<any> {
  const { status, onChange } = props;
  const mayChange = useMay()('settings-set');
  // The status is polled, and reveals changes that were made elsewhere.
  const load = useLoad(() => call('settings-describe', {}), [status.isConfigured, status.intervalMs, status.last?.id]);
  const changed = (): void => {
    load.reload();
    onChange();
  };
  return h(
    Card,
    {
      title: 'Connection',
      description: h(Link, { href: `${pathOf('settings')}?q=ldap.` }, 'Filters, attributes and limits'),
    },
    loaded(load, ({ settings }) => {
      const rows = mainSettings.flatMap((name) => settings.filter(({ key }) => key === `ldap.${name}`));
      return settingTable('LDAP settings', rows, mayChange ? changed : null);
    }),
  );
}

const isSyncListed = ({ waiting }: Status): boolean => waiting.some(({ source }) => source === 'ldap');

/** Leaves out what the cards above it show. */
function lastReport(status: Status): RunReport | null {
  const { last, notes } = status;
  if (last === null) return null;
  const problems = last.problems.filter(
    (one) => !notes.some(({ subject, what }) => subject === one.subject && what === one.what),
  );
  return { ...last, problems, ...(isSyncListed(status) && { waiting: [] }) };
}

export function DirectoryPage(): VNode<any> {
  const may = useMay();
  const [dryRunId, setDryRunId] = useState<string | null>(null);
  const load = useLoad(
    async () => {
      // A node of an earlier version sends neither list.
      const answer = await call('directory-status', {});
      const status = { ...answer, waiting: answer.waiting ?? [], notes: answer.notes ?? [] };
      // Another operator's dry run replaces its report.
      const dry = dryRunId === null ? null : await call('directory-run', { id: dryRunId }).catch(() => null);
      return { status, dryRun: dry?.report ?? null };
    },
    [dryRunId],
    { everyMs: refreshMs },
  );
  const run: Start = async (args) => {
    const { id } = await call('directory-sync', args);
    setDryRunId(args.isDryRun === true ? id : null);
    load.reload();
  };
  const start = may('directory-sync') ? run : null;
  const actions = load.value?.status.isConfigured && [
    may('directory-test') && h(Button, { onClick: testDirectory }, 'Test'),
    start && h(Button, { onClick: () => start({ isDryRun: true }) }, 'Dry run'),
    start && h(Button, { kind: 'primary', onClick: () => start({}) }, 'Sync now'),
  ];
  const unset = h(
    Card,
    null,
    h(
      Empty,
      { title: 'No LDAP directory', icon: 'users' },
      'Set the connection to take accounts and groups from LDAP or Active Directory. SCIM needs none of this: it uses the token of an operator with the role provisioner.',
    ),
  );
  return h(
    Page,
    { title: 'Directory', description: 'Accounts and groups from LDAP, Active Directory or SCIM.', actions },
    loaded(load, ({ status, dryRun }) => {
      const { waiting, notes } = status;
      const review = [
        h(WaitingCard, { waiting, onChange: load.reload }),
        h(WarningsCard, { notes, takeOver: start && takeOver(start), onChange: load.reload }),
      ];
      // An operator who is limited to domains sees nothing of LDAP.
      if (!may('directory-run'))
        return waiting.length + notes.length > 0
          ? review
          : h(Card, null, h(Empty, { title: 'No waiting changes or warnings', icon: 'users' }));
      if (!status.isConfigured)
        return [status.warnings.map(({ what, cure }) => explanation('warning', what, cure)), review, unset];
      const failing = status.warnings.find(({ code }) => code === 'directorySyncFailing');
      const reports = [dryRun, lastReport(status)].filter((report) => report !== null);
      return [
        status.stopped &&
          stoppedNotice(status.stopped, isSyncListed(status) && may('directory-confirm') ? null : start),
        failing && explanation('bad', failing.what, failing.cure),
        review,
        figures(status),
        progressCard(status),
        reports.map((report) => h(ReportCard, { key: report.id, report, takeOver: start && takeOver(start) })),
      ];
    }),
    may('settings-describe') && load.value && h(Settings, { status: load.value.status, onChange: load.reload }),
  );
}

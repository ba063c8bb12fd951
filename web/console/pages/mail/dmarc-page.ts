/** What other servers report about mail in the name of the domains: a chart by day, and the sources with advice. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { SelectField } from '../../../common/form.ts';
import { formatCount, formatNumber } from '../../../common/format.ts';
import { Badge, Card, Page, Stat, Tabs } from '../../../common/layout.ts';
import { useQuery } from '../../../common/router.ts';
import { Empty, loaded } from '../../../common/states.ts';
import { type Column, table } from '../../../common/table.ts';
import { useLoad } from '../../../common/use-load.ts';
import { Chart } from '../../chart.ts';
import { type Answer, call } from '../endpoints.ts';
import { muted, twoLines } from '../parts.ts';

type Report = Answer<'reports-list'>['reports'][number];
type Summary = Answer<'reports-summary'>[number];
type Source = Summary['dmarc']['lines'][number];

const dayMs = 86_400_000;
const periods = ['7', '30', '90'].map((value) => ({ value, label: `${value} days` }));
const diagnoses: Readonly<Record<Source['diagnosis'], string>> = {
  pass: 'Passes',
  spfOnly: 'Passes by SPF only',
  forwarded: 'Forwarded',
  brokenSignature: 'Broken signature',
  otherDomain: 'Another domain',
  unauthenticated: 'Not authenticated',
};

const columns: readonly Column<Source>[] = [
  { title: 'Source', cell: ({ sourceIp, authenticatedAs }) => twoLines(sourceIp, authenticatedAs.join(', ')) },
  { title: 'From', cell: ({ headerFrom }) => headerFrom },
  {
    title: 'Result',
    cell: ({ passes, diagnosis, advice }) =>
      twoLines(
        h(Badge, { tone: passes ? 'good' : diagnosis === 'forwarded' ? 'neutral' : 'bad' }, diagnoses[diagnosis]),
        advice,
      ),
  },
  { title: 'Reported by', cell: ({ reporters }) => reporters.join(', ') },
  { title: 'Messages', kind: 'number', cell: ({ count }) => formatNumber(count) },
];

/** A report counts for the day (UTC) in the middle of its period. The chart ends with the last day that has one. */
function chartOf(reports: readonly Report[], days: number): VNode<any> {
  const today = Math.floor(Date.now() / dayMs);
  const byDay = Map.groupBy(reports, ({ beginMs, endMs }) =>
    Math.max(today - days, Math.min(today, Math.floor((beginMs + endMs) / 2 / dayMs))),
  );
  const first = today - days;
  const shown = Array.from({ length: Math.max(first + 1, ...byDay.keys()) - first + 1 }, (_, index) => first + index);
  const sums = (field: 'passed' | 'failed') =>
    shown.map((day) => byDay.get(day)?.reduce((sum, report) => sum + report[field], 0) ?? null);
  return h(Chart, {
    title: 'Messages per day',
    timesMs: shown.map((day) => (day + 0.5) * dayMs),
    lines: [
      { label: 'Passed', color: 'green', values: sums('passed') },
      { label: 'Failed', color: 'red', values: sums('failed') },
    ],
    format: formatNumber,
    topMin: 10,
  });
}

function domainCard({ domain, dmarc, mismatched }: Summary): VNode<any> {
  const notes = [
    `${formatCount(dmarc.reports, 'report')}, with the policy p=${dmarc.policy}.`,
    dmarc.omittedLines > 0 && ` ${formatCount(dmarc.omittedLines, 'smaller source')} not shown.`,
    mismatched > 0 && ` ${formatCount(mismatched, 'report')} from an unverified sender not counted.`,
  ];
  const { lines } = dmarc;
  return h(
    Card,
    { key: domain, title: domain, description: notes },
    table({
      label: `Sources of ${domain}`,
      columns,
      rows: lines,
      keyOf: (row) => lines.indexOf(row),
      empty: muted('The reports name no messages.'),
    }),
  );
}

function results(reports: readonly Report[], summaries: readonly Summary[], days: number): ComponentChildren {
  if (summaries.length === 0) {
    const text =
      'Other servers send them about daily, if the DMARC record of a domain has a rua address on this server.';
    return h(Card, null, h(Empty, { title: 'No reports in this period', icon: 'chart' }, text));
  }
  const total = (field: 'passed' | 'failed' | 'reports') => summaries.reduce((sum, { dmarc }) => sum + dmarc[field], 0);
  const [passed, failed] = [total('passed'), total('failed')];
  // Rounded down, so that 100% means that nothing failed.
  const percent = Math.floor((1000 * passed) / Math.max(1, passed + failed)) / 10;
  return [
    h(
      'div',
      { class: 'stats' },
      h(Stat, { label: 'Passed', value: `${formatNumber(percent)}%`, detail: formatCount(passed, 'message') }),
      h(Stat, { label: 'Failed', value: formatNumber(failed), tone: failed > 0 ? 'warning' : 'neutral' }),
      h(Stat, { label: 'Reports', value: formatNumber(total('reports')) }),
    ),
    chartOf(reports, days),
    summaries.map(domainCard),
  ];
}

export function DmarcPage(): VNode<any> {
  const [domain, setDomain] = useQuery('domain');
  const [period, setPeriod] = useQuery('days', '30');
  const days = periods.some(({ value }) => value === period) ? Number(period) : 30;
  const domains = useLoad(() => call('domain-list', {}), []);
  const load = useLoad(async () => {
    const selection = { domain: domain || null, withinMs: days * dayMs };
    const [{ reports }, summaries] = await Promise.all([
      call('reports-list', { ...selection, type: 'dmarc', limit: 100_000 }),
      call('reports-summary', { ...selection, limit: 50 }),
    ]);
    return {
      reports: reports.filter(({ trust }) => trust !== 'mismatch'),
      summaries: summaries.filter(({ dmarc }) => dmarc.reports > 0),
    };
  }, [domain, days]);
  const options = [{ value: '', label: 'All domains' }, ...(domains.value ?? []).map((each) => each.domain)];
  return h(
    Page,
    {
      title: 'DMARC reports',
      description: 'Which servers send mail in the name of your domains, and whether it passes.',
      actions: [
        h(
          'div',
          { class: 'unlabelled' },
          h(SelectField, { label: 'Domain', value: domain, onChange: setDomain, options }),
        ),
        h(Tabs, { label: 'Period', value: String(days), options: periods, onChange: setPeriod }),
      ],
    },
    loaded(load, ({ reports, summaries }) => results(reports, summaries, days)),
  );
}

/** The tables and verdicts of a campaign. */
import { median, ratio, spread } from '../measure/medians.ts';
import type { ServerName } from '../peers/server.ts';
import type { Report, ReportTable, Verdict } from '../report.ts';
import { targets } from '../targets.ts';
import type { BatchCost, Probe } from './measure.ts';

export interface Compared {
  readonly server: ServerName;
  readonly rounds: readonly BatchCost[];
}

export interface CampaignResult {
  readonly servers: readonly string[];
  readonly compared: readonly Compared[];
  /** The consecutive parts of the long run. */
  readonly steps: readonly BatchCost[];
  readonly probes: readonly Probe[];
}

const costHeads = ['cpu µs/msg', 'msg/s', 'RssAnon MiB', 'others %'];

const costCells = (costs: readonly BatchCost[]): number[] => [
  medianOf(costs, 'cpuUsPerMail'),
  medianOf(costs, 'mailsPerSecond'),
  medianOf(costs, 'rssAnonMib'),
  medianOf(costs, 'othersShare') * 100,
];

const medianOf = (costs: readonly BatchCost[], field: keyof BatchCost): number =>
  median(costs.map((cost) => cost[field]));

const recipientsOf = (costs: readonly BatchCost[]): number => costs.reduce((sum, cost) => sum + cost.recipients, 0);

export function campaignReport(result: CampaignResult): Report {
  const { servers, compared, steps, probes } = result;
  const tables: ReportTable[] = [
    {
      title: 'from submission to the sink, medians of the rounds',
      heads: ['server', ...costHeads, 'cpu spread %', 'msg/s spread %'],
      rows: compared.map(({ server, rounds }) => [
        ...[server, ...costCells(rounds)],
        spread(rounds.map((round) => round.cpuUsPerMail)) * 100,
        spread(rounds.map((round) => round.mailsPerSecond)) * 100,
      ]),
    },
    {
      title: 'the long run of ringpost, part by part',
      heads: ['recipients so far', ...costHeads, 'repeated events'],
      rows: steps.map((step, i) => [recipientsOf(steps.slice(0, i + 1)), ...costCells([step]), step.repeatedEvents]),
    },
    {
      title: 'transactional messages to a domain with a bulk backlog',
      heads: ['bulk messages passed', 'ms from the call to the sink'],
      rows: probes.map(({ passed, delayMs }) => [passed, delayMs]),
    },
    {
      title: 'Ringpost divided by Postfix with OpenDKIM',
      heads: ['messages per CPU second', 'msg/s'],
      rows: peerRatios(compared),
    },
  ];
  return {
    servers,
    tables: tables.filter(({ rows }) => rows.length > 0),
    verdicts: [...growthVerdicts(steps), ...backlogVerdicts(probes)],
    data: result,
  };
}

function peerRatios(compared: readonly Compared[]): number[][] {
  const [ours, theirs] = ['ringpost', 'postfix'].map((name) => compared.find(({ server }) => server === name)?.rounds);
  if (ours === undefined || theirs === undefined) return [];
  return [
    [
      ratio(medianOf(theirs, 'cpuUsPerMail'), medianOf(ours, 'cpuUsPerMail')),
      ratio(medianOf(ours, 'mailsPerSecond'), medianOf(theirs, 'mailsPerSecond')),
    ],
  ];
}

function growthVerdicts(steps: readonly BatchCost[]): Verdict[] {
  const [first, last] = [steps[0], steps.at(-1)];
  if (first === undefined || last === undefined) return [];
  const [times, most] = [ratio(last.cpuUsPerMail, first.cpuUsPerMail), 1 + targets.growthMax];
  const what = `at ${recipientsOf(steps)} recipients against ${first.recipients}`;
  return [
    { holds: times <= most, text: `${times.toFixed(2)} times the CPU per message ${what} (target: ${most} or less)` },
  ];
}

/** A message that arrived after the end of the backlog shows nothing about priority. */
function backlogVerdicts(probes: readonly Probe[]): Verdict[] {
  if (probes.length === 0) return [];
  const slowestMs = Math.max(...probes.map(({ delayMs }) => delayMs));
  const passed = Math.min(...probes.map((probe) => probe.passed));
  const { delayMsMax } = targets.campaign;
  return [
    {
      holds: slowestMs <= delayMsMax && passed > 0,
      text: `each transactional message passed at least ${passed} bulk messages, within ${slowestMs.toFixed(0)} ms (target: ${delayMsMax} or less)`,
    },
  ];
}

/** The tables and verdicts of `cluster-scaling`. */
import { ratio, spread } from '../measure/medians.ts';
import type { Cell } from '../measure/table.ts';
import type { Report, ReportTable, Verdict } from '../report.ts';
import { formatShare } from '../scenarios/cluster-load.ts';
import { clusterVerdicts, formatCopies, nodeCells, nodeHeads } from '../scenarios/node-costs.ts';
import { medianRound, type Round } from '../scenarios/round.ts';
import { quietVerdict } from '../scenarios/smtp-in.ts';
import { targets } from '../targets.ts';
import type { MeasuredCluster } from './measure.ts';
import { roleNames } from './roles.ts';
import { type ScalingSummary, summaryOf } from './summary.ts';

interface Row extends MeasuredCluster {
  readonly summary: ScalingSummary;
  readonly median: Round;
}

/** @param ranTogether each cluster then counts the others as background load */
export function scalingReport(measured: readonly MeasuredCluster[], ranTogether = false): Report {
  const data = measured.map((cluster) => ({ ...cluster, summary: summaryOf(cluster) }));
  const all = data.map((cluster): Row => ({ ...cluster, median: medianRound(cluster.rounds) }));
  const baseline = all.filter(({ isBaseline }) => isBaseline);
  const current = all.filter(({ isBaseline }) => !isBaseline);
  const tablesOf = (table: (rows: readonly Row[]) => ReportTable): ReportTable[] =>
    [baseline, current].map((rows) => {
      const { title, ...rest } = table(rows);
      return { title: baseline.length === 0 ? title : `${rows[0]?.version}: ${title}`, ...rest };
    });
  return {
    servers: all.map(
      ({ label, version, clockSpeed }) =>
        `${label} (${version}${clockSpeed < 1 ? `, EMULATION: clock at ${clockSpeed}` : ''})`,
    ),
    tables: [
      ...[loadTable, nodeTable, costTable].flatMap(tablesOf),
      ratioTable(current, baseline),
      ...[roleTable, emulationTable, projectionTable].flatMap(tablesOf),
    ].filter(({ rows }) => rows.length > 0),
    verdicts: [
      ...all.flatMap(({ nodes, version, isBaseline, median }) => {
        const what = isBaseline ? `${nodes} nodes of ${version}` : `${nodes} nodes`;
        return nodes === 1 ? [] : clusterVerdicts(what, median.copies, median.elections);
      }),
      ...growthVerdicts(current),
      ...(ranTogether ? [] : [quietVerdict(all)]),
    ],
    data,
  };
}

function loadTable(rows: readonly Row[]): ReportTable {
  return {
    title: 'medians of the rounds (max: of all rounds); CPU and memory of all nodes together',
    heads: [
      ...['nodes', 'msg/s', 'spread %', 'p50 ms', 'p99 ms', 'max ms', 'cpu µs/msg', 'load cpu µs/msg'],
      ...['RssAnon MiB', 'copies', 'elections', 'others %', 'replicated after s'],
    ],
    rows: rows.map(({ nodes, startMs, rounds, median }): Cell[] => [
      ...[nodes, median.mailsPerSecond, spread(rounds.map((round) => round.mailsPerSecond)) * 100],
      ...[median.p50Ms, median.p99Ms, median.maxMs, median.serverCpuUsPerMail, median.loadCpuUsPerMail],
      ...[median.rssAnonMib, formatCopies(median.copies), median.elections, median.othersShare * 100, startMs / 1000],
    ]),
  };
}

function nodeTable(rows: readonly Row[]): ReportTable {
  return {
    title: 'per node (CPU time of the node per message that the cluster accepted)',
    heads: ['of', ...nodeHeads],
    rows: rows.flatMap(({ nodes, median }) => median.nodes.map((node) => [nodes, ...nodeCells(node)])),
  };
}

function costTable(rows: readonly Row[]): ReportTable {
  return {
    title: `CPU per message, with ${formatShare(rows[0]?.cpuShare ?? null)}`,
    heads: [
      ...['nodes', 'all nodes µs', 'each node µs', 'entries/commit', 'core threads µs'],
      ...['msg/s', 'elections', 'cpu spread %', 'idle %', 'less idle µs'],
    ],
    rows: rows.map(({ nodes, summary, median }) => {
      const { cpuUsPerMail, entriesPerCommit, coreUsPerMail, cpuSpread, idleUsPerMail } = summary;
      return [
        ...[nodes, cpuUsPerMail, cpuUsPerMail / nodes, entriesPerCommit, coreUsPerMail],
        ...[median.mailsPerSecond, median.elections, cpuSpread * 100, (idleUsPerMail / cpuUsPerMail) * 100],
        cpuUsPerMail - idleUsPerMail,
      ];
    }),
  };
}

function ratioTable(current: readonly Row[], baseline: readonly Row[]): ReportTable {
  return {
    title: `${current[0]?.version} divided by ${baseline[0]?.version}`,
    heads: ['nodes', 'cpu/msg', 'core threads cpu/msg', 'entries/commit', 'msg/s'],
    rows: baseline.map((theirs, at) => {
      const of = (pick: (row: Row) => number): number => ratio(pick(current[at] as Row), pick(theirs));
      return [
        ...[theirs.nodes, of(({ summary }) => summary.cpuUsPerMail), of(({ summary }) => summary.coreUsPerMail)],
        ...[of(({ summary }) => summary.entriesPerCommit), of(({ median }) => median.mailsPerSecond)],
      ];
    }),
  };
}

function roleTable(rows: readonly Row[]): ReportTable {
  return {
    title: 'CPU per message by role, fitted to the placed rounds (follower: each one; core: in the core thread)',
    heads: ['nodes', ...roleNames.map((role) => `${role} µs`), ...roleNames.map((role) => `${role} core µs`)],
    rows: rows
      .filter(({ roleSamples }) => roleSamples.length > 0)
      .map(({ nodes, summary: { roleUs, roleCoreUs } }) => [
        nodes,
        ...[roleUs, roleCoreUs].flatMap((costs) => roleNames.map((role) => costs[role])),
      ]),
  };
}

function emulationTable(rows: readonly Row[]): ReportTable {
  return {
    title:
      'EMULATION of one core per node: all rates and latencies are in slowed time; disk and network are not slowed, caches are shared',
    heads: ['nodes', 'msg/s', 'times the first row', 'elections'],
    rows: rows
      .filter(({ clockSpeed }) => clockSpeed < 1)
      .map(({ nodes, median: { mailsPerSecond, elections } }) => [
        nodes,
        mailsPerSecond,
        mailsPerSecond / (rows[0] as Row).median.mailsPerSecond,
        elections,
      ]),
  };
}

function projectionTable(rows: readonly Row[]): ReportTable {
  const [first] = rows;
  return {
    title:
      'PROJECTION, not measured: one machine per node, with this CPU, an even load, and no limit from disk or network',
    heads: [
      'nodes',
      'msg/s with 1 core each',
      'msg/s at the core-thread limit',
      'million/h at that limit',
      'times the first row',
    ],
    rows: rows.map(({ nodes, summary: { projectedPerSecondPerCore, projectedPerSecondMax: most } }) => [
      ...[nodes, projectedPerSecondPerCore, most, (most * 3600) / 1e6],
      most / (first as Row).summary.projectedPerSecondMax,
    ]),
  };
}

function growthVerdicts(rows: readonly Row[]): Verdict[] {
  const costOf = (size: number): number | undefined => rows.find(({ nodes }) => nodes === size)?.summary.cpuUsPerMail;
  return targets.clusterScaling.flatMap(({ from, to, cpuRatioMax }): Verdict[] => {
    const [small, large] = [costOf(from), costOf(to)];
    if (small === undefined || large === undefined) return [];
    const times = large / small;
    const text = `${to} nodes use ${times.toFixed(2)} times the CPU per message of ${from} (target: ${cpuRatioMax} or less)`;
    return [{ holds: times <= cpuRatioMax, text }];
  });
}

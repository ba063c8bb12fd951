/**
 * Renders the `ringpost cluster …` screens and their JSON. All functions are pure.
 *
 * Text from other nodes is escaped for the terminal. The output for a large cluster still fits one screen.
 */
import { formatCount, formatPlural, formatTime, safeText } from '../../../runtime/cli/units.ts';
import type { ClusterHealth } from '../../../runtime/node/cluster-port.ts';
import { layoutOf } from '../../membership/metadata/layout.ts';
import { standbyLines, standbyStatusOf } from '../standby/standby-status.ts';
import type { ClusterReport } from './report.ts';
import {
  absenceOf,
  type ClusterFacts,
  factsOf,
  isInCluster,
  type MemberFact,
  type ShardFact,
  type ShardState,
} from './facts.ts';
import { ordinalOf } from '../../mesh/generation.ts';
import { faultToleranceOf, replicationProgress, toleranceLines } from './fault-tolerance.ts';
import { formatMoment, formatSpan, rangesOf } from './format.ts';
import type { Problem } from './problem.ts';
import { problemsOf } from './problems.ts';
import { regionLines, regionsStatusOf } from './region-losses.ts';
import { olderNodeLines, warningsOf } from './surveyed-problems.ts';
import { transferLines, transfersOf } from './transfers.ts';

/** Rows of shards that are not as they should be; all of them with --all. */
const oddShardsShownMax = 20;

// ---- for scripts ---------------------------------------------------------------------------------------------------

function healthOf(facts: ClusterFacts, problems: readonly Problem[]): ClusterHealth {
  const { shards, sum, goal } = facts;
  const byState = { ok: 0, moving: 0, degraded: 0, leaderless: 0, stopped: 0, damaged: 0 };
  for (const { state } of shards) byState[state]++;
  return {
    isHealthy: problems.length === 0,
    faultTolerance: faultToleranceOf(facts),
    nodeCounts: nodeCountsOf(facts),
    goal,
    transfers: transfersOf(facts),
    shards: {
      ...sum,
      byReplicas: sum.copies,
      byState,
      fullyReplicated: shards.filter(({ copies }) => goal !== null && copies !== null && copies >= goal).length,
      onOneDisk: shards.filter(({ isOnOneDisk }) => isOnOneDisk).length,
    },
  };
}

function nodeCountsOf({ members }: ClusterFacts): ClusterHealth['nodeCounts'] {
  const nodes = members.filter(isInCluster);
  return { total: nodes.length, alive: nodes.filter(({ alive }) => alive).length };
}

export function statusJson(report: ClusterReport) {
  const facts = factsOf(report);
  const problems = problemsOf(facts);
  return {
    clusterId: report.clusterId,
    generation: ordinalOf(report.generation),
    self: report.self.id,
    version: report.map?.version ?? null,
    layout: report.map === null ? null : layoutOf(report.map),
    nodes: membersJson(facts),
    ...healthOf(facts, problems),
    metadata: shardJson(facts.metadata),
    takeovers: report.takeovers.map(({ atMs, ...rest }) => ({ ...rest, at: formatTime(atMs) })),
    backup: report.backup?.summary ?? null,
    secondBackup: report.backup?.second?.summary ?? null,
    standby: facts.members.some(({ isStandby }) => isStandby) ? standbyStatusOf(report) : null,
    regions: regionsStatusOf(facts),
    problems,
    warnings: warningsOf(facts),
    says: [...toleranceLines(facts), ...olderNodeLines(facts)],
  };
}

export function membersJson({ members }: ClusterFacts) {
  return members.map(({ sinceMs, lastRefusal, ...member }) => ({
    ...member,
    since: sinceMs === null ? null : formatTime(sinceMs),
    lastRefusal: lastRefusal === null ? null : refusalJson(lastRefusal),
  }));
}

function refusalJson({ atMs, code, text }: NonNullable<MemberFact['lastRefusal']>) {
  return { at: formatTime(atMs), code, text };
}

/** The metadata group's shard is the last one. */
export function shardsJson({ shards, metadata }: ClusterFacts) {
  return [...shards, metadata].map(shardJson);
}

function shardJson({ shard, leader, term, voters, learners, desired, committed, copies, isServed, state }: ShardFact) {
  return { shard, leader, term, voters, learners, desired, committed, copies, isServed, state };
}

export function leadersJson({ shards, metadata }: ClusterFacts) {
  return [...shards, metadata].map(({ shard, leader, term, voters }) => ({ shard, leader, term, voters }));
}

// ---- for people ----------------------------------------------------------------------------------------------------

export function statusScreen(report: ClusterReport): string {
  const facts = factsOf(report);
  const problems = problemsOf(facts);
  const { metadata } = facts;
  const growth = replicationProgress(facts);
  return [
    `cluster ${report.clusterId} · ${aliveOf(facts)} · ${verdict(problems)}`,
    ...memberLines(facts),
    `  shards    ${shardsLine(facts)}`,
    ...(growth === null ? [] : [`  progress  ${growth}`]),
    ...transferLines(facts).map((line) => `  transfer  ${line}`),
    `  metadata  ${metadata.leader === null ? 'no leader' : `led by ${metadata.leader}`} · voters ${listOf(metadata.voters)}`,
    ...regionLines(facts),
    ...standbyLines(report),
    ...(report.backup ? [`  backup    ${report.backup.line}`] : []),
    ...(report.backup?.second ? [`  backup 2  ${report.backup.second.line}`] : []),
    ...(report.acme ? [`  acme      ${report.acme.line}`] : []),
    ...[...toleranceLines(facts), ...olderNodeLines(facts)].map((line) => `  ${line}`),
    ...problemLines(problems, '!'),
    ...problemLines(warningsOf(facts), 'warning:'),
  ]
    .map((line) => safeText(line))
    .join('\n');
}

/** The cluster's part of `ringpost status`: a few lines, the problems, and the numbers for scripts. */
export function clusterSummary(report: ClusterReport) {
  const facts = factsOf(report);
  const growth = replicationProgress(facts);
  const lines = [
    `${aliveOf(facts)} · ${shardsLine(facts)}`,
    ...(growth === null ? [] : [growth]),
    ...transferLines(facts),
    ...(facts.members.filter(isInCluster).length > 2 ? [] : toleranceLines(facts).slice(0, 1)),
    ...olderNodeLines(facts),
  ];
  const problems = problemsOf(facts);
  return {
    lines: lines.map((line) => safeText(line)),
    problems: problems.map(summaryProblem),
    warnings: warningsOf(facts).map(summaryProblem),
    health: healthOf(facts, problems),
  };
}

function summaryProblem({ text, cure, ...rest }: Problem) {
  return { ...rest, what: safeText(text), cure: safeText(cure) };
}

export function leadersScreen(facts: ClusterFacts): string {
  const { members, shards, metadata, sum } = facts;
  const none = shards.filter(({ leader }) => leader === null);
  const led = members.filter(isInCluster).map(({ id, leads }): string[] => {
    const theirs = shards.filter(({ leader }) => leader === id).map(({ shard }) => shard);
    return [id, formatCount(leads), rangesOf(theirs)];
  });
  const rest =
    none.length === 0 ? [] : [['(none)', formatCount(none.length), rangesOf(none.map(({ shard }) => shard))]];
  return [
    `${formatCount(sum.served)} of ${formatCount(sum.total)} shards are served · metadata leader: ${metadata.leader ?? 'none'}`,
    ...tableOf(['NODE', 'LEADS', 'SHARDS'], [...led, ...rest], ['left', 'right', 'left']),
  ].join('\n');
}

export function shardsScreen(facts: ClusterFacts, isAll: boolean): string {
  const all = [...facts.shards, facts.metadata];
  const odd = all.filter(({ state }) => state !== 'ok');
  const shown = isAll ? all : odd.slice(0, oddShardsShownMax);
  const counts = new Map<ShardState, number>();
  for (const { state } of facts.shards) counts.set(state, (counts.get(state) ?? 0) + 1);
  const summary = [...counts].map(([state, count]) => `${formatCount(count)} ${state}`).join(' · ');
  const rows = shown.map((fact) => shardCells(fact, facts.report.shardCount));
  const left = odd.length - shown.length;
  return [
    `${formatCount(facts.sum.total)} shards: ${summary}`,
    ...(rows.length === 0 ? ['Every shard has a leader and all its replicas. Use --all to list them.'] : []),
    ...(rows.length === 0
      ? []
      : tableOf(shardTitles, rows, ['left', 'left', 'right', 'left', 'left', 'left', 'right', 'left'])),
    ...(isAll || left <= 0 ? [] : [`${formatCount(left)} more not shown. Use --all to list them.`]),
  ].join('\n');
}

const shardTitles = ['SHARD', 'LEADER', 'TERM', 'VOTERS', 'LEARNERS', 'DESIRED', 'COMMITTED', 'STATE'];

function shardCells(
  { shard, leader, term, voters, learners, desired, committed, state }: ShardFact,
  count: number,
): string[] {
  return [
    shard === count ? `${shard} (metadata)` : String(shard),
    leader ?? '-',
    term === null ? '-' : String(term),
    listOf(voters),
    listOf(learners),
    listOf(desired),
    committed === null ? '-' : String(committed),
    state,
  ];
}

export function membersScreen(facts: ClusterFacts): string {
  const { nowMs } = facts.report;
  const hasRegions = facts.members.some(({ region }) => region !== '');
  const rows = facts.members.map((member): string[] => [
    member.id,
    member.isStandby && member.state === 'member' ? 'standby' : member.state,
    statusCell(member, facts),
    member.address ?? '-',
    ...(hasRegions ? [member.region || '-'] : []),
    member.zone || '-',
    member.host || '-',
    member.version ?? '-',
    member.incarnation === null ? '-' : String(member.incarnation),
    formatCount(member.leads),
    formatCount(member.replicas),
    member.load === null ? '-' : `${member.load} %`,
    clockOf(member),
    roundTripOf(member),
  ]);
  const right = new Set(['STARTS', 'LEADS', 'REPLICAS', 'LOAD', 'CLOCK', 'RTT']);
  const titles = [
    'NODE',
    'STATE',
    'STATUS',
    'ADDRESS',
    ...(hasRegions ? ['REGION'] : []),
    'ZONE',
    'HOST',
    'VERSION',
    ...right,
  ];
  const aligns = titles.map((title) => (right.has(title) ? ('right' as const) : ('left' as const)));
  const refusals = facts.members.flatMap(({ id, lastRefusal }) =>
    lastRefusal === null
      ? []
      : [`! ${id} was rejected at ${formatMoment(lastRefusal.atMs, nowMs)}: ${lastRefusal.text}`],
  );
  return [...tableOf(titles, rows, aligns), ...refusals].map((line) => safeText(line)).join('\n');
}

// ---- lines ---------------------------------------------------------------------------------------------------------

function aliveOf(facts: ClusterFacts): string {
  const { alive, total } = nodeCountsOf(facts);
  return `${alive} of ${formatPlural(total, 'node')} up`;
}

const verdict = (problems: readonly Problem[]): string =>
  problems.length === 0 ? 'healthy' : problems.length === 1 ? '1 problem' : `${problems.length} problems`;

function shardsLine({ sum }: ClusterFacts): string {
  const copies = Object.entries(sum.copies)
    .sort(([a], [b]) => b.localeCompare(a, 'en', { numeric: true }))
    .map(([count, shards]) => `${formatCount(shards)} with ${replicasText(count)}`);
  return `${formatCount(sum.served)} of ${formatCount(sum.total)} served · ${copies.join(' · ')}`;
}

const replicasText = (count: string): string =>
  count === '?' ? 'unknown replicas' : formatPlural(Number(count), 'replica');

function replicasCell({ isWitness, isStandby, keepsMail, replicas, catchingUp }: MemberFact): string {
  if (isWitness) return 'witness, no data';
  if (!keepsMail) return 'edge, no data';
  if (isStandby && replicas === 0) return 'standby, no vote';
  const current = `replicas ${formatCount(replicas - catchingUp)}`;
  return catchingUp === 0 ? current : `${current} · catching up ${formatCount(catchingUp)}`;
}

function memberLines(facts: ClusterFacts): string[] {
  const rows = facts.members
    .filter(isInCluster)
    .map((member) => [
      member.id,
      member.isSelf ? 'this node' : statusCell(member, facts),
      member.address ?? '-',
      `leads ${formatCount(member.leads)}`,
      replicasCell(member),
    ]);
  return tableOf(null, rows, ['left', 'left', 'left', 'left', 'left']).map((line) => `  ${line}`);
}

function statusCell(member: MemberFact, facts: ClusterFacts): string {
  const { alive, state, sinceMs, isSelf, isReachable, isRunning } = member;
  if (isSelf) return 'up';
  if (isRunning && !isReachable) return alive ? 'up, no direct link' : 'running, no link';
  if (state === 'admitted') return 'not started yet';
  if (state === 'removed') return '-';
  const since = sinceMs === null ? '' : ` since ${formatMoment(sinceMs, facts.report.nowMs)}`;
  return alive ? `up${since}` : sinceMs === null ? 'not seen' : `${absenceOf(member, facts)}${since}`;
}

function clockOf({ clockAheadMs, isSelf }: MemberFact): string {
  if (isSelf) return '0.0 s';
  if (clockAheadMs === null) return '-';
  return `${clockAheadMs < 0 ? '-' : '+'}${formatSpan(Math.abs(clockAheadMs))}`;
}

function roundTripOf({ roundTripMs }: MemberFact): string {
  return roundTripMs === null ? '-' : `${roundTripMs.toFixed(roundTripMs < 10 ? 1 : 0)} ms`;
}

const problemLines = (problems: readonly Problem[], label: string): string[] =>
  problems.flatMap(({ text, cure }) => ['', `${label} ${text}`, `  fix: ${cure}`]);

const listOf = (nodes: readonly string[] | null): string => (nodes === null ? '?' : nodes.join(' ') || '-');

function tableOf(
  titles: readonly string[] | null,
  rows: readonly (readonly string[])[],
  aligns: readonly ('left' | 'right')[],
): string[] {
  const all = titles === null ? rows : [titles, ...rows];
  const widths = aligns.map((_, i) => all.reduce((width, cells) => Math.max(width, cells[i]?.length ?? 0), 0));
  return all.map((cells) =>
    cells
      .map((cell, i) => (aligns[i] === 'right' ? cell.padStart(widths[i] ?? 0) : cell.padEnd(widths[i] ?? 0)))
      .join('  ')
      .trimEnd(),
  );
}

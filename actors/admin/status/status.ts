/** `ringpost status`: one screen with the health of the node, its problems and their fixes. */
import { z } from 'zod';
import { deadLettersCountedMax } from '../../../runtime/actor/dead-letters.ts';
import { errorData } from '../../../runtime/base/errors.ts';
import { formatSize } from '../../../runtime/base/sizes.ts';
import type { CliRow } from '../../../runtime/cli/cli-row.ts';
import { formatCount, formatDuration, formatPlural, formatTime, safeText } from '../../../runtime/cli/units.ts';
import type { CertificateSummary } from '../../../runtime/lifecycle/certificate.ts';
import { backupPort } from '../../../runtime/node/backup-port.ts';
import { certificatesPort } from '../../../runtime/node/certificates-port.ts';
import { clusterPort, type ClusterSummary } from '../../../runtime/node/cluster-port.ts';
import {
  type DestinationReport,
  formatDestination,
  shippingApi,
  shippingWarnings,
} from '../../../runtime/observe/shipping/report.ts';
import type { ShownAlert } from '../../operations/alerts/overview.ts';
import { domainOf } from '../../delivery/delivery-domain/lanes.ts';
import { firingAlerts } from '../alerts/alerts-admin.ts';
import { alertsLine } from '../alerts/alerts-cli.ts';
import { ifUnknown } from '../directory.ts';
import { objectsLine, type ObjectsSummary, objectsSummary } from '../objects/objects-admin.ts';
import { type DomainSummary, summaries } from '../queue/queue-admin.ts';
import { type AdminContext, adminRow } from '../admin-context.ts';
import { suggestionsOf } from './suggestions.ts';
import { isRehearsal, rehearsalNotice } from '../../../runtime/node/rehearsal.ts';

export interface StatusProblem {
  /** Stable, for scripts. */
  readonly code: string;
  readonly what: string;
  /** The fix. `cure` is its public name in JSON. */
  readonly cure: string;
}

/** The result of `core.inspect('status')`. */
export interface NodeStatus {
  readonly node: string;
  readonly version: string;
  readonly dataDirectory: string;
  readonly startedAtMs: number;
  readonly shards: number;
  /** Facts of the store by name; names in `…Bytes` are shown as sizes. */
  readonly store: Readonly<Record<string, string | number | boolean | null>>;
  /** The TLS certificate that clients see. Null on a node without listeners, and absent in the first release. */
  readonly certificate?: CertificateSummary | null;
  readonly sessions: number;
  readonly accepted: number;
  readonly refused: number;
  readonly pending: number;
  /** Of the shards that this node holds; in the admin API's answer of all, where all have a leader. */
  readonly deadLetters: number;
  readonly problems: readonly StatusProblem[];
  /** Absent in the first release. */
  readonly warnings?: readonly StatusProblem[];
}

/** Mail that waits for other servers, of the first `queuesSummedMax` domains that have a queue. */
export interface QueueNumbers {
  readonly domains: number;
  readonly queued: number;
  readonly attempting: number;
  readonly held: number;
  readonly inDoubt: number;
  readonly pausedDomains: number;
  /** There are more domains: the numbers are too small. */
  readonly isPartial: boolean;
}

/** One small read each: what a glance may cost. */
const queuesSummedMax = 200;

async function queueNumbers(context: AdminContext): Promise<QueueNumbers> {
  const { domains, next } = await summaries(context, null, queuesSummedMax);
  const sum = (count: (domain: DomainSummary) => number): number => domains.reduce((all, each) => all + count(each), 0);
  return {
    domains: domains.filter(({ items }) => items > 0).length,
    queued: sum(({ byState }) => byState.queued),
    attempting: sum(({ byState }) => byState.attempting),
    held: sum(({ byState }) => byState.held),
    inDoubt: sum(({ byState }) => byState.inDoubt),
    pausedDomains: sum(({ domain, isPaused }) => (isPaused && domain === domainOf(domain) ? 1 : 0)),
    isPartial: next !== null,
  };
}

/** Null: shards that nobody leads now have some of it. How the node is has to be said then more than ever. */
async function ifKnown<T>(gathered: Promise<T>): Promise<T | null> {
  try {
    return await gathered;
  } catch (error) {
    // What is no passing trouble is a bug, and not to be hidden.
    if (errorData(error).transient && errorData(error).code !== 'internal') return null;
    throw error;
  }
}

async function clusterSummary({ core }: AdminContext): Promise<ClusterSummary> {
  const summary = await clusterPort.summary.call(core).catch(ifUnknown);
  return summary ?? { lines: [], problems: [] };
}

function deadLetterProblems(count: number): NodeStatus['problems'] {
  if (count === 0) return [];
  const what = `${count >= deadLettersCountedMax ? 'at least ' : ''}${formatPlural(count, 'dead letter')} to retry or drop`;
  return [{ code: 'deadLetters', what, cure: 'ringpost dead-letters list' }];
}

export const nodeStatus = adminRow({
  name: 'status',
  permission: 'status.read',
  summary: 'Show node health, problems and their fixes',
  args: z.strictObject({}),
  async run(context) {
    const [status, cluster, queue, letters, backup, acme, shipping, objects, suggestions] = await Promise.all([
      context.core.inspect('status') as Promise<NodeStatus>,
      clusterSummary(context),
      ifKnown(queueNumbers(context)),
      ifKnown(context.core.inspect('deadLetters', { limit: deadLettersCountedMax }) as Promise<readonly unknown[]>),
      backupPort.status.call(context.core).catch(ifUnknown),
      certificatesPort.status.call(context.core).catch(ifUnknown),
      shippingApi.report.call(context.core).catch(ifUnknown),
      objectsSummary(context),
      suggestionsOf(context),
    ]);
    const deadLetters = letters?.length ?? status.deadLetters;
    const logShipping = shipping ?? [];
    const ownWarnings = [...(status.warnings ?? []), ...shippingWarnings(logShipping)].map((each) => ({
      ...each,
      nodes: [status.node],
      shards: [],
    }));
    const warnings = [...ownWarnings, ...(cluster.warnings ?? [])];
    // The cluster reports the problems of every node by name, including those of this one.
    const isListed = ({ code }: StatusProblem): boolean =>
      [...cluster.problems, ...warnings].some(
        (other) => other.code === code && (code === 'deadLetters' || other.nodes.includes(status.node)),
      );
    const own = [...status.problems, ...deadLetterProblems(deadLetters)];
    const problems = [...own.filter((problem) => !isListed(problem)), ...cluster.problems];
    return {
      ...status,
      isRehearsal: isRehearsal(),
      deadLetters,
      problems,
      warnings,
      suggestions,
      alerts: await firingAlerts(context),
      cluster: cluster.lines,
      clusterHealth: cluster.health ?? null,
      queue,
      backup: backup?.summary ?? null,
      backupLine: backup?.line ?? null,
      secondBackup: backup?.second?.summary ?? null,
      secondBackupLine: backup?.second?.line ?? null,
      acme: acme?.summary ?? null,
      acmeLine: acme?.line ?? null,
      objects,
      logShipping,
      nowMs: context.clock.nowMs(),
    };
  },
});

export const statusAdmin = [nodeStatus];

export interface StatusScreen extends NodeStatus {
  readonly nowMs: number;
  /** Absent in earlier releases. */
  readonly isRehearsal?: boolean;
  readonly cluster: readonly string[];
  /** Null: not known now. */
  readonly queue: QueueNumbers | null;
  /** Null while the node is starting, and absent in the first release. */
  readonly backupLine?: string | null;
  readonly secondBackupLine?: string | null;
  /** Null while object storage is off, and absent in earlier releases. */
  readonly objects?: ObjectsSummary | null;
  /** Null while ACME is off, and absent in the first release. */
  readonly acmeLine?: string | null;
  /** Absent in the first release. */
  readonly suggestions?: readonly StatusProblem[];
  /** The firing alerts. Absent in the first release. */
  readonly alerts?: readonly ShownAlert[];
  /** Absent in the first release. */
  readonly logShipping?: readonly DestinationReport[];
}

export function formatStatus(status: StatusScreen): string {
  const { problems, warnings = [], suggestions = [], backupLine = null, acmeLine = null } = status;
  const { alerts = [], objects = null } = status;
  const facts: [string, string][] = [
    ...(alerts.length === 0 ? [] : [['alerts', alertsLine(alerts)] as [string, string]]),
    [
      'mail',
      `${formatCount(status.accepted)} accepted · ${formatCount(status.refused)} refused · ${formatCount(status.pending)} pending`,
    ],
    ['queue', status.queue === null ? 'unknown: some shards have no leader' : queueText(status.queue)],
    ['sessions', formatCount(status.sessions)],
    ['dead letters', formatCount(status.deadLetters)],
    ...(status.cluster.length === 0
      ? [['shards', formatCount(status.shards)] as [string, string]]
      : status.cluster.map((line, i): [string, string] => [i === 0 ? 'cluster' : '', line])),
    [
      'store',
      Object.entries(status.store)
        .map(([name, value]) => storeFact(name, value))
        .join(' · '),
    ],
    ...(objects === null ? [] : [['objects', safeText(objectsLine(objects))] as [string, string]]),
    ...(backupLine === null ? [] : [['backup', safeText(backupLine)] as [string, string]]),
    ...(status.secondBackupLine ? [['backup 2', safeText(status.secondBackupLine)] as [string, string]] : []),
    ...certificateFacts(status.certificate ?? null),
    ...(acmeLine === null ? [] : [['acme', acmeLine] as [string, string]]),
    ...(status.logShipping ?? []).map((each, i): [string, string] => [
      i === 0 ? 'log shipping' : '',
      formatDestination(each),
    ]),
    ['data', status.dataDirectory],
    ['since', `${formatTime(status.startedAtMs)} (${formatDuration(status.nowMs - status.startedAtMs)})`],
  ];
  const width = Math.max(...facts.map(([name]) => name.length)) + 2;
  const withoutProblems = alerts.length === 0 ? 'healthy' : `${formatPlural(alerts.length, 'alert')} firing`;
  const verdict = problems.length === 0 ? withoutProblems : formatPlural(problems.length, 'problem');
  return [
    `${status.node} · Ringpost ${status.version} · ${verdict}`,
    ...(status.isRehearsal === true ? [`REHEARSAL: ${rehearsalNotice}`] : []),
    ...facts.map(([name, value]) => `  ${name.padEnd(width)}${value}`),
    ...problems.flatMap(({ what, cure }) => ['', `! ${what}`, `  fix: ${cure}`]),
    ...warnings.flatMap(({ what, cure }) => ['', `warning: ${what}`, `  fix: ${cure}`]),
    // A suggestion must not distract from a problem.
    ...(problems.length === 0 ? suggestions : []).flatMap(({ what, cure }) => [
      '',
      `suggestion: ${what}`,
      `  fix: ${cure}`,
    ]),
  ].join('\n');
}

function certificateFacts(certificate: CertificateSummary | null): [string, string][] {
  if (certificate === null) return [];
  const name = certificate.isGenerated ? 'self-signed, so mail clients warn' : safeText(certificate.names.join(' '));
  return [['certificate', `${name} · valid until ${certificate.expiresAt}`]];
}

function queueText(queue: QueueNumbers): string {
  const { queued, attempting, held, inDoubt, domains, pausedDomains, isPartial } = queue;
  const facts = [
    `${formatCount(queued + attempting)} queued`,
    `${formatCount(held)} held`,
    `${formatCount(inDoubt)} in doubt`,
    formatPlural(domains, 'domain'),
    ...(pausedDomains > 0 ? [`${formatCount(pausedDomains)} paused`] : []),
  ];
  const more = isPartial ? ` (first ${queuesSummedMax} domains only; see "ringpost queue domains")` : '';
  return `${facts.join(' · ')}${more}`;
}

function storeFact(name: string, value: string | number | boolean | null): string {
  const isSize = typeof value === 'number' && name.endsWith('Bytes');
  const words = name.replace(/Bytes$/, '').replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
  return `${words} ${isSize ? formatSize(value) : typeof value === 'number' ? formatCount(value) : String(value)}`;
}

export const statusCli: readonly CliRow[] = [
  {
    name: 'status',
    permission: nodeStatus.permission,
    summary: nodeStatus.summary,
    examples: ['ringpost status', 'ringpost status --json --data /var/lib/ringpost'],
    needs: 'node',
    async run(cli) {
      const status = await cli.node.call(nodeStatus, {});
      if (!cli.isJson) return cli.print(status, formatStatus);
      const { startedAtMs, nowMs, backupLine: _line, secondBackupLine: _second, acmeLine: _acmeLine, ...rest } = status;
      await cli.print({ ...rest, startedAt: formatTime(startedAtMs), upMs: nowMs - startedAtMs }, () => '');
    },
  },
];

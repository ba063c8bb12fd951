/** `ringpost status` as far as the runtime knows it. An application with facts of its own builds its command from the same parts. */
import { z } from 'zod';
import { deadLettersCountedMax } from '../actor/dead-letters.ts';
import { errorData } from '../base/errors.ts';
import { formatSize } from '../base/sizes.ts';
import type { CliRow } from '../cli/cli-row.ts';
import { formatCount, formatDuration, formatPlural, formatTime } from '../cli/units.ts';
import { clusterPort, type ClusterSummary, type NodeProblem } from '../node/cluster-port.ts';
import { adminRow, type EndpointContext } from './admin-row.ts';

/** The runtime's part of `core.inspect('status')`. */
export interface OwnStatus {
  readonly node: string;
  readonly version: string;
  readonly dataDirectory: string;
  readonly isRehearsal?: boolean;
  readonly startedAtMs: number;
  readonly shards: number;
  /** Facts of the store by name; names in `…Bytes` are shown as sizes. */
  readonly store: Readonly<Record<string, string | number | boolean | null>>;
  readonly pending: number;
  /** Of the shards that this node holds; in the admin API's answer of all, where all have a leader. */
  readonly deadLetters: number;
  readonly problems: readonly NodeProblem[];
  /** Absent in the first release. */
  readonly warnings?: readonly NodeProblem[];
}

interface Overview extends OwnStatus {
  readonly nowMs: number;
  readonly cluster: readonly string[];
}

type Fact = [name: string, value: string];

/** Returns null if shards without a leader hold a part of the answer. The status is needed most at such a time. */
export async function ifKnown<T>(gathered: Promise<T>): Promise<T | null> {
  try {
    return await gathered;
  } catch (error) {
    // Any other error is a bug, which must not be hidden.
    if (errorData(error).transient && errorData(error).code !== 'internal') return null;
    throw error;
  }
}

async function clusterSummary(core: EndpointContext['core']): Promise<ClusterSummary> {
  const summary = await clusterPort.summary.call(core).catch((error: unknown) => {
    if (errorData(error).code !== 'unknownTopic') throw error;
  });
  return summary ?? { lines: [], problems: [] };
}

function deadLetterProblems(count: number): NodeProblem[] {
  if (count === 0) return [];
  const what = `${count >= deadLettersCountedMax ? 'at least ' : ''}${formatPlural(count, 'dead letter')} to retry or drop`;
  return [{ code: 'deadLetters', what, cure: 'ringpost dead-letters list' }];
}

/** Combines the status of this node with that of the cluster, so that each problem is listed once. */
export async function overviewOf<Own extends OwnStatus>(
  { core, clock }: EndpointContext,
  furtherWarnings?: Promise<readonly NodeProblem[]>,
) {
  const [status, cluster, letters, further = []] = await Promise.all([
    core.inspect('status') as Promise<Own>,
    clusterSummary(core),
    ifKnown(core.inspect('deadLetters', { limit: deadLettersCountedMax }) as Promise<readonly unknown[]>),
    furtherWarnings,
  ]);
  const deadLetters = letters?.length ?? status.deadLetters;
  const ownWarnings = [...(status.warnings ?? []), ...further].map((each) => ({
    ...each,
    nodes: [status.node],
    shards: [],
  }));
  const warnings = [...ownWarnings, ...(cluster.warnings ?? [])];
  // The cluster reports the problems of every node by name, including those of this one.
  const isListed = ({ code }: NodeProblem): boolean =>
    [...cluster.problems, ...warnings].some(
      (other) => other.code === code && (code === 'deadLetters' || other.nodes.includes(status.node)),
    );
  const own = [...status.problems, ...deadLetterProblems(deadLetters)];
  const problems = [...own.filter((problem) => !isListed(problem)), ...cluster.problems];
  return {
    ...(status as Omit<Own, 'problems' | 'warnings'>),
    isRehearsal: status.isRehearsal === true,
    deadLetters,
    problems,
    warnings,
    cluster: cluster.lines,
    clusterHealth: cluster.health ?? null,
    nowMs: clock.nowMs(),
  };
}

export function runtimeFacts(status: Overview): Fact[] {
  return [
    ['dead letters', formatCount(status.deadLetters)],
    ...(status.cluster.length === 0
      ? [['shards', formatCount(status.shards)] as Fact]
      : status.cluster.map((line, i): Fact => [i === 0 ? 'cluster' : '', line])),
    [
      'store',
      Object.entries(status.store)
        .map(([name, value]) => storeFact(name, value))
        .join(' · '),
    ],
  ];
}

function storeFact(name: string, value: string | number | boolean | null): string {
  const isSize = typeof value === 'number' && name.endsWith('Bytes');
  const words = name.replace(/Bytes$/, '').replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
  return `${words} ${isSize ? formatSize(value) : typeof value === 'number' ? formatCount(value) : String(value)}`;
}

export function statusLines(
  status: Overview,
  given: readonly Fact[],
  withoutProblems = 'healthy',
  rehearsalNotice = 'This is a test cluster. It runs no effects and makes no backups.',
): string[] {
  const { problems, warnings = [] } = status;
  const facts: Fact[] = [
    ...given,
    ['data', status.dataDirectory],
    ['since', `${formatTime(status.startedAtMs)} (${formatDuration(status.nowMs - status.startedAtMs)})`],
  ];
  const width = Math.max(...facts.map(([name]) => name.length)) + 2;
  const verdict = problems.length === 0 ? withoutProblems : formatPlural(problems.length, 'problem');
  return [
    `${status.node} · Ringpost ${status.version} · ${verdict}`,
    ...(status.isRehearsal === true ? [`REHEARSAL: ${rehearsalNotice}`] : []),
    ...facts.map(([name, value]) => `  ${name.padEnd(width)}${value}`),
    ...problems.flatMap(({ what, cure }) => ['', `! ${what}`, `  fix: ${cure}`]),
    ...warnings.flatMap(({ what, cure }) => ['', `warning: ${what}`, `  fix: ${cure}`]),
  ];
}

export const runtimeStatus = adminRow({
  name: 'status',
  permission: 'status.read',
  summary: 'Show node health, problems and their fixes',
  args: z.strictObject({}),
  run: (context) => overviewOf(context),
});

export const runtimeStatusCli: CliRow = {
  name: 'status',
  permission: runtimeStatus.permission,
  summary: runtimeStatus.summary,
  examples: ['ringpost status', 'ringpost status --json --data ./data'],
  needs: 'node',
  async run(cli) {
    const status = await cli.node.call(runtimeStatus, {});
    const { startedAtMs, nowMs, ...rest } = status;
    const pending: Fact = ['pending', `${formatCount(status.pending)} commands and notices`];
    await cli.print({ ...rest, startedAt: formatTime(startedAtMs), upMs: nowMs - startedAtMs }, () =>
      statusLines(status, [pending, ...runtimeFacts(status)]).join('\n'),
    );
  },
};

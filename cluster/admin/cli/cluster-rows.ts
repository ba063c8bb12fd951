/** `ringpost cluster …`: the cluster as the node sees it that is asked. */
import type { Cli, CliRow } from '../../../runtime/cli/cli-row.ts';
import { clusterReport } from '../endpoints.ts';
import type { ClusterReport } from '../status/report.ts';
import { caRows } from './ca-rows.ts';
import { clusterUnhealthy } from './codes.ts';
import { type ClusterFacts, factsOf } from '../status/facts.ts';
import {
  leadersJson,
  leadersScreen,
  membersJson,
  membersScreen,
  shardsJson,
  shardsScreen,
  statusJson,
  statusScreen,
} from '../status/screens.ts';
import { watch } from './watch.ts';

const permission = clusterReport.permission;

/** The row is one for all reports that a core makes; what this one is, only the cluster knows. */
async function reportOf(cli: Cli): Promise<ClusterReport> {
  return await cli.node.call(clusterReport, {});
}

async function show(cli: Cli, json: (facts: ClusterFacts) => unknown, screen: (facts: ClusterFacts) => string) {
  const facts = factsOf(await reportOf(cli));
  await cli.print(cli.isJson ? json(facts) : null, () => screen(facts));
}

/** @throws {OperationError} `clusterUnhealthy` */
function requireHealthy(report: ClusterReport): void {
  const { problems, shards } = statusJson(report);
  if (problems.length > 0) throw clusterUnhealthy([...new Set(problems.map(({ code }) => code))].join(', '));
  if (shards.fullyReplicated < shards.total) {
    throw clusterUnhealthy(`only ${shards.fullyReplicated} of ${shards.total} shards are fully replicated`);
  }
}

export const clusterRows: readonly CliRow[] = [
  {
    name: 'cluster status',
    permission,
    summary: 'Show the health of the cluster, its problems and their fixes',
    details:
      'Asks every node, so you can run it on any of them. --json adds fields for scripts: isHealthy, faultTolerance, shard counts by state ' +
      'and by number of replicas, and a code with the affected nodes and shards for each problem.',
    options: [{ flags: '--check', summary: 'exit with status 1 unless the cluster is healthy and fully replicated' }],
    examples: [
      'ringpost cluster status',
      'ringpost cluster status --check',
      'ringpost cluster status --json --data /var/lib/ringpost',
    ],
    needs: 'node',
    async run(cli, input) {
      const report = await reportOf(cli);
      await cli.print(cli.isJson ? statusJson(report) : null, () => statusScreen(report));
      if (input.flag('check')) requireHealthy(report);
    },
  },
  {
    name: 'cluster members',
    permission,
    summary: 'List the nodes of the cluster',
    details:
      'LEADS and REPLICAS count shards. STARTS is how often the node has started. CLOCK is its offset from the clock of this node, ' +
      'and RTT the round trip time from this node.',
    examples: ['ringpost cluster members', 'ringpost cluster members --json'],
    needs: 'node',
    run: (cli) => show(cli, membersJson, membersScreen),
  },
  {
    name: 'cluster shards',
    permission,
    summary: 'List shards that are degraded, moving or unavailable',
    details:
      'A shard is a fixed slice of all stored data, with its own leader and replicas. --json always lists all ' +
      'shards, with the metadata shard last.',
    options: [{ flags: '--all', summary: 'list healthy shards too' }],
    examples: ['ringpost cluster shards', 'ringpost cluster shards --all', 'ringpost cluster shards --json'],
    needs: 'node',
    run: (cli, input) => show(cli, shardsJson, (facts) => shardsScreen(facts, input.flag('all'))),
  },
  {
    name: 'cluster leaders',
    permission,
    summary: 'Show which node leads which shards',
    examples: ['ringpost cluster leaders', 'ringpost cluster leaders --json'],
    needs: 'node',
    run: (cli) => show(cli, leadersJson, leadersScreen),
  },
  {
    name: 'cluster watch',
    permission,
    summary: 'Refresh the cluster status every second until Ctrl-C',
    details: 'Keeps running while the node is down. With --json, prints one line per second.',
    options: [{ flags: '--times <n>', summary: 'exit after this many refreshes' }],
    examples: ['ringpost cluster watch', 'ringpost cluster watch --times 10 --json'],
    needs: 'node',
    run: (cli, input) => watch(cli, () => reportOf(cli), input.wholeNumber('times', 1) ?? Number.POSITIVE_INFINITY),
  },
  ...caRows,
];

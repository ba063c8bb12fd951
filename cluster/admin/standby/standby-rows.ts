/** `ringpost standby …`: shows the lag of the standby nodes, and turns a node into a standby or back. */
import { isStandalone } from '../../../runtime/base/embedding.ts';
import { nodeId } from '../../../runtime/base/ids.ts';
import type { CliRow } from '../../../runtime/cli/cli-row.ts';
import { formatCount, safeText } from '../../../runtime/cli/units.ts';
import { detach, dryRun, give, placedWords, resumable } from '../cli/member-rows.ts';
import { clusterReport, memberOrder } from '../endpoints.ts';
import { formatSpan } from '../status/format.ts';
import {
  entriesText,
  recoveryPointText,
  type StandbyNode,
  type StandbyStatus,
  standbyStatusOf,
} from './standby-status.ts';

const nodeArgument = { name: '<node>', summary: 'node name, as shown by "ringpost cluster members"' };

export const standbyRows: readonly CliRow[] = [
  {
    name: 'standby status',
    permission: clusterReport.permission,
    summary: 'Show the lag and the recovery point of the standby nodes',
    details:
      'Every write that was acknowledged before the recovery point survives "ringpost promote" on the standby nodes. The command ' +
      'also works on a standby that cannot reach the main region.',
    examples: ['ringpost standby status', 'ringpost standby status --json'],
    needs: 'node',
    async run(cli) {
      await cli.print(standbyStatusOf(await cli.node.call(clusterReport, {})), standbyScreen);
    },
  },
  {
    name: 'standby enable',
    permission: memberOrder.permission,
    summary: 'Turn a node into a standby, which stores data but does not vote',
    details: `Its votes and leaders move to the other nodes, and it then receives its share of all shards.${isStandalone() ? ' For a new node, use "ringpost join --standby".' : ''} ${resumable}`,
    args: [nodeArgument],
    options: [dryRun, detach],
    examples: ['ringpost standby enable n4 --dry-run', 'ringpost standby enable n4'],
    needs: 'node',
    run(cli, input) {
      const node = nodeId(input.argument('node'));
      const done = (): string => `${node} is a standby. Follow its lag with "ringpost standby status".`;
      return give(cli, input, { kind: 'standby', node, isStandby: true }, { begun: `Making ${node} a standby`, done });
    },
  },
  {
    name: 'standby disable',
    permission: memberOrder.permission,
    summary: 'Turn a standby into a voting node',
    details: `This loses no data, and needs a quorum. If the main region is lost, use "ringpost promote". ${resumable}`,
    args: [nodeArgument],
    options: [dryRun, detach],
    examples: ['ringpost standby disable s1 --dry-run', 'ringpost standby disable s1'],
    needs: 'node',
    run(cli, input) {
      const node = nodeId(input.argument('node'));
      const done = (_node: string, _left: number, deferred: number): string =>
        `${node} is a voting node. ${placedWords(deferred)}`;
      const begun = `Making ${node} a voting node`;
      return give(cli, input, { kind: 'standby', node, isStandby: false }, { begun, done });
    },
  },
];

function standbyScreen(status: StandbyStatus): string {
  if (status.nodes.length === 0)
    return isStandalone()
      ? 'The cluster has no standby. To add one, run "ringpost join --standby".'
      : 'The cluster has no standby. To get one, add a node and run "ringpost standby enable NODE".';
  const width = Math.max(...status.nodes.map(({ id }) => id.length));
  const nodes = status.nodes.map((node) => `  ${node.id.padEnd(width)}  ${nodeText(node)}`);
  return [recoveryPointText(status), ...nodes].map((line) => safeText(line)).join('\n');
}

function nodeText({ alive, shards, missingShards, lagMs, lagEntries }: StandbyNode): string {
  if (shards === null) return alive ? 'up, but did not report its lag' : 'down';
  const held = `${formatCount(shards - (missingShards ?? 0))} of ${formatCount(shards)} shards`;
  const lag = lagMs === null ? 'no recovery point yet' : `lag ${formatSpan(lagMs)}`;
  return `${held} · ${lag} · ${entriesText(lagEntries ?? 0)} behind`;
}

/** `ringpost leave`, `drain`, `remove` …: what an operator does with the nodes of a cluster. */
import { isStandalone } from '../../../runtime/base/embedding.ts';
import { nodeId, shardId } from '../../../runtime/base/ids.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { formatSize } from '../../../runtime/base/sizes.ts';
import { sleep } from '../../../runtime/base/waiting.ts';
import type { Cli, CliRow, OptionSpec } from '../../../runtime/cli/cli-row.ts';
import { wrongUsage } from '../../../runtime/cli/codes.ts';
import { clusterReport, memberOrder } from '../endpoints.ts';
import { type Input, wholeNumber } from '../../../runtime/cli/input.ts';
import { formatPlural, safeText } from '../../../runtime/cli/units.ts';
import type { MemberAnswer, MemberOrder } from '../operations/orders.ts';
import type { MemberPlan } from '../../membership/member-plan.ts';
import { setsInUse } from '../../membership/metadata/layout.ts';
import { layouts } from '../../membership/metadata/protocol.ts';
import type { ClusterReport } from '../status/report.ts';
import { waitForClients, waitForOutbound } from './drain-wait.ts';
import { awayCodes } from './watch.ts';
import { lookMs, watchOrder, whoLeft } from './member-watch.ts';
import { formatSpan } from '../status/format.ts';

const { permission } = memberOrder;
export const dryRun: OptionSpec = { flags: '--dry-run', summary: 'show the plan without changing anything' };
export const detach: OptionSpec = {
  flags: '--detach',
  summary: 'start the operation without waiting for it to finish',
};
const force: OptionSpec = {
  flags: '--force',
  summary: 'proceed even if the node is running or shards would stop; lists those shards',
};
const fewerReplicas: OptionSpec = {
  flags: '--fewer-replicas',
  summary: 'with copies.count at 5, proceed even if shards would shrink to fewer replicas',
};
export const resumable =
  'The cluster does the work in the background, so you can interrupt and repeat this command at any time.';

const electionMsMax = 5_000;
const startMsMax = 30_000;
/**
 * Refusals that are seen for a moment also when all is well, and how long each is waited out: another node takes over, or one has
 * just started and neither hears nor is heard yet.
 */
const passingMsMax: ReadonlyMap<string, number> = new Map([
  ['mapUnknown', electionMsMax],
  ['metadataStopped', electionMsMax],
  ['belowQuorum', electionMsMax],
  ['notStarted', electionMsMax],
  ['nodeStarting', startMsMax],
]);
const nothingToDo: MemberPlan = { copies: 0, bytes: 0, tookMs: 0, leaders: 0, warnings: [] };

interface Told {
  /** The heading of the plan, such as `Removing n4`. */
  readonly begun: string;
  readonly done: (node: string, left: number, deferred: number) => string;
}

export async function give(cli: Cli, input: Input, order: MemberOrder, { begun, done }: Told): Promise<void> {
  const isPlan = input.flag('dry-run');
  const answer = await answerTo(cli, order, isPlan);
  const { node, plan } = answer;
  notePlan(cli, begun, plan);
  // A node exits when it has left, and only its data directory tells that from a crash.
  const isUnobservable = order.kind === 'leave' && cli.remoteUrl !== null;
  const isWaiting = !isPlan && !input.flag('detach') && !isUnobservable;
  let deferred = 0;
  const read = async (): Promise<ClusterReport> => {
    const report = await cli.node.call(clusterReport, {});
    deferred = setsInUse(report.map)?.deferred?.length ?? 0;
    return report;
  };
  const left = isWaiting ? await watchOrder(cli, order, answer, read) : null;
  const unconfirmed = isWaiting && order.kind === 'drain' ? await waitForOutbound(cli) : 0;
  if (isWaiting && order.kind === 'drain') await waitForClients(cli);
  await cli.print({ ...answer, isDone: left === 0 && unconfirmed === 0 }, () => {
    if (isPlan) return 'Nothing was changed.';
    if (unconfirmed > 0) return unconfirmedWords(node, unconfirmed);
    if (isUnobservable)
      return `${node} is leaving, and exits when it is done. Follow it with "ringpost cluster status" on another node.`;
    return left === null
      ? 'The operation has started. Follow it with "ringpost cluster status".'
      : done(node, left, deferred);
  });
}

/** Also when it is repeated: of a node that has left, its directory answers. */
export async function answerTo(cli: Cli, order: MemberOrder, isPlan: boolean): Promise<MemberAnswer> {
  const beganMs = cli.clock.monotonicMs();
  for (;;) {
    try {
      return await cli.node.call(memberOrder, { order, isPlan });
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      const gone =
        order.kind === 'leave' && cli.remoteUrl === null && awayCodes.has(error.code) ? await whoLeft(cli) : null;
      if (gone !== null) return { node: nodeId(gone), plan: nothingToDo, isOrdered: false, mapVersion: null };
      const waitMsMax = passingMsMax.get(error.code);
      if (waitMsMax === undefined || cli.clock.monotonicMs() - beganMs > waitMsMax) throw error;
      await sleep(cli.clock, lookMs);
    }
  }
}

export function notePlan(cli: Cli, begun: string, plan: MemberPlan): void {
  if (cli.isJson) return;
  for (const warning of plan.warnings) cli.note(`! ${safeText(warning)}`);
  cli.note(`${begun}${planWords(plan)}`);
}

function planWords({ copies, bytes, tookMs, leaders }: MemberPlan): string {
  const parts = [
    ...(copies === 0
      ? []
      : [`${formatPlural(copies, 'replica')} to create (about ${formatSize(bytes)}, ${formatSpan(tookMs)})`]),
    ...(leaders === 0 ? [] : [`${formatPlural(leaders, 'leader')} to move`]),
  ];
  return parts.length === 0 ? '.' : `: ${parts.join(', ')}.`;
}

/** Release 0.2.0 rejects `acceptsFewerReplicas`, so it is sent only if set. */
function removalFlags(input: Input): { readonly isForced: boolean; readonly acceptsFewerReplicas?: boolean } {
  return { isForced: input.flag('force'), ...(input.flag('fewer-replicas') && { acceptsFewerReplicas: true }) };
}

export const memberRows: readonly CliRow[] = [
  {
    name: 'leave',
    permission,
    summary: 'Move all replicas off this node and remove it permanently',
    details: `The node stops when it is done, and its name cannot be reused. ${resumable} With --url, the command does not wait. For a node that is down, use "ringpost remove".`,
    options: [dryRun, detach, { flags: '--cancel', summary: 'cancel a leave that has not finished' }],
    examples: ['ringpost leave --dry-run', 'ringpost leave --data /var/lib/ringpost'],
    needs: 'node',
    run: (cli, input) =>
      input.flag('cancel')
        ? give(
            cli,
            input,
            { kind: 'stay' },
            { begun: 'Cancelling the leave', done: (node) => `${node} remains in the cluster.` },
          )
        : give(
            cli,
            input,
            { kind: 'leave' },
            {
              begun: 'Leaving the cluster',
              done: (node) =>
                `${node} has left the cluster. ${cli.remoteUrl === null ? cli.dataDirectory : 'Its data directory'} is no longer needed.`,
            },
          ),
  },
  {
    name: 'drain',
    permission,
    summary: 'Move leadership away from this node',
    details:
      'Replicas stay in place, and the node passes the calls of your program to the new leaders. The drain lasts until "ringpost undrain" or a ' +
      'restart. Until then the node does not become a leader, even if all other nodes fail.',
    options: [dryRun, detach],
    examples: ['ringpost drain', 'ringpost drain --dry-run'],
    needs: 'node',
    run: (cli, input) => give(cli, input, { kind: 'drain' }, { begun: 'Draining this node', done: drainedWords }),
  },
  {
    name: 'undrain',
    permission,
    summary: 'Lead shards again after a drain',
    options: [dryRun],
    examples: ['ringpost undrain'],
    needs: 'node',
    run: (cli, input) =>
      give(
        cli,
        input,
        { kind: 'undrain' },
        {
          begun: 'Ending the drain',
          done: (node) =>
            isStandalone()
              ? `${node} accepts connections again. Leadership returns within a few seconds.`
              : `${node} can lead shards again. Leadership returns within a few seconds.`,
        },
      ),
  },
  {
    name: 'remove',
    permission,
    summary: 'Permanently remove a failed node and rebuild its replicas on other nodes',
    details: `Its name cannot be reused, and its data directory is rejected from then on. ${resumable} For a running node, use "ringpost leave".`,
    args: [{ name: '<node>', summary: 'node name, as shown by "ringpost cluster members"' }],
    options: [dryRun, detach, force, fewerReplicas],
    examples: ['ringpost remove n3 --dry-run', 'ringpost remove n3'],
    needs: 'node',
    run(cli, input) {
      const node = nodeId(input.argument('node'));
      const order = { kind: 'remove', node, ...removalFlags(input) } as const;
      return give(cli, input, order, {
        begun: `Removing ${node}`,
        done: (_, left) =>
          left > 0 ? stoppedWords(node, left) : `${node} was removed. All shards have their replicas.`,
      });
    },
  },
  {
    name: 'replace',
    permission,
    summary: 'Permanently remove a failed node and rebuild its replicas on a new node',
    details: `The new node must have joined and be running; "ringpost token create" shows how. ${resumable}`,
    args: [{ name: '<dead>', summary: 'name of the failed node' }],
    options: [
      { flags: '--with <node>', summary: 'name of the replacement node' },
      dryRun,
      detach,
      force,
      fewerReplicas,
    ],
    examples: ['ringpost replace n3 --with n4'],
    needs: 'node',
    run(cli, input) {
      const [node, by] = [input.argument('dead'), input.option('with')];
      if (by === null) throw wrongUsage('--with is required: it names the replacement node.');
      const order = { kind: 'replace', node: nodeId(node), by: nodeId(by), ...removalFlags(input) } as const;
      return give(cli, input, order, {
        begun: `Replacing ${node} with ${by}`,
        done: (_, left) =>
          left > 0
            ? stoppedWords(node, left)
            : `${node} was removed. ${by} took its place, and all shards have their replicas.`,
      });
    },
  },
  {
    name: 'move',
    permission,
    summary: 'Move one replica of a shard to another node',
    details: `The replica stays there until you move it back or run "ringpost rebalance". ${resumable}`,
    args: [{ name: '<shard>', summary: 'shard number, as shown by "ringpost cluster shards --all"' }],
    options: [
      { flags: '--from <node>', summary: 'node that holds the replica' },
      { flags: '--to <node>', summary: 'node to move it to' },
      dryRun,
      detach,
    ],
    examples: ['ringpost move 17 --from n1 --to n4'],
    needs: 'node',
    run(cli, input) {
      const shard = wholeNumber('<shard>', input.argument('shard'), 0);
      const [from, to] = [input.option('from'), input.option('to')];
      if (from === null || to === null) throw wrongUsage('Both --from and --to are required.');
      return give(
        cli,
        input,
        { kind: 'move', shard: shardId(shard), from: nodeId(from), to: nodeId(to) },
        {
          begun: `Moving shard ${shard}`,
          done: () => `The replica of shard ${shard} moved from ${from} to ${to}.`,
        },
      );
    },
  },
  {
    name: 'rebalance',
    permission,
    summary: 'Undo manual moves and return all replicas to their default nodes',
    details: `The cluster balances itself automatically. This command undoes "ringpost move" and waits until all replicas are in place. A change of the layout can move most replicas, so run it with --dry-run first. ${resumable}`,
    options: [
      {
        flags: '--layout <layout>',
        summary: 'change the layout: sets (each node replicates with few peers) or ring (with all)',
      },
      dryRun,
      detach,
    ],
    examples: ['ringpost rebalance --dry-run', 'ringpost rebalance', 'ringpost rebalance --layout sets --dry-run'],
    needs: 'node',
    run(cli, input) {
      const given = input.option('layout');
      const done = (_node: string, _left: number, deferred: number): string => placedWords(deferred);
      if (given === null) return give(cli, input, { kind: 'rebalance' }, { begun: 'Rebalancing', done });
      const layout = layouts.find((each) => each === given);
      if (layout === undefined) throw wrongUsage(`--layout must be sets or ring, not "${safeText(given)}".`);
      return give(cli, input, { kind: 'rebalance', layout }, { begun: `Changing the layout to ${layout}`, done });
    },
  },
];

export const placedWords = (deferred: number): string =>
  deferred === 0
    ? 'All replicas are in place.'
    : `Moves of ${formatPlural(deferred, 'shard')} are deferred, because nodes are low on disk space. They resume when there is space. Run "ringpost cluster status" to see the nodes.`;

const stoppedWords = (node: string, left: number): string =>
  `${node} was removed, but ${formatPlural(left, 'shard')} cannot be served or replicated. Start the nodes that are down. "ringpost cluster status" says whether "ringpost promote" is needed.`;

const unconfirmedWords = (node: string, unconfirmed: number): string =>
  `${node} is drained, but remote servers have not confirmed ${formatPlural(unconfirmed, 'sent message')}. Stopping it now may cause duplicates. To keep waiting, run "ringpost drain" again.`;

const drainedWords = (node: string, left: number): string =>
  left === 0
    ? `${node} is drained and can be stopped. To undo this, run "ringpost undrain".`
    : `${node} ${isStandalone() ? 'refuses new connections' : 'is drained'}, but still leads ${formatPlural(left, 'shard')} that no other node can take over.`;

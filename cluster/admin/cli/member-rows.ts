/** `ringpost leave`, `drain`, `remove` …: what an operator does with the nodes of a cluster. */
import { nodeId, shardId } from '../../../runtime/base/ids.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { formatSize } from '../../../runtime/base/sizes.ts';
import type { Cli, CliRow, OptionSpec } from '../../../runtime/cli/cli-row.ts';
import { wrongUsage } from '../../../runtime/cli/codes.ts';
import { clusterReport, memberOrder } from '../endpoints.ts';
import { type Input, wholeNumber } from '../../../runtime/cli/input.ts';
import { formatPlural, safeText } from '../../../runtime/cli/units.ts';
import type { MemberAnswer, MemberOrder } from '../operations/orders.ts';
import type { MemberPlan } from '../../membership/member-plan.ts';
import type { ClusterReport } from '../status/report.ts';
import { awayCodes } from './watch.ts';
import { lookMs, pause, watchOrder, whoLeft } from './member-watch.ts';
import { formatSpan } from '../status/problems.ts';

const { permission } = memberOrder;
export const dryRun: OptionSpec = { flags: '--dry-run', summary: 'say what it would do, and change nothing' };
const detach: OptionSpec = { flags: '--detach', summary: 'order it, and do not wait until it is done' };
const force: OptionSpec = { flags: '--force', summary: 'also where something is lost with it; what, is named' };
const goesOn = 'The nodes do it by themselves: this command can be interrupted and repeated at any time.';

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
  /** `n4 leaves`. */
  readonly begun: string;
  readonly done: (node: string, left: number) => string;
}

async function give(cli: Cli, input: Input, order: MemberOrder, { begun, done }: Told): Promise<void> {
  const isPlan = input.flag('dry-run');
  const answer = await answerTo(cli, order, isPlan);
  const { node, plan } = answer;
  notePlan(cli, begun, plan);
  const isWaiting = !isPlan && !input.flag('detach');
  const left = isWaiting ? await watchOrder(cli, order, answer, () => reportOf(cli)) : null;
  await cli.print({ ...answer, isDone: left === 0 }, () => {
    if (isPlan) return 'Nothing was changed.';
    return left === null ? 'It is under way: ringpost cluster status' : done(node, left);
  });
}

/** Also when it is repeated: of a node that has left, its directory answers. */
async function answerTo(cli: Cli, order: MemberOrder, isPlan: boolean): Promise<MemberAnswer> {
  const beganMs = cli.clock.monotonicMs();
  for (;;) {
    try {
      return await cli.node.call(memberOrder, { order, isPlan });
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      const gone = order.kind === 'leave' && awayCodes.has(error.code) ? await whoLeft(cli) : null;
      if (gone !== null) return { node: nodeId(gone), plan: nothingToDo, isOrdered: false, mapVersion: null };
      const waitMsMax = passingMsMax.get(error.code);
      if (waitMsMax === undefined || cli.clock.monotonicMs() - beganMs > waitMsMax) throw error;
      await pause(cli, lookMs);
    }
  }
}

const reportOf = async (cli: Cli): Promise<ClusterReport> => await cli.node.call(clusterReport, {});

export function notePlan(cli: Cli, begun: string, plan: MemberPlan): void {
  if (cli.isJson) return;
  for (const warning of plan.warnings) cli.note(`! ${safeText(warning)}`);
  cli.note(`${begun}${planWords(plan)}`);
}

function planWords({ copies, bytes, tookMs, leaders }: MemberPlan): string {
  const parts = [
    ...(copies === 0
      ? []
      : [`${formatPlural(copies, 'copy', 'copies')} to make (about ${formatSize(bytes)}, ${formatSpan(tookMs)})`]),
    ...(leaders === 0 ? [] : [`${formatPlural(leaders, 'shard')} to get another leader`]),
  ];
  return parts.length === 0 ? '.' : `: ${parts.join(', ')}.`;
}

export const memberRows: readonly CliRow[] = [
  {
    name: 'leave',
    permission,
    summary: 'Move everything off this node, then let it go for ever',
    details: `Its process ends by itself, and its name is not given again. ${goesOn} A node that is dead cannot leave: ringpost remove.`,
    options: [dryRun, detach, { flags: '--cancel', summary: 'let it stay after all, as long as it has not gone' }],
    examples: ['ringpost leave --dry-run', 'ringpost leave --data /var/lib/ringpost'],
    needs: 'node',
    run: (cli, input) =>
      input.flag('cancel')
        ? give(cli, input, { kind: 'stay' }, { begun: 'This node stays', done: (node) => `${node} stays.` })
        : give(
            cli,
            input,
            { kind: 'leave' },
            {
              begun: 'This node leaves',
              done: (node) => `${node} has left the cluster. Nothing needs ${cli.dataDirectory} any more.`,
            },
          ),
  },
  {
    name: 'drain',
    permission,
    summary: 'Let this node lead nothing and take no new sessions, before it is stopped',
    details:
      'New SMTP sessions are told 421 and /readyz says 503; those that run go on, and copies stay where they are. It ends with ' +
      'ringpost undrain, or when the node starts anew; until then it takes over from nobody, also when all others die. SIGTERM does the ' +
      'same by itself.',
    options: [dryRun, detach],
    examples: ['ringpost drain', 'ringpost drain --data /var/lib/ringpost && systemctl stop ringpost'],
    needs: 'node',
    run: (cli, input) => give(cli, input, { kind: 'drain' }, { begun: 'This node is drained', done: drainedWords }),
  },
  {
    name: 'undrain',
    permission,
    summary: 'Let this node lead and take sessions again',
    options: [dryRun],
    examples: ['ringpost undrain'],
    needs: 'node',
    run: (cli, input) =>
      give(
        cli,
        input,
        { kind: 'undrain' },
        {
          begun: 'This node serves again',
          done: (node) => `${node} takes sessions; it gets its leaders back in some seconds.`,
        },
      ),
  },
  {
    name: 'remove',
    permission,
    summary: 'Give up a dead node for ever, and make its copies anew on the others',
    details: `Its name is not given again, and its disk is refused from then on. ${goesOn} A node that lives leaves by ringpost leave.`,
    args: [{ name: '<node>', summary: 'its name, as ringpost cluster members shows it' }],
    options: [dryRun, detach, force],
    examples: ['ringpost remove n3 --dry-run', 'ringpost remove n3'],
    needs: 'node',
    run(cli, input) {
      const node = nodeId(input.argument('node'));
      const order = { kind: 'remove', node, isForced: input.flag('force') } as const;
      return give(cli, input, order, {
        begun: `${node} is removed`,
        done: (_, left) =>
          left > 0 ? stoppedWords(node, left) : `${node} is removed, and all shards have their copies.`,
      });
    },
  },
  {
    name: 'replace',
    permission,
    summary: 'Give up a dead node, and let a new one have just what it had',
    details: `The new one has joined and runs already (ringpost token create, join, start). ${goesOn}`,
    args: [{ name: '<dead>', summary: 'name of the node that is dead' }],
    options: [{ flags: '--with <node>', summary: 'name of the one that takes its place' }, dryRun, detach, force],
    examples: ['ringpost replace n3 --with n4'],
    needs: 'node',
    run(cli, input) {
      const [node, by] = [input.argument('dead'), input.option('with')];
      if (by === null) throw wrongUsage('--with is missing: the node that takes the place of the dead one');
      const order = { kind: 'replace', node: nodeId(node), by: nodeId(by), isForced: input.flag('force') } as const;
      return give(cli, input, order, {
        begun: `${by} takes the place of ${node}`,
        done: (_, left) => (left > 0 ? stoppedWords(node, left) : `${by} has all that ${node} had, which is removed.`),
      });
    },
  },
  {
    name: 'move',
    permission,
    summary: 'Move one copy of a shard from one node to another',
    details: `It stays there until it is moved back, or until ringpost rebalance. ${goesOn}`,
    args: [{ name: '<shard>', summary: 'its number, as ringpost cluster shards --all shows it' }],
    options: [
      { flags: '--from <node>', summary: 'who has the copy now' },
      { flags: '--to <node>', summary: 'who is to have it' },
      dryRun,
      detach,
    ],
    examples: ['ringpost move 17 --from n1 --to n4'],
    needs: 'node',
    run(cli, input) {
      const shard = wholeNumber('<shard>', input.argument('shard'), 0);
      const [from, to] = [input.option('from'), input.option('to')];
      if (from === null || to === null) throw wrongUsage('--from and --to are both needed: two nodes');
      return give(
        cli,
        input,
        { kind: 'move', shard: shardId(shard), from: nodeId(from), to: nodeId(to) },
        {
          begun: `Shard ${shard} moves`,
          done: () => `Shard ${shard} has its copy at ${to}, and none at ${from}.`,
        },
      );
    },
  },
  {
    name: 'rebalance',
    permission,
    summary: 'Let all copies go back to where the ring wants them',
    details: `Nodes keep themselves in balance; this takes back what was moved by hand, and waits until all is in place. ${goesOn}`,
    options: [dryRun, detach],
    examples: ['ringpost rebalance --dry-run', 'ringpost rebalance'],
    needs: 'node',
    run: (cli, input) =>
      give(
        cli,
        input,
        { kind: 'rebalance' },
        { begun: 'Copies go to their places', done: () => 'All copies are in their places.' },
      ),
  },
];

const stoppedWords = (node: string, left: number): string =>
  `${node} is removed, and ${formatPlural(left, 'shard')} cannot go on or get their copies: start the nodes that are dead, or ringpost promote.`;

const drainedWords = (node: string, left: number): string =>
  left === 0
    ? `${node} leads nothing and takes no new sessions. It can be stopped; ringpost undrain takes this back.`
    : `${node} takes no new sessions, and leads ${formatPlural(left, 'shard')} still: nobody else can.`;

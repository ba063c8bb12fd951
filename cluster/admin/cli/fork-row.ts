/** `ringpost cluster fork`: shows the plan, asks for confirmation, and reports. The composition root changes the directory. */
import type { Loss } from '../../../runtime/backup/restore/protocol.ts';
import { isStandalone } from '../../../runtime/base/embedding.ts';
import { refused } from '../../../runtime/base/errors.ts';
import { formatSize } from '../../../runtime/base/sizes.ts';
import { shellQuoted } from '../../../runtime/cli/advice.ts';
import type { Cli, CliRow } from '../../../runtime/cli/cli-row.ts';
import { wrongUsage } from '../../../runtime/cli/codes.ts';
import { type Input, wholeNumber } from '../../../runtime/cli/input.ts';
import { confirm } from '../../../runtime/cli/io.ts';
import { configOptions } from '../../../runtime/cli/node-rows.ts';
import { formatPlural, safeText } from '../../../runtime/cli/units.ts';
import { startCommandFor, isInstalledData } from '../../../runtime/config/installation.ts';
import { rangesOf } from '../status/format.ts';

export interface ForkedDirectory {
  readonly dataDirectory: string;
  readonly node: string;
  readonly clusterId: string;
  readonly isLibrary: boolean;
  /** The folder with the files of the node before the fork. Null if there is none. */
  readonly formerDirectory: string | null;
}

export interface ForkPlan extends ForkedDirectory {
  readonly otherNodes: readonly string[];
  readonly shardCount: number;
  /** The shards without a complete replica on this disk. */
  readonly lackingShards: readonly number[];
  readonly neededBytes: number;
  readonly freeBytes: number;
}

export interface ForkOutcome extends ForkedDirectory {
  readonly result: 'forked' | 'undone' | 'unchanged';
  readonly heldQueueEntries: number;
  /** The address that joining nodes will dial. Absent if this run did not build the node. */
  readonly meshAddress?: string | null;
  /** What was corrupt on this disk. */
  readonly lost: readonly Loss[];
}

/** Both change nothing unless `approve` resolves to true, and return null then. Both first finish an interrupted run. */
export interface Forker {
  fork(cli: Cli, input: Input, approve: (plan: ForkPlan) => Promise<boolean>): Promise<ForkOutcome | null>;
  undo(cli: Cli, input: Input, approve: (plan: ForkedDirectory) => Promise<boolean>): Promise<ForkOutcome | null>;
}

export const forkRow = (loadForker: () => Promise<Forker>): CliRow => ({
  name: 'cluster fork',
  permission: 'node.run',
  summary: 'Turn a copied data directory into a separate test cluster',
  harmless: 'Keeps the files of the former node, which --undo puts back.',
  details:
    'The node must be stopped. It becomes the only node of a new cluster with its own ID and CA, which has the data of this disk and ' +
    'changes nothing outside itself. The former files stay in the folder before-fork, so the disk needs space for the data once more. ' +
    'If the command is interrupted, run it again.',
  options: [
    { flags: '--data <dir>', summary: 'data directory of the stopped node (RINGPOST_DATA)' },
    configOptions[0]!,
    { flags: '--set <key=value>', summary: 'override a configuration key; repeatable', isRepeatable: true },
    { flags: '--dry-run', summary: 'show the plan, and change nothing' },
    { flags: '--accept-loss <shards>', summary: 'proceed although the disk lacks exactly this many shards' },
    { flags: '--undo', summary: 'discard the test cluster, and put the former node back' },
    { flags: '--yes', summary: 'do not ask for confirmation' },
    { flags: '--progress', summary: 'report progress even when not in a terminal' },
    { flags: '--json', summary: 'print JSON for scripts' },
  ],
  examples: ['ringpost cluster fork --data /var/tmp/copy --dry-run', 'ringpost cluster fork --data /var/tmp/copy'],
  needs: 'nothing',
  async run(cli, input) {
    const accepted = wholeNumber('--accept-loss', input.option('accept-loss') ?? '0', 0);
    const forker = await loadForker();
    const outcome = input.flag('undo')
      ? await forker.undo(cli, input, (plan) => approve(cli, input, plan, undoLines(plan)))
      : await forker.fork(cli, input, (plan) =>
          approve(cli, input, plan, planLines(plan), () => requireFeasible(plan, accepted)),
        );
    if (outcome !== null) await cli.print(outcome, () => outcomeLines(outcome, input.option('config')).join('\n'));
  },
});

async function approve(
  cli: Cli,
  input: Input,
  plan: ForkedDirectory,
  lines: readonly string[],
  check?: () => void,
): Promise<boolean> {
  if (input.flag('dry-run')) {
    await cli.print(plan, () => lines.join('\n'));
    return false;
  }

  if (!cli.isJson) await cli.io.out(`${cli.advice(lines.join('\n'))}\n`);
  check?.();
  if (input.flag('yes')) return true;

  if (!cli.io.isInTerminal)
    throw wrongUsage('Cannot ask for confirmation without a terminal. Add --yes if the plan is right.');
  const question = `To confirm, type the name of this node (${plan.node}):`;
  if (await confirm(cli.io, { question, word: plan.node, withoutTerminal: 'refuse' })) return true;
  throw wrongUsage('The change was not confirmed. Nothing was changed.');
}

function requireFeasible(
  { lackingShards: { length }, shardCount, neededBytes, freeBytes }: ForkPlan,
  accepted: number,
): void {
  if (freeBytes < neededBytes) {
    throw refused('forkNeedsSpace', {
      problem: `The fork needs ${formatSize(neededBytes)} of free space, but the disk has only ${formatSize(freeBytes)}.`,
      fix: 'enlarge the disk, or copy the data directory to a larger one.',
    });
  }

  if (length === accepted || length === 0) return;
  throw refused('forkLacksShards', {
    problem: `This disk lacks ${length} of ${shardCount} shards, so the test cluster would lack their data.`,
    fix: `for all data, restore a backup with "ringpost restore --rehearsal". To continue without it, add --accept-loss ${length}.`,
  });
}

function planLines(plan: ForkPlan): string[] {
  const { dataDirectory, node, clusterId, otherNodes, shardCount, lackingShards } = plan;
  const withoutIt =
    otherNodes.length === 0
      ? 'its cluster is down'
      : `${otherNodes.join(', ')} will count it as down, and need a majority without it`;
  return [
    `${dataDirectory} holds node ${node} of cluster ${clusterId}. It becomes the only node of a new test cluster.`,
    lackingShards.length === 0
      ? `Data: all ${shardCount} shards, as this disk had them last.`
      : `Data: only ${shardCount - lackingShards.length} of ${shardCount} shards. Missing or corrupt: ${rangesOf(lackingShards)}.`,
    `Space: ${formatSize(plan.neededBytes)} of the free ${formatSize(plan.freeBytes)}, because the present files are kept for --undo.`,
    `Do this only to a copy. If this is the real ${node}, ${withoutIt}.`,
  ];
}

const undoLines = ({ node, clusterId, formerDirectory }: ForkedDirectory): string[] => [
  `The test cluster ${clusterId} is deleted from this directory, with all that changed in it.`,
  `${node} returns from ${formerDirectory}. If it is a copy, do not start it.`,
];

function outcomeLines(outcome: ForkOutcome, config: string | null): string[] {
  const { result, dataDirectory, node, clusterId, formerDirectory, heldQueueEntries, lost } = outcome;
  if (result === 'undone') return [`${dataDirectory} holds node ${node} of cluster ${clusterId} again.`];
  if (result === 'unchanged')
    return [`${dataDirectory} already holds the test cluster ${clusterId}. Nothing was changed.`];

  const place = `${config === null ? '' : `--config ${shellQuoted(config)} `}--data ${shellQuoted(dataDirectory)}`;
  const start =
    isStandalone() && isInstalledData(dataDirectory) ? startCommandFor(dataDirectory) : `ringpost start ${place}`;
  return [
    ...lost.map(({ text }) => `Lost: ${safeText(text)}`),
    `${node} is now the only node of the test cluster ${clusterId}.`,
    ...(outcome.isLibrary
      ? ['Start your program with this directory as data. It runs no effects and makes no backups.']
      : [
          `It changes nothing outside itself. Held in the queue: ${formatPlural(heldQueueEntries, 'entry', 'entries')}.`,
          ...(outcome.meshAddress
            ? [`Mesh address: ${outcome.meshAddress}. Change it if it is that of the original.`]
            : []),
          `Start it with: ${start}`,
        ]),
    `To go back: ringpost cluster fork --undo ${place}`,
    `If you will not, delete ${formerDirectory} to free its space.`,
  ];
}

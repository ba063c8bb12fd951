/** `ringpost rebuild`: starts the rebuild of a full node and follows it. */
import { OperationError } from '../../../runtime/base/errors.ts';
import { formatSize } from '../../../runtime/base/sizes.ts';
import { sleep } from '../../../runtime/base/waiting.ts';
import type { Cli, CliRow } from '../../../runtime/cli/cli-row.ts';
import { startProgress } from '../../../runtime/cli/progress.ts';
import { formatPlural } from '../../../runtime/cli/units.ts';
import { dryRun } from '../cli/member-rows.ts';
import { lookMs } from '../cli/member-watch.ts';
import { replicaRebuild } from './api.ts';
import { rebuildDoesNotFit } from './codes.ts';
import type { RebuildAction, RebuildState } from './replica-rebuild.ts';

/** A node that has just filled up needs a few seconds to hand over its shards. */
const unsafeMsMax = 5_000;
/** A burst of writes can make the disk count as full for a moment. */
const fullMsMax = 15_000;

export const rebuildRow: CliRow = {
  name: 'rebuild',
  permission: replicaRebuild.permission,
  summary: 'Discard the replicas of this full node and copy them again',
  details:
    'A node whose disk is full stops replicating, so data that is deleted later frees no space on it. Delete enough data, then run ' +
    'this command on the full node. It refuses unless other nodes have a majority of complete replicas of every shard, and at ' +
    'least two. The node does the work in the background, so you can interrupt and repeat the command.',
  options: [dryRun, { flags: '--detach', summary: 'start the rebuild without waiting for it to finish' }],
  examples: ['ringpost rebuild --dry-run', 'ringpost rebuild --data /var/lib/ringpost'],
  needs: 'node',
  async run(cli, input) {
    const isPlan = input.flag('dry-run');
    const started = await ask(cli, isPlan ? 'plan' : 'start');
    const state = isPlan || input.flag('detach') ? started : await follow(cli, started);
    await cli.print(state, () => summaryOf(state));
  },
};

async function ask(cli: Cli, action: RebuildAction): Promise<RebuildState> {
  const endMs = cli.clock.monotonicMs() + unsafeMsMax;
  for (;;) {
    try {
      return await cli.node.call(replicaRebuild, { action });
    } catch (error) {
      const mayPass = error instanceof OperationError && error.code === 'rebuildUnsafe';
      if (!mayPass || cli.clock.monotonicMs() > endMs) throw error;
      await sleep(cli.clock, lookMs);
    }
  }
}

async function follow(cli: Cli, started: RebuildState): Promise<RebuildState> {
  let state = started;
  for (const [phase, label] of [
    ['discarding', 'replicas discarded'],
    ['shrinking', null],
    ['copying', 'replicas copied'],
  ] as const) {
    if (state.phase !== phase) continue;
    if (label === null && !cli.isJson) cli.note('Shrinking the store file.');
    const progress = label === null ? null : startProgress(cli.io, cli.clock, label, false);
    let roomMs = cli.clock.monotonicMs();
    while (state.phase === phase) {
      const { node, shards, shardsLeft, isDiskFull } = state;
      progress?.report(shards - shardsLeft, (shards - shardsLeft) / shards);
      if (phase !== 'copying' || !isDiskFull) roomMs = cli.clock.monotonicMs();
      else if (cli.clock.monotonicMs() - roomMs > fullMsMax) {
        progress?.end();
        throw rebuildDoesNotFit(node, formatPlural(shardsLeft, 'shard'));
      }
      await sleep(cli.clock, lookMs);
      state = await ask(cli, 'show');
    }
    progress?.end();
  }
  return state;
}

function summaryOf({ node, phase, shards, freedBytes }: RebuildState): string {
  const replicas = formatPlural(shards, 'replica');
  if (phase === 'planned')
    return `${node} can safely discard its ${replicas} and copy them again. Nothing was changed.`;
  if (phase !== 'done') return `${node} is rebuilding its ${replicas}. Follow it with "ringpost cluster status".`;
  const file =
    freedBytes === null
      ? 'The store file was not shrunk and reuses its free pages. "ringpost store compact --dry-run" shows the space needed to shrink it.'
      : `Discarding them returned ${formatSize(freedBytes)} to the file system.`;
  return `${node} has rebuilt its ${replicas}. ${file}`;
}

/** The shaping drill: priority behind a bulk backlog, and a provider's limits across a failover. */
import { inSandbox } from '../cluster/sandbox.ts';
import { startCluster } from '../harness/process-cluster.ts';
import { expectDone } from '../harness/process-command.ts';
import { addAccount } from '../harness/process-mailboxes.ts';
import type { ShapingOptions } from './options.ts';
import { measurePriority } from './priority.ts';
import { runProviderFailover } from './provider.ts';
import { sender } from './traffic.ts';
import { formatShapingJson, formatShapingTable, isShapingPassed, judgeShaping, type ShapingResult } from './verdict.ts';

function run(options: ShapingOptions, progress: (line: string) => void): Promise<ShapingResult> {
  return inSandbox(options, progress, async (directory) => {
    progress('forming a cluster of 3 nodes');
    const sets = ['submission.allowClearAuth=true'];
    const cluster = await startCluster({
      nodes: 3,
      directory,
      proxies: false,
      sets,
      spec: { program: options.program },
    });
    try {
      const { life } = cluster.nodes[0]!;
      expectDone(await life.cli(['domain', 'add', 'drill.example']), 'domain add');
      await addAccount(life, sender);
      const priority = await measurePriority(cluster, options, progress);
      progress('sending to 50 domains of one provider');
      return judgeShaping(options.seed, priority, await runProviderFailover(cluster, progress));
    } finally {
      await cluster.close();
    }
  });
}

export const shapingDrill = { run, json: formatShapingJson, table: formatShapingTable, isPassed: isShapingPassed };

/** The backup drill: a cluster is backed up under load, destroyed, and restored on new nodes. */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { inSandbox } from '../cluster/sandbox.ts';
import { type ClusterSpec, ProcessCluster, startCluster } from '../harness/process-cluster.ts';
import { steadyPort } from '../harness/process-ports.ts';
import type { SinkMail } from '../sink/sink-session.ts';
import { Sink } from '../sink/sink.ts';
import { listMailboxes, untilDelivered } from './clients.ts';
import type { BackupDrillOptions } from './options.ts';
import { backUpUnderLoad, type Original, queuedRecipients, type Stage } from './original.ts';
import type { BackupDrillResult } from './report.ts';
import { checkMailboxes, checkOutbound, restoreCluster } from './restored.ts';
import { openDrillTarget } from './target.ts';
import { judgeRestore } from './verdict.ts';

export function runBackupDrill(options: BackupDrillOptions, progress: Stage['progress']): Promise<BackupDrillResult> {
  return inSandbox(options, progress, async (directory) => {
    const target = await openDrillTarget(options, directory);
    try {
      const stage = { options, directory, target, progress, sinkPort: await steadyPort() };
      return await restoreAndJudge(stage, await backUpAndDestroy(stage));
    } finally {
      await target.close();
    }
  });
}

function clusterSpec({ options, directory }: Stage, name: string): ClusterSpec {
  mkdirSync(join(directory, name));
  return {
    nodes: 3,
    directory: join(directory, name),
    proxies: false,
    listeners: ['imap'],
    sets: ['submission.allowClearAuth=true', 'imap.allowClearAuth=true'],
    spec: { program: options.program },
  };
}

async function backUpAndDestroy(stage: Stage): Promise<Original> {
  stage.progress('forming a cluster of 3 nodes');
  const cluster = await startCluster(clusterSpec(stage, 'original'));
  try {
    return await backUpUnderLoad(stage, cluster);
  } finally {
    await cluster.close();
    for (const { dir } of cluster.nodes) rmSync(dir, { recursive: true });
  }
}

async function restoreAndJudge(stage: Stage, original: Original): Promise<BackupDrillResult> {
  stage.progress('all nodes are destroyed; verifying and restoring the backup');
  const arrived: SinkMail[] = [];
  const cluster = await ProcessCluster.lay(clusterSpec(stage, 'restored'));
  const sink = await Sink.start({ port: stage.sinkPort, onMail: (mail) => void arrived.push(mail) });
  try {
    const nodes = await restoreCluster(stage, cluster);
    await untilDelivered(nodes);
    const restored = await listMailboxes(nodes[0]);
    const verdict = judgeRestore({ ...original, restored });
    const faults = [
      ...verdict.faults,
      ...(await checkMailboxes(nodes[1], original, restored)),
      ...(await checkOutbound(nodes[0], original, arrived)),
    ];
    return {
      seed: stage.options.seed,
      target: stage.target.location,
      ...verdict,
      held: queuedRecipients.length,
      faults,
    };
  } finally {
    await cluster.close();
    await sink.close();
  }
}

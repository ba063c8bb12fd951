/** The faults of the outbound failover drill. Each begins in the turn of its call, and settles when the node is back. */
import type { ClusterNode } from '../../harness/process-cluster-node.ts';
import type { ProcessCluster } from '../../harness/process-cluster.ts';
import { expectDone } from '../../harness/process-command.ts';
import { formatExit } from '../../harness/process-node.ts';
import { pause } from '../../harness/wait.ts';

/** After kill -9, a message whose dot was not sent must arrive within this time. */
export const failoverMsMax = 10_000;

type Fault = (victim: ClusterNode, cluster: ProcessCluster, outageMs: number) => Promise<void>;

export const faults = {
  async sigterm(victim) {
    const exit = await victim.restart();
    if (exit.code !== 0) throw new Error(`${victim.id} did not stop cleanly: ${formatExit(exit)}`);
  },
  /** The kill shows that a node which `drain` calls ready to stop has nothing left to report. */
  async drain(victim) {
    expectDone(await victim.cli(['drain'], '', 120_000), 'drain');
    await victim.kill();
    await victim.start();
  },
  async partition(victim, cluster, outageMs) {
    cluster.isolate(victim.id);
    await pause(outageMs);
    cluster.heal();
  },
  async pause(victim, _cluster, outageMs) {
    victim.stop();
    await pause(outageMs);
    victim.cont();
  },
  /** The node stays down, so that the other nodes have to detect the loss. */
  async kill(victim) {
    await victim.kill();
    await pause(failoverMsMax);
    await victim.start();
  },
} as const satisfies Record<string, Fault>;

export type FaultName = keyof typeof faults;
export const faultNames = Object.keys(faults) as FaultName[];

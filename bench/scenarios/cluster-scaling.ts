/**
 * `cluster-scaling`: what a message costs clusters of different sizes on this machine, or a running cluster with `--target`.
 *
 * Every node gets the same CPU quota, sessions and warm-up at every size. Sizes run one after another, because idle nodes would
 * use the CPU that the largest cluster needs.
 */
import { availableParallelism } from 'node:os';
import { checkoutsOf } from '../scaling/checkouts.ts';
import { type MeasuredCluster, measureSize } from '../scaling/measure.ts';
import { scalingReport } from '../scaling/report.ts';
import { usableClockSpeed } from '../scaling/slow-clock.ts';
import { summaryOf } from '../scaling/summary.ts';
import { loadTarget } from '../scaling/target.ts';
import { usableCpuShare } from './cluster-load.ts';
import type { Scenario } from './scenario.ts';

/** The share of the machine for the loaded nodes. The rest is for the generator, the kernel and the idle cluster of `--compare`. */
export const machineShare = 0.75;

export const clusterScaling: Scenario = {
  what: 'CPU per message and projected capacity of --nodes 1,3,6,9 with equal CPU shares, or of a running --target',
  defaults: {
    ...{ sessions: [50], sizesKib: [10], modes: ['open'], nodes: [1, 3, 6, 9] },
    // Enough recipients for every node to lead about as many mailboxes.
    ...{ rounds: 3, seconds: 8, recipients: 1000 },
  },
  async run(settings, progress) {
    if (settings.target.length > 0) return loadTarget(settings, progress);
    const checkouts = checkoutsOf(settings.compare);
    const fittingCores = (availableParallelism() * machineShare) / Math.max(...settings.nodes);
    const cpuShare = await (settings.slowsClock
      ? usableClockSpeed(settings, fittingCores)
      : usableCpuShare(settings, fittingCores, progress));
    const measured: MeasuredCluster[] = [];
    for (const nodes of settings.nodes) {
      const say = (text: string): void => progress(`${nodes} ${nodes === 1 ? 'node' : 'nodes'}: ${text}`);
      for (const cluster of await measureSize({ ...settings, nodes: [nodes] }, checkouts, cpuShare, say)) {
        say(`${cluster.version} uses ${summaryOf(cluster).cpuUsPerMail.toFixed(0)} µs of CPU per message`);
        measured.push(cluster);
      }
    }
    return scalingReport(measured);
  },
};

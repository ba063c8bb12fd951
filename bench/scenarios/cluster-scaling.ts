/**
 * `cluster-scaling`: what a message costs clusters of different sizes on this machine, or a running cluster with `--target`.
 *
 * Every node gets the same CPU quota, sessions and warm-up at every size. Sizes run one after another, because idle nodes would
 * use the CPU that the largest cluster needs. With `--together` they run at once, so that all meet the same contention for the machine.
 */
import { availableParallelism } from 'node:os';
import { checkoutsOf } from '../scaling/checkouts.ts';
import { type MeasuredCluster, measureSizes } from '../scaling/measure.ts';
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
    const runs = settings.runsTogether ? [settings.nodes] : settings.nodes.map((nodes) => [nodes]);
    const nodesAtOnce = Math.max(...runs.map((sizes) => sizes.reduce((sum, nodes) => sum + nodes)));
    const fittingCores = (availableParallelism() * machineShare) / nodesAtOnce;
    const cpuShare = await (settings.slowsClock
      ? usableClockSpeed(settings, fittingCores)
      : usableCpuShare(settings, fittingCores, progress));
    const measured: MeasuredCluster[] = [];
    for (const nodes of runs) {
      const sizes = nodes.join(' and ');
      const say = (text: string): void => progress(`${sizes} ${sizes === '1' ? 'node' : 'nodes'}: ${text}`);
      for (const cluster of await measureSizes({ ...settings, nodes }, checkouts, cpuShare, say)) {
        say(`${cluster.version} uses ${summaryOf(cluster).cpuUsPerMail.toFixed(0)} µs of CPU per message`);
        measured.push(cluster);
      }
    }
    return scalingReport(measured, settings.runsTogether);
  },
};

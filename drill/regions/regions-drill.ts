/** The region drill: clusters that lose regions under load. */
import { join } from 'node:path';
import { inSandbox } from '../cluster/sandbox.ts';
import { hasWitness, type Layout, layouts, standbyLayout } from './layouts.ts';
import type { RegionOptions, Scenario } from './options.ts';
import { type RegionCluster, withRegionCluster } from './region-cluster.ts';
import { RegionTraffic } from './region-traffic.ts';
import { cutLine, formatRegionsJson, formatRegionsTable } from './report.ts';
import { promoteStandby } from './standby-step.ts';
import { cutOff, destroyLeaderRegion, rebuild } from './steps.ts';
import { type ClusterResult, type CutResult, failuresOf, type RegionsResult } from './verdict.ts';

type Progress = (line: string) => void;

function run(options: RegionOptions, progress: Progress): Promise<RegionsResult> {
  const { seed, scenarios, nodesPerRegion, roundTripMs, isStrict, steps, program } = options;
  return inSandbox(options, progress, async (directory) => {
    const underLoad = <Result>(
      name: string,
      regions: Layout,
      act: (cluster: RegionCluster, traffic: RegionTraffic) => Promise<Result>,
    ): Promise<Result> => {
      progress(`forming ${regions.map((region) => `${region.name} (${region.nodes} ${region.role})`).join(', ')}`);
      return withRegionCluster(regions, join(directory, name), program, (cluster) =>
        RegionTraffic.during(cluster, options, (traffic) => act(cluster, traffic)),
      );
    };
    const clusters: ClusterResult[] = [];
    for (const scenario of steps.some((step) => step !== 'standby') ? scenarios : []) {
      const regions = layouts[scenario.layout](scenario.nodesPerRegion);
      const act = (cluster: RegionCluster, traffic: RegionTraffic): Promise<ClusterResult> =>
        loseRegions(cluster, traffic, { ...options, ...scenario }, progress);
      clusters.push(await underLoad(`${scenario.layout}-${scenario.nodesPerRegion}`, regions, act));
    }
    const standby = steps.includes('standby')
      ? await underLoad('standby', standbyLayout(nodesPerRegion), promoteStandby)
      : null;
    return { seed, roundTripMs, isStrict, clusters, standby };
  });
}

async function loseRegions(
  cluster: RegionCluster,
  traffic: RegionTraffic,
  options: RegionOptions & Scenario,
  progress: Progress,
): Promise<ClusterResult> {
  const { layout, nodesPerRegion, steps, rounds, durability } = options;
  // With only two full regions, `regions` refuses mail while either is cut off.
  if (!hasWitness(cluster.layout)) await cluster.set('copies.durability', durability);
  const cuts: CutResult[] = [];
  for (let round = 0; steps.includes('cut') && round < rounds; round++) {
    for (const { name } of cluster.layout) {
      cuts.push(await cutOff(cluster, traffic, name));
      progress(cutLine(cuts.at(-1)!));
    }
  }
  const isDestroying = steps.includes('destroy');
  if (isDestroying) progress(`destroying ${cluster.layout[0].name}`);
  const destroyed = isDestroying ? await destroyLeaderRegion(cluster, traffic, options) : null;
  const isRebuilding = destroyed !== null && steps.includes('rebuild');
  if (isRebuilding) progress(`rebuilding ${destroyed.region}`);
  const rebuiltMs = isRebuilding ? await rebuild(cluster, destroyed) : null;
  if (isRebuilding) await traffic.untilAccepted(10);
  progress('reading the mailboxes');
  return { layout, nodesPerRegion, cuts, destroyed, rebuiltMs, mail: (await traffic.finish()).mail };
}

export const regionsDrill = {
  run,
  json: formatRegionsJson,
  table: formatRegionsTable,
  isPassed: (result: RegionsResult): boolean => failuresOf(result).length === 0,
};

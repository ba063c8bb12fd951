/** The faults of the region drill. Each step returns what it observed; `verdict.ts` decides. */
import { systemClock } from '../../runtime/base/clock.ts';
import type { ClusterNode } from '../harness/process-cluster-node.ts';
import { expectDone } from '../harness/process-command.ts';
import { pause } from '../harness/wait.ts';
import { hasWitness } from './layouts.ts';
import type { RegionOptions, Scenario } from './options.ts';
import { isServed, type RegionCluster } from './region-cluster.ts';
import type { RegionTraffic } from './region-traffic.ts';
import type { CutResult, DestroyResult } from './verdict.ts';

/** How long clients can send to the leader region after it has noticed that the second region is cut off. */
const aloneMs = 2_000;

const sinceMs = (startMs: number): number => Math.round(systemClock.monotonicMs() - startMs);

/** Cuts one region off, times the failover in the others, and reconnects it. */
export async function cutOff(cluster: RegionCluster, traffic: RegionTraffic, region: string): Promise<CutResult> {
  const { network } = cluster;
  const isOther = (name: string): boolean => name !== region;
  await cluster.until(`the status says that the loss of ${region} is survived`, cluster.nodes()[0]!, ({ regions }) => {
    return regions?.losses.find((loss) => loss.region === region)?.outcome === 'survives';
  });
  const serviceMs = await traffic.timeService(cluster.endpoints(isOther), () => network.cutOff(region));
  if (serviceMs !== null) {
    await cluster.untilDown(region, cluster.nodes(isOther)[0]!, isServed);
    await traffic.untilAccepted(10);
  }
  network.heal();
  const healedMs = systemClock.monotonicMs();
  await cluster.untilRecovered();
  return { region, serviceMs, recoveredMs: sinceMs(healedMs) };
}

/**
 * Destroys the leader region, and follows "Recover from the loss of a region" in docs/operate/multi-region.md. Unless the loss is sudden,
 * it comes at the worst time: while the second region is cut off, and so lacks whatever was acknowledged meanwhile.
 */
export async function destroyLeaderRegion(
  cluster: RegionCluster,
  traffic: RegionTraffic,
  { durability, isSudden }: RegionOptions & Scenario,
): Promise<DestroyResult> {
  const { layout, network } = cluster;
  const [{ name: region }, { name: second }] = layout;
  if (hasWitness(layout)) await cluster.set('copies.durability', durability);
  await traffic.untilAccepted(10);
  if (!isSudden) {
    network.cutOff(second);
    await cluster.untilDown(second, cluster.nodes()[0]!);
    await pause(aloneMs);
  }
  const lostMs = systemClock.monotonicMs();
  await cluster.destroy(region);
  network.heal();
  const isPromoted = hasWitness(layout) && !isSudden;
  if (hasWitness(layout)) await continueInOneRegion(cluster, isPromoted);
  const isBack = (await traffic.timeService(cluster.endpoints())) !== null;
  return { region, durability, isSudden, isPromoted, serviceMs: isBack ? sinceMs(lostMs) : null };
}

async function continueInOneRegion(cluster: RegionCluster, isBehindWitness: boolean): Promise<void> {
  const survivor = cluster.nodes()[0]!;
  if (isBehindWitness) {
    // A witness does not vote for a replica that lacks entries which the witness has seen, acknowledged or not.
    const witnesses = cluster.layout.find(({ role }) => role === 'witness')!.name;
    await cluster.destroy(witnesses);
    await cluster.untilDown(witnesses, survivor);
    await promote(cluster, survivor);
  } else await cluster.untilDown(cluster.layout[0].name, survivor, isServed);
  await cluster.set('copies.durability', 'majority');
}

/** Replaces the destroyed nodes, and returns the time until the cluster is as it was before the loss. */
export async function rebuild(cluster: RegionCluster, { isPromoted, durability }: DestroyResult): Promise<number> {
  const startMs = systemClock.monotonicMs();
  const pairs = await cluster.joinReplacements();
  // A promotion has already removed the lost nodes.
  for (const { lost, added } of isPromoted ? [] : pairs) {
    expectDone(await cluster.nodes()[0]!.cli(['replace', lost, '--with', added, '--detach']), `replace ${lost}`);
  }
  await cluster.untilRecovered();
  await cluster.set('copies.durability', durability);
  return sinceMs(startMs);
}

/** Returns the recovery point that the command reported. */
export async function promote(cluster: RegionCluster, node: ClusterNode): Promise<number | null> {
  const { recoveryPointMs } = await node.ask<{ readonly recoveryPointMs?: number | null }>(['promote', '--yes']);
  await cluster.until('the promoted cluster serves', node, isServed);
  return recoveryPointMs ?? null;
}

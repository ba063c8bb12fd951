/** The standby step of the region drill: the link to the standby stalls, the main region is destroyed, and the standby is promoted. */
import { systemClock } from '../../runtime/base/clock.ts';
import { percentiles } from '../cluster/failover.ts';
import type { RegionCluster } from './region-cluster.ts';
import type { RegionTraffic } from './region-traffic.ts';
import { lostMessageTimes, type StandbyResult } from './standby-verdict.ts';
import { promote } from './steps.ts';

export async function promoteStandby(cluster: RegionCluster, traffic: RegionTraffic): Promise<StandbyResult> {
  const { layout, network } = cluster;
  const [{ name: main }, { name: remote }] = layout;
  const standby = cluster.nodes((region) => region === remote)[0]!;
  const untilCurrent = async (): Promise<number> => {
    const nowMs = systemClock.nowMs();
    const status = await cluster.until('the recovery point has passed the latest message', standby, (status) => {
      return (status.standby?.recoveryPointMs ?? 0) > nowMs;
    });
    return status.standby!.lagMs!;
  };

  // The standby catches up after this first stall, so the recovery point must also cover the mail accepted during it.
  network.cutOff(remote);
  await traffic.untilAccepted(20);
  network.heal();
  await untilCurrent();
  const latency = await timeLatency(cluster, traffic);
  const healthyLagMs = await untilCurrent();

  network.cutOff(remote);
  const cutMs = systemClock.nowMs();
  await traffic.untilAccepted(30);
  // A resend could replace a lost message and hide the loss.
  traffic.abandon();
  const destroyedMs = systemClock.nowMs();
  await cluster.destroy(main);
  const status = await cluster.untilDown(main, standby);

  const startMs = systemClock.monotonicMs();
  const recoveryPointMs = await promote(cluster, standby);
  const isBack = (await traffic.timeService(cluster.endpoints())) !== null;
  const serviceMs = isBack ? Math.round(systemClock.monotonicMs() - startMs) : null;
  const { mail, mailboxes } = await traffic.finish();
  return {
    mail,
    latency,
    healthyLagMs,
    serviceMs,
    cutMs,
    destroyedMs,
    statusPointMs: status.standby?.recoveryPointMs ?? null,
    recoveryPointMs,
    lostAcceptedMs: lostMessageTimes(traffic.books.ledger, traffic.books.acceptedMs, mailboxes),
  };
}

/** Alternates between the two distances, so that a change in the load of the machine affects both alike. */
async function timeLatency(cluster: RegionCluster, traffic: RegionTraffic): Promise<StandbyResult['latency']> {
  const { layout, network } = cluster;
  const { roundTripMs } = network;
  const endpoints = cluster.endpoints((region) => region === layout[0].name);
  const near: number[] = [];
  const far: number[] = [];
  for (let round = 0; round < 5; round++) {
    network.roundTripMs = 0;
    near.push(...(await traffic.timeMessages(endpoints, 8)));
    network.roundTripMs = roundTripMs;
    far.push(...(await traffic.timeMessages(endpoints, 8)));
  }
  const medianMs = (times: readonly number[]): number => Math.round(1_000 * percentiles(times).p50);
  return { farMs: medianMs(far), nearMs: medianMs(near) };
}

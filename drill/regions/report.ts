/** The result of the region drill, as text and as JSON. */
import type { StandbyResult } from './standby-verdict.ts';
import {
  type ClusterResult,
  type CutResult,
  type DestroyResult,
  failoverTargetMs,
  failuresOf,
  type MailResult,
  type RegionsResult,
} from './verdict.ts';

const seconds = (ms: number | null): string => (ms === null ? 'more than 30 s' : `${(ms / 1_000).toFixed(1)} s`);

const mailLine = ({ accepted, lost, doubled, resent }: MailResult): string =>
  `  ${accepted} accepted, ${lost} lost, ${doubled} duplicated, ${resent} resent`;

export function cutLine({ region, serviceMs, recoveredMs }: CutResult): string {
  const missed = serviceMs !== null && serviceMs > failoverTargetMs ? ` (target: ${seconds(failoverTargetMs)})` : '';
  return `${region} cut off: service back in ${seconds(serviceMs)}${missed}; recovered ${seconds(recoveredMs)} after the cut ended`;
}

function destroyLine({ region, durability, isSudden, isPromoted, serviceMs }: DestroyResult): string {
  const when = isSudden ? '' : ', while the second region was cut off';
  return `${region} destroyed with durability ${durability}${when}: service back in ${seconds(serviceMs)}${isPromoted ? ', by promote' : ''}`;
}

function clusterLines({ layout, nodesPerRegion, cuts, destroyed, rebuiltMs, mail }: ClusterResult): string[] {
  const faults = [
    ...cuts.map(cutLine),
    ...(destroyed === null ? [] : [destroyLine(destroyed)]),
    ...(rebuiltMs === null ? [] : [`rebuilt on new nodes in ${seconds(rebuiltMs)}`]),
  ];
  return [
    `layout ${layout}, nodes per region: ${nodesPerRegion}`,
    ...faults.map((line) => `  ${line}`),
    mailLine(mail),
  ];
}

function standbyLines(result: StandbyResult): string[] {
  const { mail, latency, healthyLagMs, serviceMs, cutMs, destroyedMs, recoveryPointMs, lostAcceptedMs } = result;
  const before = (ms: number): string => `${seconds(destroyedMs - ms)} before the loss`;
  const oldest = lostAcceptedMs.length === 0 ? '' : `; the oldest was accepted ${before(Math.min(...lostAcceptedMs))}`;
  return [
    `standby: lag ${seconds(healthyLagMs)}; MAIL to 250 in ${latency.farMs} ms, and in ${latency.nearMs} ms without the delay`,
    `  link stalled ${before(cutMs)}; recovery point ${recoveryPointMs === null ? 'unknown' : before(recoveryPointMs)}`,
    `  promoted in ${seconds(serviceMs)}; messages lost: ${lostAcceptedMs.length}${oldest}`,
    mailLine(mail),
  ];
}

export function formatRegionsTable(result: RegionsResult): string {
  const { roundTripMs, clusters, standby, seed } = result;
  const failures = failuresOf(result);
  return [
    `${roundTripMs} ms between regions`,
    ...clusters.flatMap(clusterLines),
    ...(standby === null ? [] : standbyLines(standby)),
    ...failures.map((failure) => `! ${failure}`),
    `${failures.length === 0 ? 'passed' : 'FAILED'}, seed ${seed}`,
  ].join('\n');
}

export function formatRegionsJson(result: RegionsResult): string {
  const failures = failuresOf(result);
  return JSON.stringify({ passed: failures.length === 0, ...result, failures });
}

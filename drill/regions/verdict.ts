/** What the region drill observed, and whether that passes. Pure. */
import { isClean, type Verdict } from '../harness/ledger.ts';
import { standbyFailures, type StandbyResult } from './standby-verdict.ts';

export const failoverTargetMs = 5_000;

export interface MailResult extends Verdict {
  /** Wrong bytes, wrong replies, and mailboxes that differ between nodes. */
  readonly otherFaults: readonly string[];
}

export interface CutResult {
  readonly region: string;
  /** From the cut until every mailbox accepted mail again. Null if one did not within 30 s. */
  readonly serviceMs: number | null;
  /** From the end of the cut until all replicas had caught up and the leaders were back in the leader region. */
  readonly recoveredMs: number;
}

export interface DestroyResult {
  readonly region: string;
  readonly durability: string;
  readonly isSudden: boolean;
  readonly isPromoted: boolean;
  /** From the loss until every mailbox accepted mail again, including the operator's commands. */
  readonly serviceMs: number | null;
}

/** The parts of steps that did not run are empty or null. */
export interface ClusterResult {
  readonly layout: string;
  readonly nodesPerRegion: number;
  readonly cuts: readonly CutResult[];
  readonly destroyed: DestroyResult | null;
  /** From the first `join` until all replicas were rebuilt and the leaders were back in the leader region. */
  readonly rebuiltMs: number | null;
  readonly mail: MailResult;
}

export interface RegionsResult {
  readonly seed: number;
  readonly roundTripMs: number;
  readonly isStrict: boolean;
  readonly clusters: readonly ClusterResult[];
  readonly standby: StandbyResult | null;
}

/** Returns the reasons why the drill failed. A busy machine can miss the time target, so that counts only with `--strict`. */
export function failuresOf({ clusters, standby, isStrict }: RegionsResult): string[] {
  return [
    ...clusters.flatMap((cluster) => clusterFailures(cluster, isStrict)),
    ...(standby === null ? [] : standbyFailures(standby)),
  ];
}

function clusterFailures({ layout, cuts, destroyed, mail }: ClusterResult, isStrict: boolean): string[] {
  return [
    ...cuts.flatMap((cut) => cutFailures(cut, isStrict)),
    ...(destroyed?.serviceMs === null ? [`service did not return after ${destroyed.region} was destroyed`] : []),
    ...(isClean(mail) ? [] : mail.faults),
    ...mail.otherFaults,
  ].map((failure) => `${layout}: ${failure}`);
}

function cutFailures({ region, serviceMs }: CutResult, isStrict: boolean): string[] {
  if (serviceMs === null) return [`service did not return while ${region} was cut off`];
  return isStrict && serviceMs > failoverTargetMs ? [`the failover from ${region} took ${serviceMs} ms`] : [];
}

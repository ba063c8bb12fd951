/** What the region drill observed, and whether that passes. Pure. */
import { compare, isClean, Ledger, type Mailboxes, type Verdict } from '../harness/ledger.ts';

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

export interface StandbyResult {
  readonly mail: MailResult;
  readonly serviceMs: number | null;
  /** This and the following times are wall clock. */
  readonly destroyedMs: number;
  /** The recovery point in the standby's status, after the loss and before the promotion. */
  readonly statusPointMs: number | null;
  readonly recoveryPointMs: number | null;
  /** When each lost message was acknowledged. */
  readonly lostAcceptedMs: readonly number[];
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

/** Returns when each acknowledged message that a mailbox lacks was acknowledged. */
export function lostMessageTimes(
  ledger: Ledger,
  acceptedMs: ReadonlyMap<number, number>,
  mailboxes: Mailboxes,
): number[] {
  return [...ledger.entries].flatMap((entry) => {
    const single = new Ledger();
    single.enter(entry, entry.outcome);
    return compare(single, mailboxes).lost > 0 ? [acceptedMs.get(entry.number)!] : [];
  });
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

function standbyFailures({ mail, serviceMs, statusPointMs, recoveryPointMs, lostAcceptedMs }: StandbyResult): string[] {
  const { doubled, refusedFound, strays, uidFaults } = mail;
  const points = [
    ['the status', statusPointMs],
    ['promote', recoveryPointMs],
  ] as const;
  return [
    ...(serviceMs === null ? ['the promoted standby did not accept mail'] : []),
    ...points.flatMap(([source, pointMs]) => {
      if (pointMs === null) return [`${source} reported no recovery point`];
      const early = lostAcceptedMs.filter((ms) => ms < pointMs).length;
      return early === 0 ? [] : [`lost messages from before the recovery point of ${source}: ${early}`];
    }),
    // A message from after the recovery point may be missing in some or all of its mailboxes.
    ...(doubled + refusedFound + strays + uidFaults === 0
      ? []
      : [`after the promotion: ${JSON.stringify({ doubled, refusedFound, strays, uidFaults })}`]),
    ...mail.otherFaults,
  ];
}

/** What the standby step of the region drill observed, and whether that passes. Pure. */
import { compare, Ledger, type Mailboxes } from '../harness/ledger.ts';
import type { MailResult } from './verdict.ts';

export interface StandbyResult {
  readonly mail: MailResult;
  /** The median time from MAIL to 250 in the main region, with and without the delay between the regions. */
  readonly latency: { readonly farMs: number; readonly nearMs: number };
  /** What the standby reported under load, with a working link. */
  readonly healthyLagMs: number;
  /** From the start of `promote` until every mailbox accepted mail again. */
  readonly serviceMs: number | null;
  /** When the link stalled for the last time. This and the following times are wall clock. */
  readonly cutMs: number;
  readonly destroyedMs: number;
  /** The recovery point in the standby's status, after the loss and before the promotion. */
  readonly statusPointMs: number | null;
  readonly recoveryPointMs: number | null;
  /** When each lost message was acknowledged. */
  readonly lostAcceptedMs: readonly number[];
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

export function standbyFailures(result: StandbyResult): string[] {
  const { mail, serviceMs, statusPointMs, recoveryPointMs, lostAcceptedMs } = result;
  const { doubled, refusedFound, strays, uidFaults } = mail;
  const points = [
    ['the status', statusPointMs],
    ['promote', recoveryPointMs],
  ] as const;
  return [
    ...(serviceMs === null ? ['the promoted standby did not accept mail'] : []),
    ...(lostAcceptedMs.length === 0 ? ['no message was lost, so the recovery point was not tested'] : []),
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

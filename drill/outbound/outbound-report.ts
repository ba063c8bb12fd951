/** The table rows of an outbound drill's result. */
import type { ReportRow } from '../report.ts';
import type { OutboundDrillResult } from './outbound-drill.ts';

export function outboundRows(result: OutboundDrillResult): readonly ReportRow[] {
  return [
    ['accepted', result.accepted, 'messages acknowledged with 250'],
    ['delivered', result.delivered, 'recipients whose message reached the sink'],
    ['reported', result.reported, 'recipients reported as failed in a DSN'],
    [
      'queued',
      result.queued,
      result.isSettled ? 'recipients still in the queue' : 'recipients still in the queue, which did not drain',
    ],
    ['in doubt', result.leftInDoubt, 'recipients held or dropped as in doubt'],
    ['lost', result.lost, 'accepted, but none of the above; must be 0'],
    ['twice', result.doubledInDoubt, 'duplicate deliveries that the in-doubt ledger records'],
    ['duplicated', result.doubled, 'duplicate deliveries that it does not record; must be 0'],
    [
      'DSN faults',
      result.reportedTwice + result.contradicted,
      'duplicate DSNs, or DSNs for delivered recipients; must be 0',
    ],
    ['rejected', result.refused, `found nevertheless: ${result.refusedFound}, must be 0`],
    ['unknown', result.unknown, `no reply, not resent; partly delivered: ${result.torn}, must be 0`],
    ['resent', result.resent, 'resent after a lost reply'],
    ['strays', result.strays, 'recipients that were never submitted; must be 0'],
  ];
}

/** The result of the sending drill, as a table and as JSON. */
import type { ReportRow } from '../report.ts';
import type { SendingVerdict } from './verdict.ts';

export interface SendingResult extends SendingVerdict {
  readonly seed: number;
  readonly kills: number;
  readonly recipients: number;
  readonly unverified: number;
  /** The longest time from a kill until another node sent the webhook. */
  readonly takeoverMs: number;
}

const faultsShownMax = 20;

export const isSendingPassed = ({ faults }: SendingResult): boolean => faults.length === 0;

export const formatSendingJson = (result: SendingResult): string =>
  JSON.stringify({ passed: isSendingPassed(result), ...result });

export function formatSendingTable(result: SendingResult): string {
  const rows: readonly ReportRow[] = [
    [
      'kills',
      result.kills,
      `of the node that sent the webhook; another took over after at most ${result.takeoverMs} ms`,
    ],
    ['recipients', result.recipients, 'accepted by the API'],
    ['events', result.events, 'accepted by the receiver, in both formats together'],
    ['repeated', result.repeated, 'events that came again with the same id'],
    ['missing', result.missing, 'final outcomes that did not arrive; must be 0'],
    ['unverified', result.unverified, 'requests without a valid signature; must be 0'],
  ];
  return [
    ...rows.map(([name, count, meaning]) => `${name.padEnd(12)}${String(count).padStart(8)}  ${meaning}`),
    ...result.faults.slice(0, faultsShownMax).map((fault) => `  ${fault}`),
    `${isSendingPassed(result) ? 'passed' : 'FAILED'}, seed ${result.seed}`,
  ].join('\n');
}

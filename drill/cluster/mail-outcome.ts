/** The outcome of all mail in a cluster drill: the verdict, its table rows and its JSON fields. */
import { isClean, type Verdict } from '../harness/ledger.ts';
import { isOutboundClean, type OutboundVerdict } from '../outbound/outbound-verdict.ts';

export interface MailOutcome {
  readonly inbound: Verdict;
  /** Null: no mail was sent out. */
  readonly outbound: OutboundVerdict | null;
  /** All queues ran empty in time. */
  readonly isSettled: boolean;
  /** Recipients that the in-doubt ledger names. */
  readonly inDoubt: number;
  readonly wrongBytes: number;
  /** Mails that a list had shown and that are gone or have another UID. */
  readonly vanished: number;
  /** Mailboxes that look different through another node. */
  readonly differing: number;
  /** Answers that no fault excuses. */
  readonly wrongAnswers: number;
  /** Faults of the mail, in words. */
  readonly faults: readonly string[];
  /** What was put off, by its answer. */
  readonly putOff: ReadonlyMap<string, number>;
}

export function isMailRight(outcome: MailOutcome): boolean {
  const { inbound, outbound, isSettled, wrongBytes, vanished, differing, wrongAnswers } = outcome;
  const isRight = isClean(inbound) && (outbound === null || isOutboundClean(outbound)) && isSettled;
  return isRight && wrongBytes + vanished + differing + wrongAnswers === 0;
}

/** Mails in and out together; a lost or doubled outbound mail is counted by its recipients. */
function totals({ inbound, outbound }: MailOutcome) {
  const out = outbound ?? { accepted: 0, lost: 0, doubled: 0, refused: 0, unknown: 0 };
  return {
    accepted: inbound.accepted + out.accepted,
    found: inbound.found + Math.max(0, out.accepted - out.lost),
    lost: inbound.lost + out.lost,
    doubled: inbound.doubled + out.doubled,
    refused: inbound.refused + out.refused,
    unknown: inbound.unknown + out.unknown,
  };
}

export function mailJson(outcome: MailOutcome) {
  const { inbound, outbound, putOff, faults, ...counts } = outcome;
  return {
    ...totals(outcome),
    inDoubt: counts.inDoubt,
    isSettled: counts.isSettled,
    wrongBytes: counts.wrongBytes,
    vanished: counts.vanished,
    differing: counts.differing,
    wrongAnswers: counts.wrongAnswers,
    wrong: faults,
    putOff: Object.fromEntries(putOff),
    inbound: countsOf(inbound),
    outbound: outbound === null ? null : countsOf(outbound),
  };
}

function countsOf(verdict: Verdict | OutboundVerdict): Record<string, unknown> {
  return Object.fromEntries(Object.entries(verdict).filter(([name]) => name !== 'faults'));
}

export type Row = readonly [name: string, count: number, meaning: string];

export const formatRows = (rows: readonly Row[]): string[] =>
  rows.map(([name, count, meaning]) => `${name.padEnd(12)}${String(count).padStart(8)}  ${meaning}`);

export function mailRows(outcome: MailOutcome): Row[] {
  const { inbound, outbound } = outcome;
  const total = totals(outcome);
  return [
    [
      'accepted',
      total.accepted,
      `messages acknowledged with 250: ${inbound.accepted} in, ${outbound?.accepted ?? 0} out`,
    ],
    ['found', total.found, 'acknowledged messages that arrived'],
    ['lost', total.lost, 'must be 0'],
    ['duplicated', total.doubled, 'must be 0'],
    [
      'in doubt',
      outcome.inDoubt,
      `recipients in the in-doubt ledger; duplicated at the sink: ${outbound?.doubledInDoubt ?? 0}`,
    ],
    [
      'rejected',
      total.refused,
      `found nevertheless: ${inbound.refusedFound + (outbound?.refusedFound ?? 0)}, must be 0`,
    ],
    [
      'unknown',
      total.unknown,
      `no reply or 4xx, not resent; found: ${inbound.unknownFound}, partly delivered: ${inbound.torn}`,
    ],
    ['resent', inbound.resent + (outbound?.resent ?? 0), 'resent after 4xx or a lost reply'],
    ['strays', inbound.strays + (outbound?.strays ?? 0), 'messages in the wrong mailbox; must be 0'],
    ['UID faults', inbound.uidFaults + outcome.vanished, 'UIDs that did not increase, or changed; must be 0'],
    ['differing', outcome.differing, 'mailboxes that differ between two nodes; must be 0'],
    ['wrong bytes', outcome.wrongBytes, 'in the sampled messages; must be 0'],
    ['bad replies', outcome.wrongAnswers, '5xx to a known recipient, 250 to an unknown one; must be 0'],
  ];
}

/** What clients heard most often in place of 250. */
export function putOffLines({ putOff, isSettled }: MailOutcome): string[] {
  const most = [...putOff].sort(([, a], [, b]) => b - a).slice(0, 8);
  return [
    ...(isSettled ? [] : ['  the queues did not drain in time']),
    ...(most.length === 0 ? [] : ['', 'deferrals by reply']),
    ...most.map(([text, count]) => `${String(count).padStart(8)}  ${text}`),
  ];
}

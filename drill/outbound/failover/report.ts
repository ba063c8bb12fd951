/** The result of the outbound failover drill, as a table and as JSON. */
import type { ReportRow } from '../../report.ts';
import { failoverMsMax } from './faults.ts';
import type { FailoverVerdict } from './verdict.ts';

export interface FailoverResult extends FailoverVerdict {
  readonly seed: number;
  readonly rounds: number;
  /** Messages that a node had sent, and whose replies it was waiting for, when a fault hit it. */
  readonly interrupted: number;
  readonly accepted: number;
  readonly lost: number;
  readonly inDoubt: number;
}

const faultsShownMax = 20;

export const isFailoverPassed = ({ faults }: FailoverResult): boolean => faults.length === 0;

export const formatFailoverJson = (result: FailoverResult): string =>
  JSON.stringify({ passed: isFailoverPassed(result), ...result });

export function formatFailoverTable(result: FailoverResult): string {
  const rows: readonly ReportRow[] = [
    ['faults', result.rounds, 'injected'],
    ['accepted', result.accepted, 'messages acknowledged with 250'],
    ['interrupted', result.interrupted, 'messages that were waiting for the reply to their dot on the affected node'],
    ['in doubt', result.inDoubt, 'messages in the in-doubt ledger, including those whose result came late'],
    ['lost', result.lost, 'must be 0'],
    ['duplicated', result.duplicates, 'must be 0'],
    ['twice', result.duplicatesAfterKill, 'duplicates after kill -9 between the dot and its result'],
    [
      'unsent',
      result.unsentAtKill,
      `at a kill; the last arrived after ${result.failoverMs} ms, must be at most ${failoverMsMax}`,
    ],
  ];
  return [
    ...rows.map(([name, count, meaning]) => `${name.padEnd(12)}${String(count).padStart(8)}  ${meaning}`),
    ...result.faults.slice(0, faultsShownMax).map((fault) => `  ${fault}`),
    `${isFailoverPassed(result) ? 'passed' : 'FAILED'}, seed ${result.seed}`,
  ].join('\n');
}

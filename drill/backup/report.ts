/** The result of the backup drill, as a table and as JSON. */
import type { ReportRow } from '../report.ts';
import type { RestoreVerdict } from './verdict.ts';

export interface BackupDrillResult extends RestoreVerdict {
  readonly seed: number;
  readonly target: string;
  /** Queue entries that the restore held, and that arrived after their release. */
  readonly held: number;
}

const faultsShownMax = 20;

export const isBackupPassed = ({ faults }: BackupDrillResult): boolean => faults.length === 0;

export const formatBackupJson = (result: BackupDrillResult): string =>
  JSON.stringify({ passed: isBackupPassed(result), ...result });

export function formatBackupTable(result: BackupDrillResult): string {
  const rows: readonly ReportRow[] = [
    ['accepted', result.owed, 'copies of the messages that were accepted before the backup began'],
    ['restored', result.restored, `copies from ${result.target}; ${result.flagged} have flags`],
    ['lost', result.lost, 'must be 0'],
    ['duplicated', result.duplicated, 'must be 0'],
    ['changed', result.changed, 'copies with another UID or other flags; must be 0'],
    ['torn', result.torn, 'copies missing for only some recipients of a message; must be 0'],
    ['held', result.held, 'queue entries, which must arrive once and only after their release'],
  ];
  return [
    ...rows.map(([name, count, meaning]) => `${name.padEnd(12)}${String(count).padStart(8)}  ${meaning}`),
    ...result.faults.slice(0, faultsShownMax).map((fault) => `  ${fault}`),
    `${isBackupPassed(result) ? 'passed' : 'FAILED'}, seed ${result.seed}`,
  ].join('\n');
}

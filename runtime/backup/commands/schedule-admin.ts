/** Records finished backups and verified restores in the cluster, for the status, the metrics and the schedule. */
import { originEndpoints, recordEndpoints } from '../../admin/backup-schedule.ts';
import { OperationError } from '../../base/errors.ts';
import type { Cli } from '../../cli/cli-row.ts';
import { type BackupRecord, backupSchedules, type VerifyRecord } from '../schedule/protocol.ts';

const [backupRecord, verifyRecord] = recordEndpoints((which) => Promise.resolve(backupSchedules[which]));
export const [recordOrigins, readOrigins] = originEndpoints(backupSchedules.first.kind);
export const scheduleAdmin = [backupRecord, verifyRecord, recordOrigins, readOrigins];

export function recordBackup(cli: Cli, backup: BackupRecord, isSecond: boolean): Promise<void> {
  return withoutFailing(cli, () => cli.node.call(backupRecord, { ...backup, isSecond }));
}

export function recordVerify(
  cli: Cli,
  { target, id }: Omit<VerifyRecord, 'finishedMs'>,
  isSecond: boolean,
): Promise<void> {
  return withoutFailing(cli, () =>
    cli.node.call(verifyRecord, { target, id, finishedMs: cli.clock.nowMs(), isSecond }),
  );
}

/** The work itself has succeeded, and a test restore needs no running node. */
async function withoutFailing(cli: Cli, record: () => Promise<unknown>): Promise<void> {
  try {
    await record();
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    if (!cli.isJson) cli.note(`The result was not recorded for "ringpost status" (${error.code}).`);
  }
}
